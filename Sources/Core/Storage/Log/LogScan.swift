package import StorageIO

/// Visits the records of a log of any length without keeping them.
///
/// Checks the bytes like `LogReader`, and distinguishes a torn tail from damage in the same way.
/// After damage it continues with the next records of the damaged batch, the next intact marker or
/// the next segment. Only reads, and works beside a running server: segments that grow or are half
/// written do not count as damage, and `releases` has those that it removed ahead of the scan.
package struct LogScan<IO: FileStorage> {
    private let directory: String
    private let storage: IO
    private var replay: ScanReplay
    private var summary = LogScanSummary()
    private var rolling: CRC32C?
    private let endsAtDamage: Bool
    private let memory: MemoryCeiling

    /// Visits the records in order, until `visit` returns false. Throws if the log cannot be read.
    /// Damage is in the summary.
    ///
    /// - Parameters:
    ///   - index: starts with the segment that contains the entry after this index. nil starts with
    ///     the first segment.
    ///   - endsAtDamage: visits no records after damage or a missing segment. They may seem to
    ///     continue the log even if entries between them are lost.
    package static func run(
        _ directory: String, storage: IO, from index: UInt64? = nil, endsAtDamage: Bool = false,
        within memory: MemoryCeiling = .unlimited, _ visit: (LogRecord) -> Bool
    ) throws(WALError) -> LogScanSummary {
        // `withoutActuallyEscaping` loses the type of errors, so it returns a `Result`.
        let outcome = withoutActuallyEscaping(visit) { visit -> Result<LogScanSummary, WALError> in
            var scan = LogScan(
                directory: directory, storage: storage, replay: ScanReplay(visit: visit),
                endsAtDamage: endsAtDamage, memory: memory)
            do throws(WALError) { return .success(try scan.readAll(from: index)) } catch {
                return .failure(error)
            }
        }
        return try outcome.get()
    }

    private init(
        directory: String, storage: IO, replay: ScanReplay, endsAtDamage: Bool,
        memory: MemoryCeiling
    ) {
        self.directory = directory
        self.storage = storage
        self.replay = replay
        self.endsAtDamage = endsAtDamage
        self.memory = memory
    }

    private var isOver: Bool { replay.isDone || endsAtDamage && !summary.damage.isEmpty }

    private mutating func readAll(from index: UInt64?) throws(WALError) -> LogScanSummary {
        let (storage, directory) = (storage, directory)
        let (all, others) = try WAL<IO>.rethrowing(directory) { () throws(StorageError) in
            try LogReader<IO>.segments(in: directory, storage: storage)
        }
        guard !all.isEmpty else { throw WALError(.noLog, file: directory) }
        summary.ignoredNames = others
        let first = index.flatMap { index in all.lastIndex { $0.firstIndex <= index } } ?? 0
        var previous: WALSegmentName?
        for (i, name) in all.enumerated().dropFirst(first) {
            let (isLast, isNext) = (i == all.count - 1, previous?.sequence == name.sequence &- 1)
            if let previous, !isNext {
                recordHole(after: previous)
                if isOver { break }
            }
            // A running server may have released it since it was listed.
            guard try read(name, isLast: isLast) else {
                if let previous, isNext, isLast { recordHole(after: previous) }
                continue
            }
            previous = name
            if isOver { break }
        }
        summary.isCutShort = replay.isDone
        return summary
    }

    private mutating func recordHole(after previous: WALSegmentName) {
        rolling = nil
        let error = WALError(.missingSegment(sequence: previous.sequence + 1), file: directory)
        summary.damage.append(error)
        if isGone(previous) {
            summary.releases.append(error)
        } else if followsOpenSegment {
            summary.gaps.append(error)
        }
    }

    /// A server releases its oldest segments first, so a hole after one that is gone is no loss.
    private func isGone(_ name: WALSegmentName) -> Bool {
        do { return try storage.kind(of: "\(directory)/\(name)") == nil } catch { return false }
    }

    /// Returns false if the file is missing.
    private mutating func read(
        _ name: WALSegmentName, isLast: Bool
    ) throws(WALError) -> Bool {
        let path = "\(directory)/\(name)"
        do throws(StorageError) {
            replay.begin(name)
            let scanner = try scan(path, name, isLast: isLast)
            record(scanner, name)
            return true
        } catch {
            guard error.operation == .open, error.isMissing else {
                throw WALError(.storage(error), file: path)
            }
            return false
        }
    }

    private mutating func record(_ scanner: SegmentScanner, _ name: WALSegmentName) {
        var segment = LogScanSummary.Segment(name: name, sizeBytes: scanner.window.sizeBytes)
        segment.endBytes = scanner.offset
        segment.recordCount = scanner.recordCount
        segment.batchCount = scanner.batchCount
        segment.indices = replay.indices
        segment.writer = scanner.writer
        summary.segments.append(segment)
        rolling = scanner.knownCRC
    }

    private mutating func scan(
        _ path: String, _ name: WALSegmentName, isLast: Bool
    ) throws(StorageError) -> SegmentScanner {
        let open = { [storage, memory] () throws(StorageError) in
            try SegmentWindow(
                try storage.open(path, for: .reading), holdsBatches: false, within: memory)
        }
        var scanner = SegmentScanner(try open(), sequence: name.sequence, rolling: rolling)
        while true {
            switch try scanner.readToEnd(&replay, isLast: isLast, reopen: open) {
            case .clean: return scanner
            case .torn(let reason, let dataEnd):
                summary.cut = RecoveryReport.Cut(
                    file: path, offsetBytes: scanner.offset, bytes: dataEnd - scanner.offset,
                    reason: reason)
                return scanner
            case .wrong(let code, let offset, let recordNumber, let goodIndices):
                let error = WALError(
                    code, file: path, offsetBytes: offset, recordNumber: recordNumber,
                    goodIndices: goodIndices)
                try record(error, of: scanner)
                guard !isOver, try passDamage(&scanner) else { return scanner }
            }
        }
    }

    private var followsOpenSegment: Bool { summary.segments.last?.isOpen == true }

    /// Records damage, and whether a copier can have caused it.
    private mutating func record(
        _ error: WALError, of scanner: SegmentScanner
    ) throws(StorageError) {
        let tail = try scanner.window.examineTail(at: scanner.offset, sequence: scanner.sequence)
        var isGap = try scanner.isAtUnwrittenBatch(tail)
        if case .corrupt(.crc) = error.code, error.offsetBytes == 0 { isGap = followsOpenSegment }
        // After a gap the copier may have caught up with the writer again, at any byte.
        if let last = summary.gaps.last, last.file == error.file, last.offsetBytes > 0 {
            isGap = true
        }
        summary.damage.append(error)
        if isGap {
            summary.gaps.append(error)
        } else if tail.isReused || summary.reuses.last?.file == error.file {
            summary.reuses.append(error)
        }
    }

    /// Visits the readable records after damage, and moves to the next marker. Returns false if the
    /// segment has none.
    private mutating func passDamage(
        _ scanner: inout SegmentScanner
    ) throws(StorageError) -> Bool {
        let tail = try scanner.window.examineTail(at: scanner.offset, sequence: scanner.sequence)
        let next = tail.hasMarker ? tail.nextMarker : nil
        let end = next ?? tail.dataEnd
        while scanner.offset < end, !replay.isDone {
            guard try scanner.stepOver(&replay, before: end) else { break }
        }
        guard let next, !replay.isDone else {
            scanner.skip(to: scanner.offset)
            return false
        }
        scanner.skip(to: next)
        return true
    }
}

