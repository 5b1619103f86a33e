import Cluster
import V2Store
import Logging
import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// The leader of two members, on a simulated disk. It writes, takes snapshots, purges them, and
/// releases and recycles segments. Entry `n` sets the key `/n`.
final class WritingMember {
    static let ids = VerificationTests.ids
    static var options: Recovery<SimulatedStorage>.Options {
        var wal = WALOptions()
        (wal.segmentBytes, wal.writesZerosAhead, wal.keepsReserve) = (16 << 10, false, false)
        wal.segmentFilesMax = 2
        let silent = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        var options = Recovery<SimulatedStorage>.Options(
            store: StateOptions(), wal: wal, monotonic: 0, unixSeconds: 1, logger: silent)
        options.walLog = silent
        return options
    }

    let storage = SimulatedStorage(seed: 1)
    let directory: DataDirectory<SimulatedStorage>
    private let wal: WAL<SimulatedStorage>
    private var vote: VoteRecord<SimulatedStorage>
    private let state = MemberState()
    private var hardState: HardState
    private let snapshotsMax: Int
    private var snapshotIndex: UInt64 = 0

    /// Clients have answers for the entries up to this one.
    var acknowledged: UInt64 { state.appliedIndex }
    var term: UInt64 { hardState.term }

    init(snapshotsMax: Int = 5) throws {
        self.snapshotsMax = snapshotsMax
        directory = try DataDirectory.open("/data", storage: storage)
        wal = try WAL.create(
            in: directory.walPath, storage: storage, metadata: Self.ids, options: Self.options.wal)
        vote = try VoteRecord.open(directory.votePath, storage: storage, member: Self.ids.memberID)
        let members = [Self.ids.memberID, MemberID(2)].map {
            Member(id: $0, peerURLs: ["http://m\($0):2380"])
        }
        hardState = Bootstrap.hardState(members)
        try save(Bootstrap.entries(members))
        try elect()
    }

    /// Does one of the things that change a data dir.
    func step(_ random: inout SplitMix64) throws {
        switch random.below(20) {
        case 0, 1: try takeSnapshot()
        case 2, 3, 4: try noteApplied()
        case 5: try wal.markIdle()
        case 6: try elect()
        default: try write(1 + random.below(3), bytes: random.below(900))
        }
    }

    func write(_ count: Int = 1, bytes: Int = 300) throws {
        let entries = (1...UInt64(count)).map { number in
            let index = acknowledged + number
            let request = Request(
                id: index, method: .put, path: Array("/1/\(index)".utf8),
                value: [UInt8](repeating: 0x76, count: bytes))
            return Entry(term: term, index: index, data: request.encoded())
        }
        try save(entries)
    }

    /// The log learns that entries are committed only with the next batch.
    private func save(_ entries: [Entry]) throws {
        try wal.append(hardState: hardState, entries: entries)
        try wal.sync()
        for entry in entries { _ = state.apply(entry, monotonic: 0, wall: 0) }
        hardState.commit = acknowledged
        if let job = wal.nextPreparation() { wal.prepared(try job.run(), by: job) }
        if let job = wal.nextRelease() { wal.released(job.run()) }
    }

    func elect() throws {
        (hardState.term, hardState.vote) = (term + 1, Self.ids.memberID)
        try vote.store(term: term, vote: hardState.vote)
        try write()
    }

    func noteApplied() throws {
        try AppliedIndexFile(directory, of: Self.ids.memberID).write(acknowledged)
    }

    func takeSnapshot() throws {
        guard acknowledged > snapshotIndex else { return }
        let image = state.image()
        let header = SnapshotHeader(
            image, member: Self.ids.memberID, cluster: Self.ids.clusterID, createdAt: 0)
        let snapshots = SnapshotDirectory(directory.snapPath, storage: storage)
        _ = try SnapshotSave(image, header, in: snapshots, pace: .unlimited).run()
        _ = try snapshots.purge(keeping: snapshotsMax)
        try wal.append(WALSnapshotRecord(index: image.index, term: image.term))
        try wal.sync()
        wal.release(through: try snapshots.list().map(\.index).min() ?? 0)
        snapshotIndex = image.index
    }

    /// The path of the open segment, and the end of its data.
    var end: (path: String, offset: Int) {
        ("\(directory.walPath)/\(wal.segment)", wal.writtenBytes)
    }
}
