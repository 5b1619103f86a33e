package import ProtoWire
package import RaftModel

/// Checks the order of a log's records, and builds the state that they describe. It does no I/O.
///
/// A start, `--rejoin` and the tools read logs through it, so they agree on which logs are valid.
///
/// An entry replaces the one at its index and all after it, because a later leader wrote it.
/// Entries up to the snapshot's index are checked, but not kept.
package struct LogReplay: RecordReplay {
    /// The snapshot that the reader starts from.
    package private(set) var snapshot: WALSnapshotRecord
    package private(set) var metadata: WALMetadata?
    package private(set) var hardState = HardState.empty
    /// The entries after the snapshot, or none if they are not kept.
    package private(set) var entries: [Entry] = []
    package private(set) var snapshots: [WALSnapshotRecord] = []
    /// The end of the log: its last entry, or a later snapshot from a leader. nil before the first
    /// of them.
    package private(set) var last: (index: UInt64, term: UInt64)?
    /// First and last index of the entries read so far.
    private(set) var indices: ClosedRange<UInt64>?
    /// The log's term at the snapshot's index, if the log has it.
    private var snapshotTerm: UInt64?
    private(set) var hasSnapshotEntry = false
    package private(set) var hasEarlierEntries = false
    package private(set) var continuesSnapshotTerm = false
    private var terms: EntryTerms
    private(set) var positions = EntryPositions()
    private var metadataBytes: [UInt8] = []
    private let keepsEntries: Bool

    /// No real log gets this far, and `index + 1` cannot overflow below it.
    private static let indexMax = UInt64(Int64.max)

    /// - Parameter keepsEntries: if false, a log of any length takes constant memory.
    package init(from snapshot: WALSnapshotRecord, keepsEntries: Bool = true) {
        (self.snapshot, self.keepsEntries) = (snapshot, keepsEntries)
        terms = EntryTerms(after: snapshot.index)
        if snapshot.index == 0 { snapshotTerm = 0 }
    }

    /// The index of the last entry after the snapshot, or the snapshot's.
    var lastEntryIndex: UInt64 { terms.lastIndex }
    var lastTerm: UInt64? { last?.term }
    var isDone: Bool { false }
    var silent: LogReplay { self }

    /// Whether the log contains the snapshot's entry or names the snapshot.
    package var hasSnapshot: Bool { snapshotTerm == snapshot.term }

    mutating func apply(_ frame: WALFrame, at offset: Int, number: Int) -> WALError.Code? {
        take(frame.type, frame.data)
    }

    /// Applies the next record. Returns an error code if the record does not fit the log, or nil.
    package mutating func take(
        _ type: WALRecordType, _ data: UnsafeRawBufferPointer
    ) -> WALError.Code? {
        do throws(WireError) {
            switch type {
            case .crc: return nil
            case .metadata: return try applyMetadata(data)
            case .entry: return try applyEntry(data)
            case .state:
                hardState = try HardState.decode(data)
                return nil
            case .snapshot: return try applySnapshot(data)
            }
        } catch {
            return .corrupt(.message)
        }
    }

    private mutating func applyMetadata(
        _ data: UnsafeRawBufferPointer
    ) throws(WireError) -> WALError.Code? {
        let found = try WALMetadata.decode(data)
        guard let metadata else {
            self.metadata = found
            metadataBytes = Array(data)
            return nil
        }
        guard metadataBytes.elementsEqual(data) else {
            return .conflictingMetadata(first: metadata, second: found)
        }
        return nil
    }

    private mutating func applySnapshot(
        _ data: UnsafeRawBufferPointer
    ) throws(WireError) -> WALError.Code? {
        let record = try WALSnapshotRecord.decode(data)
        guard record.index <= Self.indexMax else { return .corrupt(.message) }
        snapshots.append(record)
        install(record)
        guard record.index == snapshot.index else { return nil }
        snapshotTerm = record.term
        guard record.term == snapshot.term else { return mismatch(record.term) }
        return nil
    }

    /// A member's own snapshot changes nothing in its log. One from a leader is ahead of the log or
    /// conflicts with it. It replaces everything up to its index, and invalidates the entries after
    /// that.
    private mutating func install(_ record: WALSnapshotRecord) {
        guard record.index > 0 else { return }
        if let last, record.index <= last.index {
            guard let known = term(at: record.index), known != record.term else { return }
            // Earlier entries may conflict with the leader's, too.
            removeEntries()
        }
        last = (record.index, record.term)
    }

    /// Whether the log contains the state of `record`: the snapshot is this member's own, or its
    /// entry is here.
    package func accountsFor(_ record: WALSnapshotRecord) -> Bool {
        record.index <= snapshot.index || term(at: record.index) == record.term
    }

    /// Returns the term of the entry at `index`, or nil if it is before the snapshot or missing.
    private func term(at index: UInt64) -> UInt64? {
        guard index >= snapshot.index else { return nil }
        if index == snapshot.index { return index == 0 ? nil : snapshotTerm }
        return terms[index]
    }

    private func mismatch(_ term: UInt64) -> WALError.Code {
        .snapshotMismatch(
            index: snapshot.index, expectedTerm: snapshot.term, foundTerm: term)
    }

    private mutating func applyEntry(
        _ data: UnsafeRawBufferPointer
    ) throws(WireError) -> WALError.Code? {
        let entry = try EntryView(data)
        positions.count(bytes: data.count)
        let expected = min(max(last?.index ?? 0, snapshot.index), Self.indexMax) + 1
        guard entry.index > 0, entry.index <= expected else {
            return .indexGap(expected: expected, found: entry.index)
        }
        if let last, entry.index == last.index + 1, entry.term < last.term {
            return .termWentBack(from: last.term, to: entry.term)
        }
        if entry.index > snapshot.index {
            guard entry.index <= terms.lastIndex + 1 else {
                return .indexGap(expected: terms.lastIndex + 1, found: entry.index)
            }
            if let before = terms[entry.index - 1], entry.term < before {
                return .termWentBack(from: before, to: entry.term)
            }
            if entry.index == snapshot.index + 1 {
                continuesSnapshotTerm = entry.kind == .normal && entry.term == snapshot.term
            }
            keep(entry)
        } else {
            removeEntries()
            if entry.index == snapshot.index { snapshotTerm = entry.term }
            hasSnapshotEntry = entry.index == snapshot.index && entry.term == snapshot.term
            if entry.term > 1 { hasEarlierEntries = true }
        }
        last = (entry.index, entry.term)
        indices = min(indices?.lowerBound ?? entry.index, entry.index)...entry.index
        return nil
    }

    private mutating func keep(_ entry: EntryView) {
        terms.append(entry.term, at: entry.index)
        positions.keepLast(as: entry.index)
        guard keepsEntries else { return }
        entries.removeLast(entries.count - Int(entry.index - snapshot.index - 1))
        entries.append(entry.entry)
    }

    private mutating func removeEntries() {
        entries.removeAll()
        positions.keepNone()
        terms = EntryTerms(after: snapshot.index)
        continuesSnapshotTerm = false
    }

    /// Moves the snapshot forward to an entry that the reader has applied, and drops the entries up
    /// to it.
    package mutating func advanceSnapshot(to index: UInt64) {
        guard index > snapshot.index, let term = terms[index] else { return }
        entries.removeFirst(min(entries.count, Int(index - snapshot.index)))
        snapshot = WALSnapshotRecord(index: index, term: term)
        snapshotTerm = term
    }

    /// Checks the whole log against the snapshot, after the last record.
    package func finish() -> WALError.Code? {
        guard metadata != nil else { return .noMetadata }
        guard let snapshotTerm else {
            return .snapshotNotInLog(index: snapshot.index, lastIndex: last?.index ?? 0)
        }
        guard snapshotTerm == snapshot.term else { return mismatch(snapshotTerm) }
        if let first = terms[snapshot.index &+ 1], first < snapshot.term {
            return .termWentBack(from: snapshot.term, to: first)
        }
        // The log continues after a leader's snapshot that is not the reader's.
        if let last, last.index > terms.lastIndex {
            return .missingSnapshot(index: last.index, lastIndex: terms.lastIndex)
        }
        return nil
    }
}

