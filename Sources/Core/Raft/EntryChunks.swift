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

    private var chunks = Deque<[Entry]>()
    /// Dropped entries at the front of the first chunk.
    private var skipped = 0
    private(set) var count = 0
    /// Dropped chunks that are not freed yet.
    private var dropped: [[Entry]] = []

    init(_ entries: [Entry] = []) { append(entries) }

    /// The entry at `position`, counted from the first one that is not dropped.
    subscript(position: Int) -> Entry {
        precondition(position >= 0 && position < count, "no such entry")
        let (chunk, slot) = (position + skipped).quotientAndRemainder(
            dividingBy: Self.chunkEntries)
        return chunks[chunk][slot]
    }

    mutating func append(_ entries: [Entry]) {
        var next = 0
        while next < entries.count {
            if chunks.last.map({ $0.count == Self.chunkEntries }) ?? true {
                var chunk: [Entry] = []
                chunk.reserveCapacity(Self.chunkEntries)
                chunks.append(chunk)
            }
            let lastChunk = chunks.count - 1
            let end = min(entries.count, next + Self.chunkEntries - chunks[lastChunk].count)
            chunks[lastChunk] += entries[next..<end]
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
            out += chunks[chunk][first..<last]
            slot += last - first
        }
        return out
    }

    /// Drops everything from `position` on.
    mutating func removeAll(from position: Int) {
        precondition(position >= 0 && position <= count, "no such entry")
        if position == 0 { return removeAll() }
        let slots = position + skipped
        while chunks.count * Self.chunkEntries >= slots + Self.chunkEntries { chunks.removeLast() }
        let rest = slots % Self.chunkEntries
        if rest > 0 { chunks[chunks.count - 1].removeSubrange(rest...) }
        count = position
    }

    /// Drops the first `dropCount` entries. `release` frees them.
    mutating func removeFirst(_ dropCount: Int) {
        precondition(dropCount >= 0 && dropCount <= count, "no such entries")
        guard dropCount < count else { return removeAll() }
        skipped += dropCount
        count -= dropCount
        while skipped >= Self.chunkEntries {
            dropped.append(chunks.removeFirst())
            skipped -= Self.chunkEntries
        }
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
}
