/// States that wait for an etcd's confirmation before another etcd gets them. A difference of this
/// member would otherwise spread to it. Times are monotonic nanoseconds.
struct HeldDatabases {
    private static let patience: Int64 = 15_000_000_000

    private var held: [(index: UInt64, until: Int64, release: (_ isConfirmed: Bool) -> Void)] = []

    /// Raft wants one snapshot for a member at a time, which limits these.
    mutating func hold(at index: UInt64, now: Int64, release: @escaping (Bool) -> Void) {
        held.append((index, now + Self.patience, release))
    }

    /// Returns the releases that are due.
    mutating func takeDue(confirmedIndex: UInt64, now: Int64) -> [() -> Void] {
        let place = held.partition { $0.index <= confirmedIndex || $0.until <= now }
        defer { held.removeSubrange(place...) }
        return held[place...].map { due in { due.release(due.index <= confirmedIndex) } }
    }
}
