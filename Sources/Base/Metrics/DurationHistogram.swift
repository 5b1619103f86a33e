/// Counts durations in buckets whose upper bounds double from the first.
///
///     bound  first | 2 first | 4 first | … | first << (n-1) | +Inf
///     count    c0  |   c1    |   c2    | … |     c(n-1)     |  cn
///
/// Not thread-safe: each component has its own. `record` costs a division and an addition.
public struct DurationHistogram: Equatable, Sendable {
    public let firstNanoseconds: UInt64
    /// One more than there are bounds. Not cumulative.
    public private(set) var counts: [UInt64]
    public private(set) var sumNanoseconds: UInt64 = 0

    public init(firstNanoseconds: UInt64, boundsCount: Int) {
        precondition(firstNanoseconds > 0 && (1..<40).contains(boundsCount))
        self.firstNanoseconds = firstNanoseconds
        counts = [UInt64](repeating: 0, count: boundsCount + 1)
    }

    public mutating func record(nanoseconds: Int64) { record(nanoseconds: nanoseconds, count: 1) }

    /// Records the same duration `count` times.
    public mutating func record(nanoseconds: Int64, count: UInt64) {
        // Zero and negative durations count in the first bucket.
        let value = UInt64(max(nanoseconds, 1))
        let quotient = (value - 1) / firstNanoseconds
        let bucket = min(UInt64.bitWidth - quotient.leadingZeroBitCount, counts.count - 1)
        counts[bucket] += count
        sumNanoseconds &+= value &* count
    }

    /// Adds the figures of `other`, which must have the same bounds.
    public mutating func add(_ other: DurationHistogram) {
        precondition(
            other.firstNanoseconds == firstNanoseconds && other.counts.count == counts.count)
        for bucket in counts.indices { counts[bucket] += other.counts[bucket] }
        sumNanoseconds &+= other.sumNanoseconds
    }

    public var count: UInt64 { counts.reduce(0, +) }

    /// Returns what was recorded since `earlier`, an older copy of this histogram.
    public func since(_ earlier: DurationHistogram) -> DurationHistogram {
        precondition(
            earlier.firstNanoseconds == firstNanoseconds && earlier.counts.count == counts.count)
        var difference = self
        for bucket in counts.indices { difference.counts[bucket] -= earlier.counts[bucket] }
        difference.sumNanoseconds &-= earlier.sumNanoseconds
        return difference
    }

    /// Returns the lower bound of the bucket that holds the quantile, or nil if nothing was
    /// recorded.
    ///
    /// - Parameter quantile: 0.99 is the 99th percentile.
    public func lowerBoundSeconds(ofQuantile quantile: Double) -> Double? {
        precondition((0...1).contains(quantile))
        guard count > 0 else { return nil }
        var remaining = Double(count) * quantile
        for (bucket, number) in counts.enumerated() {
            remaining -= Double(number)
            if remaining <= 0 { return bucket == 0 ? 0 : boundSeconds(bucket - 1) }
        }
        return boundSeconds(counts.count - 2)
    }

    public func boundSeconds(_ bucket: Int) -> Double {
        Double(firstNanoseconds << UInt64(bucket)) / 1e9
    }
}
