internal import Platform

/// Judges the pings of a client as etcd does. Times are monotonic nanoseconds.
///
/// A ping that comes too soon after the last is a strike, and a response clears the strikes.
struct PingPolicy {
    private let intervalMin: Int64
    /// The interval for a connection without calls.
    private let idleIntervalMin: Int64
    private let strikesMax: Int
    private var lastPingAt: Int64?
    private var strikes = 0

    /// etcd has no rule on a TLS port that also serves HTTP, and clients rely on that. There, and
    /// with an interval of zero, only a flood is refused.
    init(intervalMin: Duration, isSecure: Bool) {
        if isSecure || intervalMin <= .zero {
            (self.intervalMin, idleIntervalMin, strikesMax) = (10_000_000, 10_000_000, 1000)
        } else {
            self.intervalMin = intervalMin.inNanoseconds
            (idleIntervalMin, strikesMax) = (2 * 3_600_000_000_000, 2)
        }
    }

    mutating func responseWasSent() { (lastPingAt, strikes) = (nil, 0) }

    mutating func allowsPing(hasCalls: Bool, now: Int64) -> Bool {
        if let lastPingAt, now - lastPingAt < (hasCalls ? intervalMin : idleIntervalMin) {
            strikes += 1
        }
        lastPingAt = now
        return strikes <= strikesMax
    }
}