extension WALError {
    /// Whether the log and the snapshot do not belong together. An older snapshot may still fit.
    package var concernsOnlyTheSnapshot: Bool {
        switch code {
        case .snapshotNotInLog, .snapshotMismatch: true
        default: false
        }
    }
}

/// The terms of consecutive entries, with one element for each change of the term.
private struct EntryTerms {
    /// The index of the last entry, or the one before the first if there is none.
    private(set) var lastIndex: UInt64
    private var runs: [(firstIndex: UInt64, term: UInt64)] = []

    init(after index: UInt64) { lastIndex = index }

    subscript(index: UInt64) -> UInt64? {
        index <= lastIndex ? runs.last { $0.firstIndex <= index }?.term : nil
    }

    /// Replaces the entries from `index` on.
    mutating func append(_ term: UInt64, at index: UInt64) {
        while let last = runs.last, last.firstIndex >= index { runs.removeLast() }
        if runs.last?.term != term { runs.append((index, term)) }
        lastIndex = index
    }
}

/// An entry that is decoded without copying its data. Valid as long as the bytes of its record.
package struct EntryView {
    package private(set) var kind = Entry.Kind.normal
    package private(set) var term: UInt64 = 0
    package private(set) var index: UInt64 = 0
    package private(set) var data = UnsafeRawBufferPointer(start: nil, count: 0)

    /// Accepts exactly what `Entry.decode` accepts.
    package init(_ bytes: UnsafeRawBufferPointer) throws(WireError) {
        var reader = WireReader(bytes)
        while let field = try reader.nextField() {
            switch field.number {
            case 1:
                let raw = try reader.varint(of: field)
                guard let kind = UInt8(exactly: raw).flatMap(Entry.Kind.init(rawValue:)) else {
                    throw WireError(.unknownValue(raw, field: 1), at: reader.offset)
                }
                self.kind = kind
            case 2: term = try reader.varint(of: field)
            case 3: index = try reader.varint(of: field)
            case 4: data = try reader.bytes(of: field)
            default: try reader.skip(field)
            }
        }
    }

    var entry: Entry { Entry(kind: kind, term: term, index: index, data: Array(data)) }
}
