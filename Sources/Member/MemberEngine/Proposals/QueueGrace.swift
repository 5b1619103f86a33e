/// Puts off time-outs while a queue that waits for room is moving.
///
/// A member has accepted the writes in its queue, so they should not fail only because large ones
/// are ahead of them. Times are monotonic nanoseconds.
struct QueueGrace {
    /// A request waits for at most this many further time-outs.
    private static let timeoutsMax: Int64 = 3

    /// Whether queued commands wait for room.
    var isHeldBack = false
    private let timeout: Int64
    private var hasMoved = false
    private var endsAt = Int64.min

    init(_ timeouts: Timeouts) { timeout = timeouts.request }

    mutating func commandApplied() { hasMoved = hasMoved || isHeldBack }

    /// Returns the latest deadline that counts as missed.
    mutating func expiryTime(now: Int64) -> Int64 {
        if hasMoved { (hasMoved, endsAt) = (false, now + timeout) }
        return now < endsAt ? now - Self.timeoutsMax * timeout : now
    }
}
