package import Metrics
internal import NIOCore

/// The results of the probes of one peer.
package struct PeerHealth: Equatable, Sendable {
    package private(set) var probeCount: UInt64 = 0
    package private(set) var lossCount: UInt64 = 0
    /// Round trip of the last answered probe.
    package private(set) var lastRoundTrip: Duration?
    /// A moving average: each new round trip counts for an eighth.
    package private(set) var smoothedRoundTrip: Duration?
    /// The peer's wall clock minus this member's, accurate to half a round trip.
    package private(set) var clockDifference: Duration?
    /// Has etcd's buckets.
    package private(set) var roundTrips = DurationHistogram(
        firstNanoseconds: 100_000, boundsCount: 16)
    /// The sum of all round trips. This and the next three are in milliseconds.
    package private(set) var sum = 0.0
    package private(set) var sumOfSquares = 0.0
    package private(set) var shortest = Double.infinity
    package private(set) var longest = 0.0
    /// Whether the last probe was answered; true before the first.
    package private(set) var isHealthy = true

    package init() {}

    mutating func answered(roundTrip: Duration, clockDifference: Duration) {
        probeCount += 1
        isHealthy = true
        lastRoundTrip = roundTrip
        let smoothed = smoothedRoundTrip ?? roundTrip
        smoothedRoundTrip = smoothed + (roundTrip - smoothed) / 8
        self.clockDifference = clockDifference
        roundTrips.record(nanoseconds: Int64(roundTrip / .nanoseconds(1)))
        let milliseconds = roundTrip / .milliseconds(1)
        sum += milliseconds
        sumOfSquares += milliseconds * milliseconds
        shortest = min(shortest, milliseconds)
        longest = max(longest, milliseconds)
    }

    mutating func lost() {
        probeCount += 1
        lossCount += 1
        isHealthy = false
    }
}

/// The status that a member reports about itself.
package struct PeerStatus: Equatable, Sendable {
    /// A valid document.
    package let json: [UInt8]
    /// In monotonic nanoseconds.
    private let receivedAt = NIODeadline.now().uptimeNanoseconds

    package var age: Duration {
        .nanoseconds(Int64(clamping: NIODeadline.now().uptimeNanoseconds &- receivedAt))
    }
}

/// One peer's figures, for metrics and status pages. Counts start when the peer is added.
package struct PeerStatistics: Equatable, Sendable {
    package internal(set) var isActive = false
    package internal(set) var wasActive = false
    /// When `isActive` last changed, in monotonic nanoseconds.
    package internal(set) var changedAt = NIODeadline.now().uptimeNanoseconds
    /// Empty for an etcd, and until the member is known.
    package internal(set) var features: PeerFeatures = []
    package internal(set) var sentMessageCount: UInt64 = 0
    /// Frames on streams and bodies of POSTs.
    package internal(set) var sentBytes: UInt64 = 0
    /// Messages that found a full queue.
    package internal(set) var droppedMessageCount: UInt64 = 0
    package internal(set) var failedPostCount: UInt64 = 0
    package internal(set) var receivedMessageCount: UInt64 = 0
    package internal(set) var receivedBytes: UInt64 = 0
    package internal(set) var health = PeerHealth()
    /// The status that the peer sent with its last answer; nil for an etcd.
    package internal(set) var status: PeerStatus?

    package init() {}

    /// Whether the peer has been unreachable for `time`. At least 5 s if it never was active, as
    /// members start at different times.
    package func isMissing(for time: Duration) -> Bool {
        let silence = NIODeadline.now().uptimeNanoseconds &- changedAt
        let limit = wasActive ? time : max(time, .seconds(5))
        return !isActive && .nanoseconds(Int64(clamping: silence)) >= limit
    }
}
