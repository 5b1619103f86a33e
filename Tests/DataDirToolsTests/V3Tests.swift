import Cluster
import DataDirTools
import EtcdFiles
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import TestSupport
import Testing
import V3Model
import V3Store

/// The commands on v3 data: of a kvd, of an etcd 3, and in a snapshot of etcd 3.
@Suite struct V3Tests {
    private let member: MemberFixture

    /// Revisions: 2 and 3 at second 1, then 4 to 6 at second 2. The lease ends with 6.
    init() throws {
        member = try MemberFixture()
        try commit(Proposal(.v3Switch))
        try commit(.leaseGrant(LeaseGrantRequest(ttl: 500, id: 16)))
        try commit(Self.put("/a/b/1", "one"), Self.put("/a/c/1", "held", lease: 16))
        try member.commit([member.sync(second: 1)])
        try member.commit([member.sync(second: 2)])
        try commit(Self.put("/a/b/1", "two"), Self.put("/a/b/2", "\u{1b}"))
        try commit(.leaseRevoke(LeaseRevokeRequest(id: 16)))
        try commit(.auth(.userAdd(AuthUserAddRequest(name: "ann", hashedPassword: "c2VjcmV0"))))
    }

    private static func put(_ key: String, _ value: String, lease: Int64 = 0) -> V3Command {
        .put(PutRequest(key: Array(key.utf8), value: Array(value.utf8), lease: lease))
    }

    private func commit(_ commands: V3Command...) throws {
        for command in commands { try commit(Proposal(.v3(V3Entry(command)))) }
    }

    private func commit(_ proposal: Proposal) throws {
        let index = member.lastIndex + 1
        try member.commit([Entry(term: 1, index: index, data: proposal.entryData(id: index))])
    }

