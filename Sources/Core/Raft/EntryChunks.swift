import DequeModule
import RaftModel

/// Consecutive entries in chunks of a fixed size. Appending never moves existing entries, and
/// dropping a million of them from the front is as fast as dropping one.
///
///      chunk 0                chunk 1              chunk 2
///     ┌─────────┬──────────┐ ┌───────────────────┐ ┌──────────┐
///     │ skipped │ position │ │                   │ │          │  only the last may be short
///     └─────────┴──────────┘ └───────────────────┘ └──────────┘
///               0 …
///
/// One large array would be copied whenever it grows, and freeing a long log at once would stop a
/// member for tens of milliseconds. So dropped chunks are freed bit by bit, by `release`.
struct EntryChunks: Sendable {
    static let chunkEntries = 512

    private struct Chunk: Sendable {
        var entries: [Entry] = []
        /// The value of `totalBytes` before each entry was appended.
        var starts: [Int] = []

        mutating func append(_ new: ArraySlice<Entry>, totalBytes: inout Int) {
            entries += new
            // A span borrows its elements. Iterating over the slice would retain each entry's data.
            let new = new.span
            for i in new.indices {
                starts.append(totalBytes)
                totalBytes += new[i].costBytes
            }
        }
    }

    private var chunks = Deque<Chunk>()
    /// The size of all appended entries, including those that were dropped from the front.
    private var totalBytes = 0
    /// Dropped entries at the front of the first chunk.
    private var skipped = 0
    private(set) var count = 0
    /// Dropped chunks that are not freed yet.
    private var dropped: [Chunk] = []

    init(_ entries: [Entry] = []) { append(entries) }

    /// The entry at `position`, counted from the first one that is not dropped.
    subscript(position: Int) -> Entry {
        precondition(position >= 0 && position < count, "no such entry")
        let (chunk, slot) = (position + skipped).quotientAndRemainder(
            dividingBy: Self.chunkEntries)
        return chunks[chunk].entries[slot]
    }

    /// Returns the size of the entries in `range`, in constant time.
    func bytes(_ range: Range<Int>) -> Int { start(range.upperBound) - start(range.lowerBound) }

    private func start(_ position: Int) -> Int {
        precondition(position >= 0 && position <= count, "no such entry")
        guard position < count else { return totalBytes }
        let (chunk, slot) = (position + skipped).quotientAndRemainder(
            dividingBy: Self.chunkEntries)
        return chunks[chunk].starts[slot]
    }

    mutating func append(_ entries: [Entry]) {
        var next = 0
        while next < entries.count {
            if chunks.last.map({ $0.entries.count == Self.chunkEntries }) ?? true {
                var chunk = Chunk()
                chunk.entries.reserveCapacity(Self.chunkEntries)
                chunk.starts.reserveCapacity(Self.chunkEntries)
                chunks.append(chunk)
            }
            let lastChunk = chunks.count - 1
            let room = Self.chunkEntries - chunks[lastChunk].entries.count
            let end = min(entries.count, next + room)
            chunks[lastChunk].append(entries[next..<end], totalBytes: &totalBytes)
            next = end
        }
        count += entries.count
    }

    /// Returns a copy of the entries in `range`.
    func array(_ range: Range<Int>) -> [Entry] {
        precondition(range.lowerBound >= 0 && range.upperBound <= count, "no such entries")
        var out: [Entry] = []
        out.reserveCapacity(range.count)
        var slot = range.lowerBound + skipped
        let end = range.upperBound + skipped
        while slot < end {
            let (chunk, first) = slot.quotientAndRemainder(dividingBy: Self.chunkEntries)
            let last = min(Self.chunkEntries, first + end - slot)
            out += chunks[chunk].entries[first..<last]
            slot += last - first
        }
        return out
    }

    /// Drops everything from `position` on.
    mutating func removeAll(from position: Int) {
        precondition(position >= 0 && position <= count, "no such entry")
        if position == 0 { return removeAll() }
        totalBytes = start(position)
        let slots = position + skipped
        while chunks.count * Self.chunkEntries >= slots + Self.chunkEntries { chunks.removeLast() }
        let rest = slots % Self.chunkEntries
        if rest > 0 {
            chunks[chunks.count - 1].entries.removeSubrange(rest...)
            chunks[chunks.count - 1].starts.removeSubrange(rest...)
        }
        count = position
    }

    /// Drops the first `dropCount` entries. `release` frees whole chunks of them.
    mutating func removeFirst(_ dropCount: Int) {
        precondition(dropCount >= 0 && dropCount <= count, "no such entries")
        guard dropCount < count else { return removeAll() }
        skipped += dropCount
        count -= dropCount
        while skipped >= Self.chunkEntries {
            dropped.append(chunks.removeFirst())
            skipped -= Self.chunkEntries
        }
        // The chunk that stays could hold gigabytes of dropped entries.
        for slot in max(0, skipped - dropCount)..<skipped { chunks[0].entries[slot].data = [] }
    }

    mutating func removeAll() {
        dropped += chunks
        chunks.removeAll()
        (skipped, count) = (0, 0)
    }

    /// Frees up to `chunkCount` dropped chunks, which takes some 50 µs each.
    mutating func release(chunks chunkCount: Int) {
        guard !dropped.isEmpty else { return }
        dropped.removeLast(min(chunkCount, dropped.count))
        if dropped.isEmpty { dropped = [] }
    }

    var droppedCount: Int { dropped.count }

    /// The data that is in memory, dropped or not.
    var heldDataBytes: Int {
        (dropped + chunks).reduce(0) { sum, chunk in
            chunk.entries.reduce(sum) { $0 + $1.data.count }
        }
    }
}
