/// Estimates how far the wall clock is ahead, so that retention removes nothing early. Times are in
/// nanoseconds.
package struct ClockDoubt {
    /// A member that is alone has no other clock to compare with, so it doubts a jump for so long.
    private static let day: Int64 = 86_400_000_000_000
    private static let driftMax: Int64 = 1_000_000_000

    /// The wall clock less the monotonic one, and when that was last seen.
    private var trusted: (offset: Int64, at: Int64)?
    private var lastLead: Int64?

    package init() {}

    /// Returns `.max` until the cluster's time was known once.
    ///
    /// - Parameter overCluster: the lead over the cluster's time; nil while that is unknown.
    package mutating func lead(wall: Int64, monotonic: Int64, overCluster: Int64?) -> Int64 {
        let offset = wall &- monotonic
        var jump = trusted.map { offset &- $0.offset } ?? 0
        if jump <= Self.driftMax || monotonic - (trusted?.at ?? 0) >= Self.day {
            (trusted, jump) = ((offset, monotonic), 0)
        }
        lastLead = overCluster ?? lastLead
        return max(jump, lastLead ?? .max)
    }

    /// Returns the longest gap between these times that took over a day, and ended in the last
    /// one. A jump looks like that if the member has restarted since.
    static func leap(in times: [Int64], now: Int64) -> Int64 {
        var (latest, longest) = (Int64?.none, Int64(0))
        // A file can lack its time, or have that of a leader whose clock is ahead.
        for time in times where time > 0 && time &- now < day {
            if let latest, time - latest > day, now &- time < day {
                longest = max(longest, time - latest)
            }
            latest = max(latest ?? time, time)
        }
        return longest
    }
}
