import RaftModel
import StateRecovery
import Storage
import StorageIO

/// Reads a whole log, and tells whether a start would accept it.
struct LogCheck {
    let scan: LogScanSummary
    let logBytes: Int
    /// The records that this start reads, and the intact ones after damage.
    let replay: LogReplay
    /// Why the start refuses the log.
    let problem: WALError?
    /// The index that the member had applied, if the log ends before it.
    let lostIndex: UInt64?

    var isWhole: Bool { scan.damage.isEmpty && problem == nil && lostIndex == nil }
    var lastIndex: UInt64 { replay.last?.index ?? 0 }

    static func run(
        _ files: MemberFiles, _ storage: some FileStorage, _ progress: Progress
    ) throws(DumpError) -> LogCheck {
        var snapshots = try snapshots(files, storage)
        for _ in 1..<LiveFiles.attemptsMax {
            let check = try LogCheck(files, from: snapshots, storage, progress)
            guard check.problem != nil || !check.scan.releases.isEmpty else { return check }
            // A running server may have released segments since. If the path names only a log, its
            // records say which snapshots there are.
            let current =
                files.memberPath == nil
                ? Array(check.replay.snapshots.filter { $0.index > 0 }.suffix(1))
                : try self.snapshots(files, storage)
            guard current != snapshots || !check.scan.releases.isEmpty else { return check }
            snapshots = current
        }
        return try LogCheck(files, from: snapshots, storage, progress)
    }

    private static func snapshots(
        _ files: MemberFiles, _ storage: some FileStorage
    ) throws(DumpError) -> [WALSnapshotRecord] {
        try files.snapshots(storage).names.map {
            WALSnapshotRecord(index: $0.index, term: $0.term)
        }
    }

    private init(
        _ files: MemberFiles, from snapshots: [WALSnapshotRecord], _ storage: some FileStorage,
        _ progress: Progress
    ) throws(DumpError) {
        // Before the log, which then contains what was applied.
        let mark = try files.mark(storage)
        let (snapshot, refusal) = Self.start(files.walPath, snapshots, storage, progress)
        let bytes = try files.logBytes(storage)
        let empty = LogReplay(from: snapshot, keepsEntries: false)
        var replay = empty
        scan = try progress.readLog(files.walPath, storage, totalBytes: bytes, decodes: false) {
            record in
            // The start begins with the last segment that begins before its snapshot.
            if record.offset == 0, record.segment.firstIndex <= snapshot.index { replay = empty }
            if record.isIntact { _ = replay.take(record.type, record.data) }
            return true
        }
        let lost = replay.metadata.flatMap { ids in
            mark?.lostIndex(of: ids.memberID, logEndingAt: replay.last?.index ?? 0)
        }
        let isRejoining = try files.notes(storage).contains(.rejoining)
        (self.replay, problem, logBytes) = (replay, refusal, bytes)
        let isRestored =
            lost != nil
            && files.snapPath.map {
                MixedFiles.dropsMark(walPath: files.walPath, snapPath: $0, storage: storage)
            } == true
        lostIndex = isRejoining || isRestored ? nil : lost
    }

    /// Returns the snapshot that a start takes, and why it refuses the log after it.
    private static func start(
        _ walPath: String, _ snapshots: [WALSnapshotRecord], _ storage: some FileStorage,
        _ progress: Progress
    ) -> (WALSnapshotRecord, WALError?) {
        var last: (snapshot: WALSnapshotRecord, refusal: WALError?) = (.none, nil)
        for snapshot in snapshots + [.none] {
            progress.begin("reading \(walPath)", totalBytes: 0)
            do throws(WALError) {
                _ = try LogReader.inspect(
                    walPath, storage: storage, from: snapshot, progress: progress.reached)
                return (snapshot, nil)
            } catch {
                last = (snapshot, error)
                guard error.concernsOnlyTheSnapshot else { break }
            }
        }
        return last
    }
}