/// Passes a scanner's records to a visitor.
struct ScanReplay: RecordReplay {
    private var visit: ((LogRecord) -> Bool)?
    private var segment = WALSegmentName(sequence: 0, firstIndex: 0)
    private(set) var indices: ClosedRange<UInt64>?
    private(set) var isDone = false

    init(visit: @escaping (LogRecord) -> Bool) { self.visit = visit }

    mutating func begin(_ segment: WALSegmentName) {
        self.segment = segment
        indices = nil
    }

    var silent: ScanReplay {
        var copy = self
        copy.visit = nil
        return copy
    }

    mutating func apply(_ frame: WALFrame, at offset: Int, number: Int) -> WALError.Code? {
        if frame.type == .entry {
            guard let entry = try? EntryView(frame.data) else { return .corrupt(.message) }
            indices = min(indices?.lowerBound ?? entry.index, entry.index)...entry.index
        }
        pass(LogRecord(frame, of: segment, at: offset, number: number))
        return nil
    }

    /// Passes a record after damage.
    mutating func pass(_ frame: WALFrame, at offset: Int, number: Int, isIntact: Bool) {
        var record = LogRecord(frame, of: segment, at: offset, number: number)
        record.isIntact = isIntact
        pass(record)
    }

    private mutating func pass(_ record: LogRecord) {
        guard let visit, !isDone else { return }
        isDone = !visit(record)
    }
}
