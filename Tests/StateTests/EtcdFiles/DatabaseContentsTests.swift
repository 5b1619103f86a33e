import EtcdFiles
import StorageIO
import TestSupport
import Testing
import V3Model
import V3Store

/// Snapshots of etcd 3, written and read back. `MigrationTests` has etcd's own opinion of them.
@Suite struct DatabaseContentsTests {
    private let storage = SimulatedStorage(seed: 1)

    private static func file(_ keys: RevisionView, _ users: UserTable = UserTable()) -> [UInt8] {
        var stream = DatabaseStream(keys: keys, users: users, index: 9)
        var bytes: [UInt8] = []
        while let piece = stream.next(bytesMin: 4096) { bytes += piece }
        #expect(bytes.count == stream.databaseBytes + 32)
        return bytes
    }

    private func read(_ bytes: [UInt8]) throws -> DatabaseContents {
        storage.replaceContents(of: "/db", with: bytes)
        return try DatabaseContents("/db", storage: storage)
    }

    private func store(_ commands: [V3Command]) throws -> RevisionView {
        let store = RevisionStore()
        for command in commands { _ = try store.apply(command) }
        return store.view
    }

    @Test func historyLeasesAndAlarmsComeBack() throws {
        let keys = try store([
            .leaseGrant(LeaseGrantRequest(ttl: 60, id: -5)),
            .leaseGrant(LeaseGrantRequest(ttl: 70, id: 5)),
            .put(PutRequest(key: [1], value: [1])), .put(PutRequest(key: [2], lease: -5)),
            .put(PutRequest(key: [1], value: [UInt8](repeating: 7, count: 100_000))),
            .compaction(CompactionRequest(revision: 4)), .deleteRange(DeleteRangeRequest(key: [1])),
            .alarm(AlarmRequest(action: .activate, memberID: 9, alarm: .noSpace)),
        ])
        let found = try read(Self.file(keys))
        #expect(found.hasChecksum && found.keys.contentHash == keys.contentHash)
        #expect(Array(found.keys.records()) == Array(keys.records()))
        #expect(found.keys.keys(ofLease: -5) == [[2]] && found.keys.lease(5)?.ttl == 70)
        #expect(found.keys.alarms == keys.alarms && found.keys.compactRevision == 4)
    }

    @Test func aLargePageNeedsRoomBeforeItIsRead() throws {
        let put = PutRequest(key: [1], value: [UInt8](repeating: 7, count: 3 << 20))
        storage.replaceContents(of: "/db", with: Self.file(try store([.put(put)])))
        func load(roomBytes: Int) throws -> DatabaseContents {
            try DatabaseContents("/db", storage: storage, within: .init(bytesMax: roomBytes) { 0 })
        }
        #expect(try load(roomBytes: 4 << 20).keys.keyCount == 1)
        #expect(throws: EtcdDatabaseError.self) { try load(roomBytes: 100_000) }
    }

    @Test func aNewStoreHasNoData() throws {
        #expect(try read(Self.file(RevisionView())).keys.revision == 1)
        #expect(try !EtcdDatabase("/db", storage: storage).hasV3Data)
    }

    @Test func theUsersOfARealDatabaseComeBack() throws {
        let directory = try TemporaryDirectory()
        try Fixture.unpack("v3.4.23-v3-auth", into: directory)
        let path = "\(directory.path)/v3.4.23-v3-auth/member/snap/db"
        let real = try DatabaseContents(path, storage: PosixStorage())
        #expect(real.keys.keyCount == 1 && !real.hasChecksum && real.consistentIndex > 40)
        let found = try read(Self.file(real.keys, real.users))
        #expect(found.users.isEnabled && found.users.revision == real.users.revision)
        #expect(found.users.users == real.users.users && found.users.user("root") != nil)
        #expect(found.keys.contentHash == real.keys.contentHash)
    }

    @Test func aChangedOrCutSnapshotIsRefused() throws {
        var bytes = Self.file(try store([.put(PutRequest(key: [1], value: [1]))]))
        for count in [1, 32 + 4096, bytes.count - 100] {
            #expect(throws: EtcdDatabaseError.self) { try read(bytes.dropLast(count)) }
        }
        bytes[9000] ^= 1
        #expect(throws: EtcdDatabaseError.self) { try read(bytes) }
    }
}
