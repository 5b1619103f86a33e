import RaftModel
import Storage
import StorageIO

/// Reads a whole log, and tells whether a start would accept it.
struct LogCheck {
    private(set) var scan = LogScanSummary()
    private(set) var logBytes = 0
    /// The log as that start reads it.
    private(set) var replay: LogReplay
    /// Why the start refuses the log even though its bytes are intact.
    private(set) var problem: WALError?
    /// The index that the member had applied, if the log ends before it.
    private(set) var lostIndex: UInt64?

    var isWhole: Bool { scan.damage.isEmpty && problem == nil && lostIndex == nil }
    var lastIndex: UInt64 { replay.last?.index ?? 0 }

    static func run(
        _ files: MemberFiles, _ storage: some FileStorage, _ progress: Progress
    ) throws(DumpError) -> LogCheck {
        var snapshots = try snapshots(files, storage)
        for _ in 1..<MemberFiles.attemptsMax {
            let check = try LogCheck(files, from: snapshots, storage, progress)
            guard check.problem != nil else { return check }
            // A running server may have released segments since. If the path names only a log, its
            // records say which snapshots there are.
            let current =
                files.memberPath == nil
                ? Array(check.replay.snapshots.filter { $0.index > 0 }.suffix(1))
                : try self.snapshots(files, storage)
            guard current != snapshots else { return check }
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
        let directory = files.walPath
        // Before the log, which then contains what was applied.
        let mark = try files.mark(storage)
        let bytes = try files.logBytes(storage)
        var starts = (snapshots + [.none]).map { Start(from: $0, directory) }
        scan = try progress.readLog(directory, storage, totalBytes: bytes) { record in
            if record.isIntact { for i in starts.indices { starts[i].take(record) } }
            return true
        }
        logBytes = bytes
        // Like a start, this passes over snapshots that are not of this log.
        let results = starts.map { (replay: $0.replay, problem: $0.result) }
        let result =
            results.first { $0.problem?.concernsOnlyTheSnapshot != true }
            ?? results[results.count - 1]
        (replay, problem) = result
        if let mark, let owner = replay.metadata?.memberID, mark.member == owner,
            mark.values.commit > lastIndex, try !files.notes(storage).contains(.rejoining)
        {
            lostIndex = mark.values.commit
        }
    }
}

/// Reads the log like a start from one snapshot.
private struct Start {
    private let snapshot: WALSnapshotRecord
    private let directory: String
    private var segment: WALSegmentName?
    private(set) var replay: LogReplay
    private var problem: WALError?

    init(from snapshot: WALSnapshotRecord, _ directory: String) {
        (self.snapshot, self.directory) = (snapshot, directory)
        replay = LogReplay(from: snapshot, keepsEntries: false)
    }

    mutating func take(_ record: LogRecord) {
        if segment != record.segment { begin(record.segment) }
        guard let code = replay.take(record.type, record.data), problem == nil else { return }
        problem = WALError(
            code, file: "\(directory)/\(record.segment)", offsetBytes: record.offset,
            recordNumber: record.number)
    }

    /// A start begins with the last segment whose first index is not after the snapshot.
    private mutating func begin(_ next: WALSegmentName) {
        if next.firstIndex <= snapshot.index {
            self = Start(from: snapshot, directory)
        } else if segment == nil {
            problem = WALError(
                .missingSegment(sequence: max(next.sequence, 1) - 1), file: directory)
        }
        segment = next
    }

    var result: WALError? { problem ?? replay.finish().map { WALError($0, file: directory) } }
}
