package import RaftModel
package import StorageIO

/// The entries of a verified log that were left in its segments. `read` streams them.
///
/// A segment can hold entries that a later record replaces, even by one of the same index and term
/// (`--force-new-cluster`). So the first reading numbers the entry records and notes which of them
/// are valid at the end. The second one counts in the same way, and skips the others.
///
///     record    0  1  2  3  4  5  6
///     index     8  9 10 11 10 11 12      runs: index 8 from record 0, index 10 from record 4
package struct StoredEntries: Sendable {
    /// An entry whose data is valid only during the visit.
    package struct Visited {
        package let kind: Entry.Kind
        package let term: UInt64
        package let index: UInt64
        package let data: UnsafeRawBufferPointer
        /// The size of this entry's record and of all entry records after it.
        package let bytesToEnd: Int
    }

    let directory: String
    let segments: [WALSegmentName]
    let positions: EntryPositions
    /// Whether a server may be writing to the log.
    let isLive: Bool
    let memory: MemoryCeiling

    /// The size of all entry records that `read` passes, valid or not.
    package var sizeBytes: Int { positions.recordBytes }
    /// The size of the largest of them.
    package var recordBytesMax: Int { positions.recordBytesMax }

    /// Verifies the segments again, and visits the entries after the snapshot in order. Takes
    /// memory for one batch, or near the ceiling for one record.
    package func read(
        from storage: some FileStorage, _ visit: @escaping (Visited) -> Void
    ) throws(WALError) {
        var filter = EntryFilter(positions, visit)
        var rolling: CRC32C?
        for name in segments where !filter.isDone {
            let path = "\(directory)/\(name)"
            let end: SegmentEnd
            let open = { () throws(StorageError) in
                try SegmentWindow(try storage.open(path, for: .reading), within: memory)
            }
            do throws(StorageError) {
                var scanner = SegmentScanner(try open(), sequence: name.sequence, rolling: rolling)
                // All entries were intact at the first reading, so no write is torn before them.
                end = try scanner.readToEnd(&filter, isLast: false, reopen: isLive ? open : nil)
                rolling = scanner.rolling
            } catch {
                throw WALError(.storage(error), file: path)
            }
            if case .wrong(let code, let offset, let number, _) = end {
                throw WALError(code, file: path, offsetBytes: offset, recordNumber: number)
            }
        }
        guard filter.isDone else {
            throw WALError(.indexGap(expected: filter.nextIndex, found: 0), file: directory)
        }
    }
}

/// Maps the valid entries of a log to the numbers of their records. Takes memory for each place
/// where entries were replaced.
struct EntryPositions: Sendable {
    struct Run: Sendable {
        var firstIndex: UInt64
        var firstRecord: UInt64
    }

    private(set) var runs: [Run] = []
    /// The index of the last valid entry, or 0.
    private(set) var lastIndex: UInt64 = 0
    private(set) var recordBytes = 0
    private(set) var recordBytesMax = 0
    private var recordCount: UInt64 = 0

    /// Counts an entry record.
    mutating func count(bytes: Int) {
        recordCount += 1
        recordBytes += bytes
        recordBytesMax = max(recordBytesMax, bytes)
    }

    /// The record that was counted last replaces the entries from `index` on.
    mutating func keepLast(as index: UInt64) {
        if runs.isEmpty || index != lastIndex + 1 {
            while let last = runs.last, last.firstIndex >= index { runs.removeLast() }
            runs.append(Run(firstIndex: index, firstRecord: recordCount - 1))
        }
        lastIndex = index
    }

    mutating func keepNone() { (runs, lastIndex) = ([], 0) }
}

/// Passes on the records that `EntryPositions` names.
private struct EntryFilter: RecordReplay {
    private(set) var nextIndex: UInt64
    private var nextRecord: UInt64
    private var laterRuns: ArraySlice<EntryPositions.Run>
    private let lastIndex: UInt64
    private var recordCount: UInt64 = 0
    private var bytesToEnd: Int
    private var visit: (StoredEntries.Visited) -> Void

    init(_ positions: EntryPositions, _ visit: @escaping (StoredEntries.Visited) -> Void) {
        nextIndex = positions.runs.first?.firstIndex ?? 1
        nextRecord = positions.runs.first?.firstRecord ?? 0
        laterRuns = positions.runs.dropFirst()
        (lastIndex, bytesToEnd) = (positions.lastIndex, positions.recordBytes)
        self.visit = visit
    }

    var indices: ClosedRange<UInt64>? { nil }
    var isDone: Bool { nextIndex > lastIndex }

    var silent: EntryFilter {
        var copy = self
        copy.visit = { _ in }
        return copy
    }

    mutating func apply(_ frame: WALFrame, at offset: Int, number: Int) -> WALError.Code? {
        guard frame.type == .entry else { return nil }
        defer { (recordCount, bytesToEnd) = (recordCount + 1, bytesToEnd - frame.data.count) }
        guard recordCount == nextRecord else { return nil }
        guard let entry = try? EntryView(frame.data) else { return .corrupt(.message) }
        guard entry.index == nextIndex else {
            return .indexGap(expected: nextIndex, found: entry.index)
        }
        visit(
            StoredEntries.Visited(
                kind: entry.kind, term: entry.term, index: entry.index, data: entry.data,
                bytesToEnd: bytesToEnd))
        (nextIndex, nextRecord) = (nextIndex + 1, nextRecord + 1)
        if let run = laterRuns.first, run.firstIndex == nextIndex {
            nextRecord = run.firstRecord
            laterRuns.removeFirst()
        }
        return nil
    }
}
