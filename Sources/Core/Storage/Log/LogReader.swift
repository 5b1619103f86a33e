import RaftModel
public import StorageIO

/// Reads and verifies a log, from the segment that a snapshot needs to the end.
///
/// Reading can stop before the end of a segment. The result depends on where and why:
///
///     reading stops                                and                            result
///     in a segment that others follow              zeros to its end               clean
///                                                  anything else                  damage
///     in the last one, only zeros from there on                                   clean
///     in the last one, in batches with markers     a later marker says durable    damage
///                                                  a later segment's marker       damage
///                                                  old data of a recycled file    clean
///                                                  else                           torn: cut
///     in the last one, in etcd's plain frames      intact records follow          damage
///                                                  the file ends in the record    torn: cut
///                                                  3.x frames and a zero sector   torn: cut
///                                                  else                           damage
///     at the start of a segment                                                   damage
public struct LogReader<IO: FileStorage> {
    /// The position for appending, and the bytes to clear first.
    struct Tail {
        var position: LogPosition
        /// End of the torn write; `position.endBytes` if there is none.
        var junkEndBytes: Int
        /// End of the bytes that are known to be synced.
        var syncedBytes: Int
        /// The segments before this one, unread ones included.
        var closed: [WALSegmentName] = []
    }

    private let storage: IO
    private let directory: String
    /// Whether a server may be writing to the log.
    private let isLive: Bool
    private let memory: MemoryCeiling
    private var replay: LogReplay
    private var report = RecoveryReport()
    private var closed: [WALSegmentName] = []
    private var progress: LogProgress?

    /// Reads the log in `directory`. Does not write.
    ///
    /// - Parameters:
    ///   - snapshot: The state that the caller has; `.none` if it has none.
    ///   - expected: The owner that the log must have; nil for any.
    ///   - progress: Called about once for each MB.
    public static func read(
        _ directory: String, storage: IO, from snapshot: WALSnapshotRecord = .none,
        expecting expected: WALMetadata? = nil,
        progress: ((_ bytesRead: Int, _ bytesTotal: Int) -> Void)? = nil
    ) throws(WALError) -> RecoveredLog {
        try readWithTail(
            directory, storage: storage, from: snapshot, expecting: expected, progress: progress
        ).log
    }

    /// Reads the log as a start does, while a server may be writing to it. Keeps no entries.
    package static func inspect(
        _ directory: String, storage: IO, from snapshot: WALSnapshotRecord,
        progress: ((_ bytesRead: Int, _ bytesTotal: Int) -> Void)? = nil
    ) throws(WALError) -> RecoveredLog {
        try readWithTail(
            directory, storage: storage, from: snapshot, expecting: nil, keepsEntries: false,
            isLive: true, progress: progress
        ).log
    }

    static func readWithTail(
        _ directory: String, storage: IO, from snapshot: WALSnapshotRecord,
        expecting expected: WALMetadata?, keepsEntries: Bool = true, isLive: Bool = false,
        within memory: MemoryCeiling = .unlimited,
        progress: ((_ bytesRead: Int, _ bytesTotal: Int) -> Void)? = nil
    ) throws(WALError) -> (log: RecoveredLog, tail: Tail) {
        var reader = LogReader(
            storage: storage, directory: directory, isLive: isLive, memory: memory,
            replay: LogReplay(from: snapshot, keepsEntries: keepsEntries))
        let segments = try reader.segmentsToRead()
        if let progress {
            reader.progress = LogProgress(
                total: try reader.sizeBytes(of: segments), onProgress: progress)
        }
        var tail: Tail?
        for (i, segment) in segments.enumerated() {
            tail = try reader.readSegment(
                segment, rolling: tail?.position.rolling, isLast: i == segments.count - 1)
        }
        reader.progress?.finish()
        guard var tail else { throw WALError(.noLog, file: directory) }
        tail.closed = reader.closed
        var log = try reader.finish(expecting: expected)
        if !keepsEntries {
            log.storedEntries = StoredEntries(
                directory: directory, segments: Array(segments), positions: reader.replay.positions,
                isLive: isLive, memory: memory)
        }
        return (log, tail)
    }

    /// Returns the segments of a log, in order, and the names of other files.
    static func segments(
        in directory: String, storage: IO
    ) throws(StorageError) -> (segments: [WALSegmentName], others: [String]) {
        var segments: [WALSegmentName] = []
        var others: [String] = []
        for name in try storage.list(directory) {
            if let segment = WALSegmentName(name) {
                segments.append(segment)
            } else {
                others.append(name)
            }
        }
        // The list is sorted, and all segment names have the same length.
        return (segments, others)
    }

