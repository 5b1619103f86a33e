import Cluster
import DataDirTools
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import TestSupport
import V2Store

/// The data dir of a kvd member.
final class MemberFixture {
    let directory: TemporaryDirectory
    let path: String
    let storage = PosixStorage()
    let member: Member
    let metadata: WALMetadata
    let wal: WAL<PosixStorage>
    /// The state of the committed entries.
    let state = MemberState()
    private(set) var lastIndex: UInt64 = 0
    /// The time of second 0, in Unix nanoseconds.
    static let startTime: Int64 = 1_700_000_000_000_000_000

    var walPath: String { "\(path)/member/wal" }
    var snapshots: SnapshotDirectory<PosixStorage> {
        SnapshotDirectory("\(path)/member/snap", storage: storage)
    }

    init(segmentBytes: Int = 1 << 20) throws {
        directory = try TemporaryDirectory()
        path = "\(directory.path)/m1"
        let cluster = try InitialCluster("m1=http://127.0.0.1:7001")
        let members = cluster.makeMembers(token: "fixture")
        member = members[0]
        metadata = WALMetadata(
            memberID: member.id, clusterID: ClusterID(members: members.map(\.id)))
        for name in ["", "/member", "/member/wal", "/member/snap"] {
            try storage.createDirectory("\(path)\(name)")
        }
        var options = WALOptions()
        options.segmentBytes = segmentBytes
        (options.writesZerosAhead, options.keepsReserve) = (false, false)
        wal = try WAL.create(
            in: "\(path)/member/wal", storage: storage, metadata: metadata, options: options)
        try commit(Bootstrap.entries(members))
    }

    /// Appends committed entries.
    func commit(_ entries: [Entry]) throws {
        try save(entries)
        try wal.append(
            hardState: HardState(term: 1, vote: member.id, commit: lastIndex), entries: [])
        try wal.sync()
        for entry in entries { _ = state.apply(entry, monotonic: 0, wall: 0) }
    }

    /// Appends entries that are not known to be committed.
    func save(_ entries: [Entry]) throws {
        try wal.append(hardState: nil, entries: entries)
        try wal.sync()
        lastIndex = entries.last?.index ?? lastIndex
    }

    func put(_ key: String, _ value: String) -> Entry {
        Entry(
            term: 1, index: lastIndex + 1,
            data: Request(
                id: lastIndex + 1, method: .put, path: Array("/1/\(key)".utf8),
                value: Array(value.utf8)
            ).encoded())
    }

    /// Returns the conf change that adds a second voter.
    func addition() -> [Entry] {
        var entries = Bootstrap.entries([Member(id: MemberID(2), peerURLs: ["http://m2:2380"])])
        entries[0].index = lastIndex + 1
        return entries
    }

    func sync(second: Int64) -> Entry {
        var request = Request(id: lastIndex + 1, method: .sync)
        request.time = Self.startTime + second * 1_000_000_000
        return Entry(term: 1, index: lastIndex + 1, data: request.encoded())
    }

    /// Commits `count` puts and a SYNC, one by one.
    func fill(_ count: Int, second: Int64) throws {
        for i in 0..<count { try commit([put("key\(i)", "value \(i) of second \(second)")]) }
        try commit([sync(second: second)])
    }

    /// Saves the state, and names the snapshot in the log.
    func makeSnapshot() throws {
        let image = state.image()
        let header = SnapshotHeader(
            image, member: member.id, cluster: metadata.clusterID, createdAt: Self.startTime)
        let writer = try snapshots.create(header)
        try StateEncoder.bytes(image).withUnsafeBytes { try writer.append($0) }
        _ = try writer.finish()
        try wal.append(WALSnapshotRecord(index: image.index, term: image.term))
        try wal.sync()
    }

    func store(
        _ point: RestorePoint = .end, archive: String? = nil, path: String = "/1"
    ) throws(DumpError) -> Captured {
        var dump = StoreDump()
        (dump.directory, dump.restorePoint, dump.archive) = (self.path, point, archive)
        (dump.path, dump.showsValues) = (path, true)
        let storage = storage
        return try Captured.run { output, progress throws(DumpError) in
            try dump.run(storage, output, progress)
        }
    }

    func verify(_ path: String? = nil) throws(DumpError) -> Captured {
        let (path, storage) = (path ?? self.path, storage)
        return try Captured.run { output, progress throws(DumpError) in
            try Verification.run(path, storage, output, progress)
        }
    }
}
