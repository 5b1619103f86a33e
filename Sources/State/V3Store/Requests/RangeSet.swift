internal import V3Model

/// A union of key ranges. A transaction can have tens of thousands of nested operations, so
/// comparing each put with each deletion would take too long.
struct RangeSet {
    /// Intervals do not overlap, and are ordered by their ends.
    private struct Interval: TreeElement {
        var end: [UInt8]
        var start: [UInt8]

        func withKey<R>(_ body: (UnsafeRawBufferPointer) -> R) -> R { end.withKey(body) }
    }

    private var intervals: Tree<Interval>?
    /// All keys from this one on are in the set.
    private var openStart: [UInt8]?

    mutating func insert(_ range: KeyRange) {
        guard !range.isEmpty else { return }
        guard let end = Bounds(range).upper else {
            if !isInOpenEnd(range.key) { openStart = range.key }
            return
        }
        var new = Interval(end: end, start: range.key)
        while let old = firstInterval(endingAfter: new.start),
            ByteOrder.compare(old.start, new.end) < 0
        {
            old.withKey { _ = intervals?.remove($0) }
            if ByteOrder.compare(old.start, new.start) < 0 { new.start = old.start }
            if ByteOrder.compare(old.end, new.end) > 0 { new.end = old.end }
        }
        if intervals == nil { intervals = Tree() }
        intervals?.insert(new)
    }

    func contains(_ key: [UInt8]) -> Bool {
        if isInOpenEnd(key) { return true }
        return firstInterval(endingAfter: key).map { ByteOrder.compare($0.start, key) <= 0 }
            ?? false
    }

    private func isInOpenEnd(_ key: [UInt8]) -> Bool {
        openStart.map { ByteOrder.compare($0, key) <= 0 } ?? false
    }

    private func firstInterval(endingAfter key: [UInt8]) -> Interval? {
        guard let intervals else { return nil }
        var cursor = TreeCursor(intervals, within: Bounds(lower: key + [0]))
        return cursor.next()
    }
}