    private mutating func segmentsToRead() throws(WALError) -> ArraySlice<WALSegmentName> {
        let storage = storage
        let directory = directory
        let (all, others) = try WAL<IO>.rethrowing(directory) { () throws(StorageError) in
            try Self.segments(in: directory, storage: storage)
        }
        report.ignoredNames = others
        guard !all.isEmpty else { throw WALError(.noLog, file: directory) }
        closed = all.dropLast()
        // Everything after the snapshot is in the last segment that begins at or before its index,
        // and in later ones.
        let index = replay.snapshot.index
        guard let first = all.lastIndex(where: { $0.firstIndex <= index }) else {
            let sequence = all[0].sequence
            throw WALError(
                .missingSegment(sequence: sequence == 0 ? 0 : sequence - 1), file: directory)
        }
        for (a, b) in zip(all[first...], all[first...].dropFirst())
        where b.sequence != a.sequence + 1 {
            throw WALError(.missingSegment(sequence: a.sequence + 1), file: directory)
        }
        return all[first...]
    }

    private func sizeBytes(
        of segments: ArraySlice<WALSegmentName>
    ) throws(WALError) -> Int {
        var total = 0
        for segment in segments {
            let path = "\(directory)/\(segment)"
            total += try WAL<IO>.rethrowing(path) { () throws(StorageError) in
                try storage.open(path, for: .reading).sizeBytes()
            }
        }
        return total
    }

    private mutating func readSegment(
        _ name: WALSegmentName, rolling: CRC32C?, isLast: Bool
    ) throws(WALError) -> Tail {
        let path = "\(directory)/\(name)"
        let open = { [storage, memory, progress] () throws(StorageError) in
            try SegmentWindow(
                try storage.open(path, for: .reading), within: memory,
                progress: progress.map { $0.add })
        }
        let reopen = isLive ? open : nil
        let (scanner, verdict) = try WAL<IO>.rethrowing(path) { () throws(StorageError) in
            var scanner = SegmentScanner(try open(), sequence: name.sequence, rolling: rolling)
            let end = try scanner.readToEnd(&replay, isLast: isLast, reopen: reopen)
            return (scanner, end)
        }
        var junkEnd = scanner.offset
        switch verdict {
        case .clean: break
        case .torn(let reason, let dataEnd):
            junkEnd = dataEnd
            report.cut = RecoveryReport.Cut(
                file: path, offsetBytes: scanner.offset, bytes: dataEnd - scanner.offset,
                reason: reason)
        case .wrong(let code, let offset, let recordNumber, let goodIndices):
            throw WALError(
                code, file: path, offsetBytes: offset, recordNumber: recordNumber,
                goodIndices: goodIndices)
        }
        report.segmentCount += 1
        report.recordCount += scanner.recordCount
        report.bytes += scanner.offset
        report.endsWithMarker = scanner.endsWithMarker && junkEnd == scanner.offset
        report.writer = scanner.writer
        return Tail(
            position: LogPosition(
                segment: name, endBytes: scanner.offset, rolling: scanner.rolling),
            junkEndBytes: junkEnd, syncedBytes: min(scanner.syncedEnd, scanner.offset))
    }

    private mutating func finish(
        expecting expected: WALMetadata?
    ) throws(WALError) -> RecoveredLog {
        if let code = replay.finish() { throw WALError(code, file: directory) }
        guard let metadata = replay.metadata else {
            throw WALError(.noMetadata, file: directory)
        }
        if let expected, expected != metadata {
            throw WALError(.wrongIDs(expected: expected, found: metadata), file: directory)
        }
        let snapshot = replay.snapshot
        let lastIndex = replay.lastEntryIndex
        var hardState = replay.hardState
        // etcd 2.0 writes the state before its entries. A commit index may also be saved without
        // its entries, since it needs no sync.
        if hardState.commit > lastIndex {
            report.commitPastEnd = hardState.commit
            hardState.commit = lastIndex
        }
        hardState.commit = max(hardState.commit, snapshot.index)
        return RecoveredLog(
            metadata: metadata, hardState: hardState, entries: replay.entries,
            snapshots: replay.snapshots, lastIndex: lastIndex,
            lastTerm: replay.lastTerm ?? snapshot.term, report: report,
            hasSnapshotEntry: replay.hasSnapshotEntry, hasEarlierEntries: replay.hasEarlierEntries,
            continuesSnapshotTerm: replay.continuesSnapshotTerm)
    }
}
