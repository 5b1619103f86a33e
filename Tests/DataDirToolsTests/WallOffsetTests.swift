import DataDirTools
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import TestSupport
import Testing
import V2Store

/// The tools speak wall time for a member whose cluster time is an hour behind it.
@Suite struct WallOffsetTests {
    private static let second: Int64 = 1_000_000_000
    private static let hour = 3600 * second
    private let member: MemberFixture

    /// Entry 2 is a key that expires at second 60. Entries 3 to 5 are the SYNCs of seconds 1 to 3.
    init() throws {
        member = try MemberFixture()
        try member.commit([lock(index: 2)])
        for second in 1...3 as ClosedRange<Int64> {
            var sync = RequestView()
            (sync.method, sync.time) = (.sync, MemberFixture.startTime + second * Self.second)
            WallStamp(offset: Self.hour, bound: nil).write(into: &sync)
            try member.commit([Entry(term: 1, index: member.lastIndex + 1, data: sync.encoded())])
        }
    }

    private func lock(index: UInt64) -> Entry {
        var request = Request(id: index, method: .put, path: Array("/1/lock".utf8))
        request.expiration = MemberFixture.startTime + 60 * Self.second
        return Entry(term: 1, index: index, data: request.encoded())
    }

    @Test func aPointInTimeIsAWallTime() throws {
        let time = MemberFixture.startTime + Self.hour + 2 * Self.second
        let lines = try member.store(.time(time)).lines
        #expect(lines[0].hasPrefix("# index 4 ") && lines[0].hasSuffix("23:13:22Z"), "\(lines)")
        #expect(lines.last?.contains("expires=2023-11-14T23:14:20Z") == true, "\(lines)")
    }

    @Test func anExportShortensNoKey() throws {
        try member.commit(member.addition())
        try member.save([lock(index: 7)])
        var export = EtcdExport()
        (export.directory, export.target) = (member.path, "\(member.directory.path)/etcd")
        let made = export
        _ = try Captured.run { output, progress throws(DumpError) in
            try made.run(PosixStorage(), output, progress)
        }
        let wanted = MemberFixture.startTime + Self.hour + 60 * Self.second
        let snapshots = SnapshotDirectory("\(made.target)/member/snap", storage: member.storage)
        let state = MemberState()
        state.restore(
            try snapshots.load(try #require(try snapshots.list().first)).image, monotonic: 0)
        let node = try Array("/1/lock".utf8).withUnsafeBytes { try state.v2Store.tree.node(at: $0) }
        #expect(node.expiration == wanted)
        let log = try LogReader.read(
            "\(made.target)/member/wal", storage: member.storage,
            from: WALSnapshotRecord(index: 6, term: 1), expecting: member.metadata)
        #expect(try log.entries.map { try Request.decode($0.data).expiration } == [wanted])
    }
}
