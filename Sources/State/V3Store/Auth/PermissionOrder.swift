internal import V3Model

/// The order that etcd gives a role's permissions after it has appended one.
///
/// etcd sorts them by key with pattern-defeating quicksort (Peters, 2021), which is not stable. The
/// order of equal keys decides whether a later grant replaces a permission or adds one. Outside
/// `unstableCounts` that sort moves only the new one, to the end of its equals.
struct PermissionOrder {
    static let unstableCounts = 13..<50

    private var list: [Permission]

    static func sorted(_ permissions: [Permission]) -> [Permission] {
        assert(unstableCounts.contains(permissions.count), "longer lists take other pivots")
        var order = PermissionOrder(list: permissions)
        order.sort(permissions.indices)
        return order.list
    }

    private func precedes(_ a: Int, _ b: Int) -> Bool {
        list[a].key.lexicographicallyPrecedes(list[b].key)
    }

    /// What the last partition has shown about a part.
    private struct Pattern {
        var isLopsided = false
        var hasMoved = false
    }

    private mutating func sort(_ part: Range<Int>, after pattern: Pattern = Pattern()) {
        guard Self.unstableCounts.contains(part.count) else {
            return list[part].sort { $0.key.lexicographicallyPrecedes($1.key) }
        }
        if pattern.isLopsided {
            scatter(part)
        } else if !pattern.hasMoved, !part.dropFirst().contains(where: { precedes($0, $0 - 1) }) {
            return
        }
        let first = part.lowerBound
        let quartiles = (1...3).map { first + part.count / 4 * $0 }.sorted(by: precedes)
        list.swapAt(first, quartiles[1])
        let pivot = list[first].key
        guard first == 0 || precedes(first - 1, first) else {
            let equal = divide(part.dropFirst()) { !pivot.lexicographicallyPrecedes($0) }
            return sort(equal.end..<part.upperBound, after: pattern)
        }
        let lower = divide(part.dropFirst()) { $0.lexicographicallyPrecedes(pivot) }
        list.swapAt(first, lower.end - 1)
        let (left, right) = (first..<lower.end - 1, lower.end..<part.upperBound)
        // The pivot counts for the right side.
        let isLopsided = min(left.count, right.count + 1) < part.count / 8
        let (short, long) = left.count <= right.count ? (left, right) : (right, left)
        sort(short)
        sort(long, after: Pattern(isLopsided: isLopsided, hasMoved: lower.hasMoved))
    }

    /// Exchanges misplaced permissions in pairs, from both ends inwards.
    private mutating func divide(_ part: Range<Int>, isLow: ([UInt8]) -> Bool)
        -> (end: Int, hasMoved: Bool)
    {
        let end = part.lowerBound + part.count { isLow(list[$0].key) }
        let misplaced = part.filter { isLow(list[$0].key) != ($0 < end) }
        for (a, b) in zip(misplaced, misplaced.reversed()) where a < b { list.swapAt(a, b) }
        return (end, !misplaced.isEmpty)
    }

    /// Exchanges the middle three with places that a xorshift draws from the part's length.
    private mutating func scatter(_ part: Range<Int>) {
        var random = UInt64(part.count)
        let (mask, middle) = (UInt64.max >> random.leadingZeroBitCount, part.count / 4 * 2)
        for place in middle - 1...middle + 1 {
            random ^= random << 13
            random ^= random >> 7
            random ^= random << 17
            list.swapAt(part.lowerBound + place, part.lowerBound + Int(random & mask) % part.count)
        }
    }
}
