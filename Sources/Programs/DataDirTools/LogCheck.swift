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
    private(set) var lostIndex: UInt64?
    /// Whether the log is from a restore, so that a start drops the files of an earlier member.
    private(set) var isRestored = false
    /// Why the start refuses the log beside the other files.
    private(set) var mismatch: String?

    var isWhole: Bool {
        scan.damage.isEmpty && problem == nil && lostIndex == nil && mismatch == nil
    }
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
        lostIndex = isRejoining ? nil : lost
        guard let member = files.memberPath, problem == nil else { return }
        do throws(RecoveryError) {
            isRestored = try MixedFiles.acceptsRestore(
                in: member, walPath: files.walPath, storage: storage, within: progress.memory)
            if isRestored { lostIndex = nil }
            guard isWhole, !isRestored, !isRejoining, lastIndex > 0,
                "/\(member)".hasSuffix("/member")
            else { return }
            // A restore's snapshot beside an old log shows only when it is loaded.
            let (directory, memory) = (parentPath(of: member), progress.memory)
            let followsEntries = replay.hasEarlierEntries || replay.continuesSnapshotTerm
            // A start first sets aside the snapshots that are later than a copy.
            let skipsOne =
                snapshots.first ?? .none != snapshot
                && !RunNote(directory, storage: storage).showsEarlierCopy
            if snapshot.index > 0, !replay.snapshots.contains(where: { $0.index == snapshot.index })
            {
                _ = try StartPreview(
                    directory, walPath: files.walPath, within: memory, storage: storage)
            } else if skipsOne || (snapshot.index > 0 && snapshots.count == 1 && followsEntries) {
                try StartPreview.checkSnapshot(
                    directory, walPath: files.walPath, within: memory, storage: storage)
            }
        } catch {
            // The tools find all other faults themselves.
            guard error.isPartialRestore else { return }
            (mismatch, lostIndex) = ("\(error)", nil)
        }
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
