/// The number of live keys in a subtree, and the part of the history for which that number holds.
///
/// A read at an old revision has a *horizon*: the position in the history of the first change that
/// it must not see. It enters only the subtrees in which a key was created or deleted since then.
struct Census: Equatable {
    var count = 0
    /// The position of the last creation or deletion, or -1.
    var lastCountChange = -1
    /// No key existed before the change at this position.
    var firstCreation = Int.max

    /// The census of an element without a history.
    static let one = Census(count: 1, lastCountChange: -1, firstCreation: -1)

    /// Returns nil if only the parts of the subtree can tell.
    @inline(__always)
    func count(before horizon: Int) -> Int? {
        if lastCountChange < horizon { return count }
        return firstCreation >= horizon ? 0 : nil
    }

    @inline(__always)
    mutating func add(_ other: Census) {
        count += other.count
        lastCountChange = max(lastCountChange, other.lastCountChange)
        firstCreation = min(firstCreation, other.firstCreation)
    }
}

/// An element of a `Tree`. Its first stored property should be its only reference, because the
/// tree prefetches that one.
protocol TreeElement: ContiguousKey, Sendable {
    var census: Census { get }
}

extension TreeElement {
    var census: Census { .one }
}