    private func restore(
        _ source: String? = nil, _ change: (inout Restoration) -> Void = { _ in }
    ) throws -> V3View {
        let directory = try TemporaryDirectory()
        var restoration = Restoration()
        (restoration.source, restoration.target) = (source ?? member.path, "\(directory.path)/new")
        (restoration.name, restoration.initialCluster) = ("n", "n=http://n:2380")
        change(&restoration)
        _ = try Captured.run { output, progress throws(DumpError) in
            try restoration.run(PosixStorage(), output, progress)
        }
        let snapshots = SnapshotDirectory(
            "\(directory.path)/new/member/snap", storage: PosixStorage())
        return try withExtendedLifetime(directory) {
            try snapshots.load(try #require(try snapshots.list().first)).image.v3
        }
    }

    /// Its name is that of etcd 2's files.
    private func saveEtcdSnapshot() throws -> String {
        let (view, path) = (member.state.v3.view, "\(member.directory.path)/monday.snap")
        var (stream, bytes) = (
            DatabaseStream(keys: view.keys, users: view.users, index: 9), [UInt8]()
        )
        while let piece = stream.next(bytesMin: 1) { bytes += piece }
        try member.storage.open(path, for: .creating).write(bytes, at: 0)
        return path
    }

    private func store(_ change: (inout StoreDump) -> Void) throws -> [Substring] {
        var dump = StoreDump()
        (dump.directory, dump.keySpace) = (member.path, .v3)
        change(&dump)
        return try Captured.run { output, progress throws(DumpError) in
            try dump.run(PosixStorage(), output, progress)
        }.lines
    }

    @Test func walShowsCommandsAndNoPassword() throws {
        var dump = LogDump()
        dump.directory = member.path
        let text = try Captured.run { output, progress throws(DumpError) in
            try dump.run(PosixStorage(), output, progress)
        }.text
        #expect(text.contains(#"v3 put key="/a/c/1" value="held" lease=0000000000000010"#))
        #expect(text.contains("v3 switch-on\n") && text.contains("v3 user-add user=\"ann\"\n"))
    }

    @Test func storeListsKeysAndSizes() throws {
        #expect(
            try store { $0.showsValues = true }.dropFirst() == [
                #""/a/b/1" created=2 modified=4 version=2 bytes=3 "two""#,
                #""/a/b/2" created=5 modified=5 version=1 bytes=1 "\u{1b}""#,
            ])
        #expect(
            try store { ($0.sizesDepth, $0.isJSON) = (2, true) }.dropFirst() == [
                #"{"prefix":"/a/b/","keys":2,"keyBytes":36,"historyBytes":19}"#,
                #"{"prefix":"/a/c/","keys":0,"keyBytes":0,"historyBytes":30}"#,
            ])
    }

    @Test(arguments: [.index(5), .revision(3), .time(1_700_000_001_500_000_000)] as [RestorePoint])
    func aPointOfTheLogHasItsLeasesAndUsers(_ point: RestorePoint) throws {
        try commit(.compaction(CompactionRequest(revision: 6)))
        try member.makeSnapshot()
        let view = try restore { $0.restorePoint = point }
        #expect(view.keys.revision == 3 && view.keys.lease(16)?.ttl == 500)
        #expect(view.users.users.isEmpty && view.isOn && !view.awaitsAdoption)
    }

    @Test func aSnapshotOfEtcdIsRestoredWholeOrToARevision() throws {
        let path = try saveEtcdSnapshot()
        #expect(try member.verify(path).text.contains("ok, revision 6, 2 keys"))
        #expect(try restore(path).contentHash == member.state.v3.view.contentHash)
        let keys = try restore(path) { $0.restorePoint = .revision(3) }.keys
        #expect(keys.revision == 3 && keys.find(Array("/a/b/1".utf8))?.version == 1)
        #expect(keys.keys(ofLease: 16).count == 1 && keys.lease(16) != nil, "the key will expire")
        #expect(throws: DumpError.self) { try restore(path) { $0.restorePoint = .revision(7) } }
    }

    @Test func aRaisedRevisionIsCompacted() throws {
        let keys = try restore { ($0.revisionBump, $0.marksCompacted) = (1000, true) }.keys
        #expect(keys.revision == 1006 && keys.compactRevision == 1006 && keys.keyCount == 2)
        for (bump, marks) in [(5, false), (0, true), (Int64.max, true), (1 << 62 - 1000, true)] {
            let error = #expect(throws: DumpError.self) {
                try restore { ($0.revisionBump, $0.marksCompacted) = (bump, marks) }
            }
            #expect(error?.isUsage == true)
        }
    }

    @Test func theDirOfAnEtcd3IsReadWithItsDatabase() throws {
        try Fixture.unpack("v3.4.23-v3-auth", into: member.directory)
        let path = "\(member.directory.path)/v3.4.23-v3-auth"
        let view = try restore(path)
        #expect(
            view.keys.keyCount == 1 && view.users.isEnabled && view.isOn && !view.awaitsAdoption)
        let earlier = try restore(path) { $0.restorePoint = .revision(view.keys.revision - 1) }
        #expect(earlier.keys.keyCount > 1)
        #expect(throws: DumpError.self) { try restore(path) { $0.restorePoint = .index(3) } }
        #expect(try !restore(path) { ($0.restorePoint, $0.dropsV3) = (.index(3), true) }.isOn)
        try member.storage.open(EtcdDatabaseName.etcdsPath(in: path), for: .updating).truncate(
            sizeBytes: 8192)
        #expect(try member.verify(path).text.contains("db: DAMAGED"))
    }

    @Test func theLogOfAnEtcd3IsNoSourceWithoutItsDatabase() throws {
        try Fixture.unpack("v3.4.23-v3-auth", into: member.directory)
        let (path, wal) = ("\(member.directory.path)/v3.4.23-v3-auth", member.directory.path("log"))
        try member.storage.rename("\(path)/member/wal", to: wal)
        let error = #expect(throws: DumpError.self) { try restore(wal) }
        #expect(error?.description.contains("--wal-dir") == true)
        #expect(try !restore(wal) { $0.dropsV3 = true }.isOn)
    }

    /// A member that has joined an etcd 3 has no database, and at first no snapshot.
    @Test func aSharedLogHasTheV3DataByItself() throws {
        try Fixture.unpack("v3.4.23-v3-auth", into: member.directory)
        let path = "\(member.directory.path)/v3.4.23-v3-auth"
        try member.storage.remove(EtcdDatabaseName.etcdsPath(in: path))
        try SharedLogFile(in: "\(path)/member", storage: member.storage).save(
            #require(EtcdRelease(SemanticVersion(3, 5, 30))))
        #expect(try restore(path).keys.keyCount == 1)
    }

    /// etcd's log ends with entry 52.
    @Test func dataThatAnEarlierKvdHasLeftAreThereBeforeItsEntries() throws {
        try Fixture.unpack("v3.4.23-under-kvd", into: member.directory)
        let path = "\(member.directory.path)/v3.4.23-under-kvd"
        #expect(try !restore(path).isOn)
        #expect(try restore(path) { $0.restorePoint = .index(53) }.keys.keyCount == 1)
    }

    @Test func anExportDropsV3DataOnlyOnRequest() throws {
        var export = EtcdExport()
        (export.directory, export.target) = (member.path, "\(member.directory.path)/back")
        func run() throws(DumpError) -> Captured {
            try Captured.run { output, progress throws(DumpError) in
                try export.run(PosixStorage(), output, progress)
            }
        }
        #expect(#expect(throws: DumpError.self) { try run() }?.concernsV3 == true)
        #expect(try member.storage.kind(of: export.target) == nil)
        export.dropsV3 = true
        #expect(try run().isWell)
    }
}
