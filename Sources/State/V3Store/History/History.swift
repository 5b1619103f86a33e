internal import V3Model

/// The changes from the compacted revision C on, in order of revision.
///
///             freed           swept         start           afterCompacted           end
///     … gone    │ to be freed   │ to be swept │ revision C    │ later revisions        │
///
/// Reads see the changes from `start` on. `swept` moves up to `afterCompacted`, and `freed` follows
/// it up to `start`.
struct History {
    private static let visitsMax = 4096

    private(set) var log = ChunkedLog()
    private(set) var compactRevision: Int64 = -1
    private(set) var start = 0
    private var afterCompacted = 0
    private var swept = 0
    private var freed = 0
    /// The sum of all records that compactions have dropped.
    private(set) var dropped = ContentSum()
    private var lastMain: Int64 = 0
    private var lastMainStart = 0

    var end: Int { log.end }
    var needsTidying: Bool { freed < start || swept < afterCompacted }

    /// Returns the position of the first change above `revision` that reads can see.
    func position(after revision: Int64) -> Int {
        if revision >= lastMain { return end }
        var (low, high) = (start, lastMainStart)
        // Watchers ask for recent revisions, so the search widens from the end.
        var step = 1
        while high - step > low {
            guard log.main(at: high - step) > revision else {
                low = high - step + 1
                break
            }
            high -= step
            step *= 2
        }
        while low < high {
            let middle = (low + high) / 2
            if log.main(at: middle) > revision { high = middle } else { low = middle + 1 }
        }
        return low
    }

    /// Appends the change that made `slot` of `old`. See `ChunkedLog.append` for `isSummed`.
    mutating func append(_ slot: Slot, replacing old: Slot?, main: Int64, isSummed: Bool) {
        assert(main >= lastMain && main > compactRevision, "changes come in order of revision")
        assert(slot.position == end && old?.position ?? -1 < end, "a slot names its own change")
        if main != lastMain { (lastMain, lastMainStart) = (main, end) }
        var change = Change(kv: slot.kv, main: main, sub: slot.sub, isDeletion: !slot.isLive)
        if let old {
            if old.isLive { (change.replaced, change.replacedSub) = (old.kv, old.sub) }
            change.previous = old.position
            change.repeatsKey = old.position >= lastMainStart
            change.skip = old.position
            for _ in 0..<slot.changeNumber.trailingZeroBitCount {
                change.skip = change.skip >= start ? log.skip(at: change.skip) : -1
            }
        }
        log.append(change, isSummed: isSummed)
    }

    mutating func add(_ sums: ChangeSums) { log.add(sums) }

    /// Returns a key's first change from `horizon` on, given one at `position` that is not before.
    func firstChange(from horizon: Int, ofKeyChangedAt position: Int) -> Change {
        assert(start <= horizon && horizon <= position, "reads see no compacted change")
        var change = log[position]
        while change.previous >= horizon {
            change = log[change.skip >= horizon ? change.skip : change.previous]
        }
        return change
    }

    /// Visits the revisions of a key's changes from `horizon` on, given its last one. Returns the
    /// number of visits, which has a limit.
    func visitChanges(from horizon: Int, to last: Int, _ visit: (ClosedRange<Int64>) -> Void) -> Int
    {
        var (position, count) = (last, 0)
        while position >= horizon, count < Self.visitsMax {
            let change = log[position]
            visit(change.main...change.main)
            (position, count) = (change.previous, count + 1)
        }
        if position >= horizon { visit(log.main(at: horizon)...log.main(at: position)) }
        return count
    }

    /// Costs O(log n).
    mutating func compact(at revision: Int64) {
        assert(revision > compactRevision, "a compaction never goes back")
        defer { assert(freed <= start && swept <= afterCompacted, "tidying follows compaction") }
        (start, afterCompacted) = (position(after: revision - 1), position(after: revision))
        compactRevision = revision
        dropped = garbage(before: afterCompacted, \.replaced)
        dropped += garbage(before: start, \.events)
    }

    /// Subtracts from the chunk's end, because the changes before `position` may be tidied.
    private func garbage(before position: Int, _ part: (Garbage) -> ContentSum) -> ContentSum {
        let chunk = log.chunk(at: position)
        var later = Garbage()
        for change in chunk.changes[(position % ChunkedLog.chunkSize)...] { later.add(change) }
        var sum = part(chunk.garbage)
        sum -= part(later)
        return sum
    }

    /// Tidies a part of one chunk, and returns the work: at least the number of its changes.
    /// It passes each deletion that the compaction has reached to `forget`, with its position.
    mutating func tidy(forget: (KeyValue, Int) -> Void) -> Int {
        if freed < min(swept, start) {
            let positions = freed..<min(swept, start, ChunkedLog.chunkEnd(after: freed))
            log.free(positions)
            freed = positions.upperBound
            return positions.count
        }
        let positions = swept..<min(afterCompacted, ChunkedLog.chunkEnd(after: swept))
        guard !positions.isEmpty else { return 0 }
        // A deletion can get a copy of its key.
        var keyBytes = 0
        for position in positions {
            let change = log[position]
            guard change.isDeletion else { continue }
            forget(change.kv, position)
            keyBytes += change.kv.keyBounds.count
        }
        if positions.upperBound > start { log.modify(positions) { $0.dropReplaced() } }
        swept = positions.upperBound
        return positions.count + keyBytes / Step.workBytes
    }
}
