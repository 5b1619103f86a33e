/// Expirations are unix nanoseconds in an `Int64`. 0 means that a node is permanent.
package enum TimeToLive {
    static let nanosecondsPerSecond: Int64 = 1_000_000_000

    /// Set and create treat an expiration before 2000-01-01T00:00:00Z as permanent. Such an
    /// expiration is the result of an overflow.
    package static let expirationMin: Int64 = 946_684_800 * nanosecondsPerSecond

    /// Returns an expiration on a clock that is ahead by `offset`. An overflow leaves it as is.
    package static func shifted(_ expiration: Int64, by offset: Int64) -> Int64 {
        let (sum, overflows) = expiration.addingReportingOverflow(offset)
        return overflows || expiration == 0 ? expiration : sum
    }

    /// Returns the `ttl` field of a node: the seconds until its expiration, rounded up. It is 0 in
    /// the second after the expiration, and negative later. Answers leave out a 0.
    package static func seconds(until expiration: Int64, now: Int64) -> Int64 {
        let (difference, overflows) = expiration.subtractingReportingOverflow(now)
        let left = overflows ? (expiration < 0 ? Int64.min : .max) : difference
        let seconds = left / nanosecondsPerSecond
        return left % nanosecondsPerSecond > 0 ? seconds + 1 : seconds
    }
}
