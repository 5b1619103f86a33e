package import RaftModel

extension Entry {
    /// An entry's size in all byte limits: its data plus the approximate overhead on the wire and
    /// in memory.
    package var costBytes: Int { data.count + 32 }
}

/// The log in memory: every entry after `offset`.
///
///        offset              emitted          lastIndex
///     ─────┤ compacted ├───────┼────────────────┤
///          │  firstIndex ...   │  not handed    │
///          │                   │  out to disk   │
///
/// Reads outside `offset ... lastIndex` return nil or an empty slice. Writes there trap.
struct RaftLog: Sendable {
    /// The last compacted index, or the snapshot's. Its term is known.
    private(set) var offset: UInt64
    private(set) var offsetTerm: UInt64
    /// The last entry that was handed out to be written.
    private(set) var emitted: UInt64
    private var entries: EntryChunks
    private var lastSlice = Slice()

    /// A cache of the last slice. The disk and the followers that keep up request the same one.
    private struct Slice: Sendable {
        var first: UInt64 = 0
        var bytes = 0
        var entries: [Entry] = []
    }

    /// All of `entries` must be durable.
    init(offset: UInt64, term: UInt64, entries: [Entry]) {
        self.offset = offset
        offsetTerm = term
        self.entries = EntryChunks(entries)
        emitted = offset + UInt64(entries.count)
        var expected = (index: offset, term: term)
        for entry in entries {
            expected.index += 1
            precondition(entry.index == expected.index, "the log has a gap before \(entry.index)")
            precondition(entry.term >= expected.term, "terms go back at \(entry.index)")
            expected.term = entry.term
        }
    }

    var firstIndex: UInt64 { offset + 1 }
    var lastIndex: UInt64 { offset + UInt64(entries.count) }
    var lastTerm: UInt64 { term(at: lastIndex) ?? offsetTerm }
    var last: Raft.LogPosition { Raft.LogPosition(index: lastIndex, term: lastTerm) }

    /// Returns nil if the entry is compacted or not there yet.
    func term(at index: UInt64) -> UInt64? {
        guard index >= offset, index <= lastIndex else { return nil }
        return index == offset ? offsetTerm : entries[position(index)].term
    }

    /// Returns nil if the entry is compacted or not there yet.
    func entry(at index: UInt64) -> Entry? {
        index > offset && index <= lastIndex ? entries[position(index)] : nil
    }

    private func position(_ index: UInt64) -> Int {
        assert(index > offset && index <= lastIndex + 1)
        return Int(index - firstIndex)
    }

    /// Appends entries whose terms and indices are set.
    mutating func append(_ new: [Entry]) {
        guard let first = new.first else { return }
        precondition(first.index == lastIndex + 1, "entries are appended without gaps")
        precondition(first.term >= lastTerm, "terms never go back")
        entries.append(new)
        entries.release(chunks: 1)
        if emitted + 1 == first.index {
            let bytes = bytes(from: first.index, through: lastIndex)
            lastSlice = Slice(first: first.index, bytes: bytes, entries: new)
        }
    }

    /// Forgets everything from `index` on.
    mutating func truncate(from index: UInt64) {
        precondition(index > offset && index <= lastIndex, "nothing to cut at \(index)")
        entries.removeAll(from: position(index))
        emitted = min(emitted, index - 1)
        lastSlice = Slice()
    }

    /// Removes the entries up to and including `index`. Later appends and ticks free their memory.
    mutating func compact(through index: UInt64) {
        precondition(index <= emitted, "only written entries are compacted")
        guard index > offset, let term = term(at: index) else { return }
        entries.removeFirst(Int(index - offset))
        (offset, offsetTerm) = (index, term)
        lastSlice = Slice()
    }

    /// Removes all entries. The log continues after this snapshot.
    mutating func restart(after snapshot: SnapshotMetadata) {
        entries.removeAll()
        (offset, offsetTerm) = (snapshot.index, snapshot.term)
        emitted = snapshot.index
        lastSlice = Slice()
    }

    /// Returns the entries from `first` to `through`, as many as fit into `bytesMax`, but at least
    /// one.
    mutating func slice(
        from first: UInt64, through: UInt64, bytesMax: Int
    ) -> (entries: [Entry], bytes: Int) {
        precondition(first > offset && through <= lastIndex, "no such entries")
        guard first <= through else { return ([], 0) }
        let wanted = Int(through - first) + 1
        if lastSlice.first == first, lastSlice.entries.count == wanted,
            lastSlice.bytes <= bytesMax
        {
            return (lastSlice.entries, lastSlice.bytes)
        }
        let start = position(first)
        var (end, limit) = (start + 1, start + wanted)
        while end < limit {
            let middle = (end + limit + 1) / 2
            if entries.bytes(start..<middle) <= bytesMax {
                end = middle
            } else {
                limit = middle - 1
            }
        }
        let bytes = entries.bytes(start..<end)
        lastSlice = Slice(first: first, bytes: bytes, entries: entries.array(start..<end))
        return (lastSlice.entries, bytes)
    }

    /// Returns the entries that are still to be written.
    mutating func takeUnemitted() -> [Entry] {
        guard emitted < lastIndex else { return [] }
        let (entries, _) = slice(from: emitted + 1, through: lastIndex, bytesMax: .max)
        emitted = lastIndex
        return entries
    }

    /// Returns the last index at or before `index` whose term is at most `term`. A log that has
    /// `term` at `index` can agree with this log only up to there. Returns at least `offset`.
    func lastIndex(ofTermUpTo term: UInt64, atOrBefore index: UInt64) -> UInt64 {
        // Terms never decrease, so a binary search works.
        var (low, high) = (offset, max(offset, min(index, lastIndex)))
        while low < high {
            let middle = low + (high - low + 1) / 2
            if self.term(at: middle).map({ $0 <= term }) ?? false {
                low = middle
            } else {
                high = middle - 1
            }
        }
        return low
    }

    /// Returns the indices of the conf changes after `index`, in ascending order.
    func confChanges(after index: UInt64) -> [UInt64] {
        let first = max(index + 1, firstIndex)
        guard first <= lastIndex else { return [] }
        return (first...lastIndex).filter { entries[position($0)].kind == .confChange }
    }

    func entries(after index: UInt64) -> [Entry] {
        stride(from: max(index + 1, firstIndex), through: lastIndex, by: 1).map {
            entries[position($0)]
        }
    }

    /// Returns the total size of the entries from `first` through `last`.
    func bytes(from first: UInt64, through last: UInt64) -> Int {
        let (first, last) = (max(first, firstIndex), min(last, lastIndex))
        guard first <= last else { return 0 }
        return entries.bytes(position(first)..<position(last) + 1)
    }

    /// Returns the lowest index after which the entries through `last` have at most `bytesMax`.
    /// Returns at least `offset`, unless `last` is lower.
    func index(keeping bytesMax: Int, through last: UInt64) -> UInt64 {
        var (low, high) = (min(offset, last), last)
        while low < high {
            let middle = low + (high - low) / 2
            if bytes(from: middle + 1, through: last) <= bytesMax {
                high = middle
            } else {
                low = middle + 1
            }
        }
        return low
    }

    /// Frees some of the dropped entries.
    mutating func tick() { entries.release(chunks: 16) }
}
