import Cluster
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import Testing
import V3Model

@testable import BackupArchive
@testable import DataDirTools

/// Returns the time of a second of the tests, in Unix nanoseconds.
func time(second: Double) -> Int64 { MemberFixture.startTime + Int64(second * 1000) * 1_000_000 }

/// A simulated disk with an archive, and the commands that read it.
struct ArchiveSite {
    let storage: SimulatedStorage
    let path = "/archive"

    static let alone = "m1=http://m1:2380"

    var logOptions: WALOptions {
        var options = WALOptions()
        options.segmentBytes = 16 << 10
        (options.writesZerosAhead, options.keepsReserve) = (false, false)
        return options
    }

    init(seed: UInt64 = 1) { storage = SimulatedStorage(seed: seed) }

    func newDirectory() throws -> String { "/m\(try storage.list("/").count)" }

    func state(
        _ point: RestorePoint, in source: String? = nil, of lineage: Lineage? = nil
    ) throws(DumpError) -> MemberState {
        let options = StateSource.Options(target: point, lineage: lineage)
        return try StateSource.load(source ?? path, wal: nil, options, storage, .init(nil)).state
    }

    func refusal(_ point: RestorePoint, in source: String? = nil, of own: Lineage? = nil) -> String
    {
        do { return "restored \(try state(point, in: source, of: own).appliedIndex)" } catch {
            return "\(error)"
        }
    }

    func verify() throws -> Captured {
        try Captured.run { output, progress throws(DumpError) in
            try Verification.run(path, storage, output, progress)
        }
    }

    /// Runs `kvd-dump restore`, and returns the new member's first snapshot.
    func restore(
        _ point: RestorePoint = .end, _ change: (inout Restoration) -> Void = { _ in }
    ) throws -> LoadedSnapshot {
        var restoration = Restoration()
        (restoration.source, restoration.target) = (path, try newDirectory())
        (restoration.name, restoration.initialCluster) = ("m1", Self.alone)
        (restoration.restorePoint, restoration.logOptions) = (point, logOptions)
        change(&restoration)
        restoration.marksCompacted = restoration.revisionBump > 0
        _ = try Captured.run { output, progress throws(DumpError) in
            try restoration.run(storage, output, progress)
        }
        let snapshots = SnapshotDirectory("\(restoration.target)/member/snap", storage: storage)
        return try snapshots.load(try #require(try snapshots.list().first))
    }
}

/// A member's log and state, and the rounds of its archive.
final class ArchivingMember {
    let site: ArchiveSite
    let walPath: String
    let owner: WALMetadata
    let state = MemberState()
    private let wal: WAL<SimulatedStorage>
    private(set) lazy var rounds = makeRounds()
    /// These two take effect at the next start.
    var retentionSeconds: Int64?
    var isSent = false
    var term: UInt64 = 1
    var times = ObservedTimes()
    /// The hash of each state so far, by its index.
    private(set) var hashes: [UInt64: UInt64] = [:]

    /// - Parameter name: its history's; 0 for none, as beside etcd.
    init(
        _ site: ArchiveSite, name: UInt64 = 0, token: String = Cluster.defaultToken,
        from restored: LoadedSnapshot? = nil
    ) throws {
        let members = try InitialCluster(ArchiveSite.alone).makeMembers(token: token)
        (self.site, walPath) = (site, try site.newDirectory())
        owner = WALMetadata(
            memberID: restored?.header?.member ?? members[0].id,
            clusterID: restored?.header?.cluster ?? ClusterID(members: [members[0].id]))
        try site.storage.createDirectories(walPath)
        wal = try WAL.create(
            in: walPath, storage: site.storage, metadata: owner, options: site.logOptions)
        if let image = restored?.image {
            state.restore(image, monotonic: 0)
            try wal.append(WALSnapshotRecord(index: image.index, term: image.term))
        } else {
            if name != 0 { state.history = ClusterHistory(origin: .new) }
            try commit(Bootstrap.entries(members)[0])
        }
        state.history.name = .init(name)
    }

    var index: UInt64 { state.appliedIndex }
    var lineage: Lineage { Lineage(cluster: owner.clusterID, history: state.history) }
    var folder: ArchiveFolder<SimulatedStorage> {
        get throws { try #require(rounds.writer.folder) }
    }

    private func makeRounds() -> ArchiveRounds<SimulatedStorage> {
        ArchiveRounds(
            site.path, walPath: walPath, of: owner,
            retention: retentionSeconds.map { $0 * 1_000_000_000 }, isSent: isSent,
            storage: site.storage)
    }

    /// Releases its folder. The next round is the first of another run.
    func stop() { rounds = makeRounds() }

    /// Writes three keys and a SYNC in each second, and archives them.
    @discardableResult
    func run(
        _ seconds: ClosedRange<Int>, value: String = "a", archives: Bool = true
    ) throws -> ArchivingMember {
        for second in seconds {
            for key in 0..<3 { try put("k\(key)", "\(value)\(second)") }
            try sync(at: Double(second))
            if archives { try round(at: Double(second)) }
        }
        return self
    }

    /// Writes into v3 once that is on.
    func put(_ key: String = "k", _ value: String = "v") throws {
        let (key, value) = (Array("/1/\(key)".utf8), Array(value.utf8))
        guard state.v3.isOn else {
            return try commit(Request(id: index, method: .put, path: key, value: value).encoded())
        }
        let put = V3Command.put(PutRequest(key: key, value: value))
        try commit(Proposal(.v3(V3Entry(put))).entryData(id: index))
    }

    /// Continues the log after a leader's snapshot of a later index.
    func installSnapshot() throws {
        var image = state.image()
        image.index += 10
        state.restore(image, monotonic: 0)
        try wal.append(WALSnapshotRecord(index: image.index, term: image.term))
    }

    func switchV3On() throws { try commit(Proposal(.v3Switch).entryData(id: index)) }

    func sync(at second: Double) throws {
        var request = Request(id: index, method: .sync)
        request.time = time(second: second)
        try commit(request.encoded())
    }

    private func commit(_ data: [UInt8]) throws {
        try commit(Entry(term: term, index: index + 1, data: data))
    }

    private func commit(_ entry: Entry) throws {
        let hardState = HardState(term: term, vote: owner.memberID, commit: entry.index)
        try wal.append(hardState: hardState, entries: [entry])
        try wal.sync()
        _ = state.apply(entry, monotonic: 0, wall: 0)
        hashes[entry.index] = state.contentHash
    }

    func mark(at second: Double) -> ArchiveMark {
        ArchiveMark(state, of: owner, now: time(second: second), times: times)
    }

    func round(at second: Double) throws { try round(mark(at: second), state.image()) }

    func round(_ mark: ArchiveMark, _ image: StateImage) throws {
        if let job = try rounds.run(to: mark, ArchivedState(image, mark.header)) {
            rounds.finish(job, bytes: try? job.write())
        }
        times.forget(through: mark.point)
    }

    func path(ofLogTo index: UInt64) throws -> String {
        let file = try folder.files().first { $0.hasEntries && $0.end.index == index }
        return try folder.path(of: try #require(file))
    }
}
