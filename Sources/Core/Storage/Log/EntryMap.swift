/// Records where the entries of a log lie in its segments. It does no I/O.
///
/// A segment keeps the entries that a later record has replaced. The map follows the records in
/// their order, as a start does, so it leads only to those that are still in the log:
///
///     records   4/1 5/1 6/1 7/1 6/2 7/2 8/2          index/term
///     runs      └ 4–5 ┘         └─ 6–8 ───┘
///
/// It covers the longest end of the log that has no gap.
struct EntryMap: Sendable {
    struct Position: Equatable, Sendable {
        var segment: WALSegmentName
        /// The offset of the batch's marker, where a verified read can begin.
        var batchOffset: Int
        var offset: Int
    }

    /// Entries of one term that follow each other in one segment. The next run ends it.
    struct Run: Sendable {
        var firstIndex: UInt64
        var term: UInt64
        var position: Position
    }

    /// A read skips about this much to reach an entry.
    private static let runBytes = 256 << 10

    private var runs: [Run] = []
    /// The snapshot that the first run follows, or nil.
    private var base: WALSnapshotRecord?
    private var lastIndex: UInt64 = 0

    /// The lowest index whose term is known, or nil if the map is empty.
    var firstIndex: UInt64? { base?.index ?? runs.first?.firstIndex }

    /// Returns nil if the map does not cover `index`.
    func term(at index: UInt64) -> UInt64? {
        if let base, base.index == index { return base.term }
        return run(at: index)?.run.term
    }

    /// Returns the run with the entry at `index`, and the run's last index.
    func run(at index: UInt64) -> (run: Run, lastIndex: UInt64)? {
        let count = runCount(upTo: index)
        guard count > 0, index <= lastIndex else { return nil }
        return (runs[count - 1], count < runs.count ? runs[count].firstIndex - 1 : lastIndex)
    }

    /// Returns the number of runs that begin at or before `index`.
    private func runCount(upTo index: UInt64) -> Int {
        var (low, high) = (0, runs.count)
        while low < high {
            let middle = (low + high) / 2
            if runs[middle].firstIndex <= index { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// Adds the next entry of the log, which replaces all entries from its index on.
    mutating func add(entryAt index: UInt64, term: UInt64, _ position: Position) {
        let follows = index == lastIndex &+ 1
        if follows, let last = runs.last, last.term == term, continues(last, at: position) {
            lastIndex = index
            return
        }
        if !follows { removeEntries(from: index) }
        runs.append(Run(firstIndex: index, term: term, position: position))
        lastIndex = index
    }

    private func continues(_ run: Run, at position: Position) -> Bool {
        run.position.segment == position.segment
            && position.batchOffset - run.position.batchOffset < Self.runBytes
    }

    private mutating func removeEntries(from index: UInt64) {
        guard let firstIndex, index > firstIndex, index <= lastIndex else { return removeAll() }
        runs.removeSubrange(runCount(upTo: index - 1)...)
    }

    /// Adds the next snapshot record. One that the entries do not lead to came from a leader, and
    /// makes them void.
    mutating func add(_ snapshot: WALSnapshotRecord) {
        if let firstIndex, snapshot.index < firstIndex { return }
        guard term(at: snapshot.index) != snapshot.term else { return }
        (runs, base, lastIndex) = ([], snapshot, snapshot.index)
    }

    mutating func removeAll() { self = EntryMap() }

    /// Bounds the map of a follower that never catches up. Some runs stay for appends that get
    /// lost.
    mutating func forget(before index: UInt64) {
        let (count, kept) = (runCount(upTo: index), 256)
        guard count > 2 * kept else { return }
        runs.removeFirst(count - kept)
        base = nil
    }
}
