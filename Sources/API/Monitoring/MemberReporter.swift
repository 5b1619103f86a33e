package import MemberEngine
package import Metrics
package import NIOCore
package import RaftModel

/// Figures of disk, snapshots and peers for the reports. Called on the engine's event loop.
package protocol MemberReporter: AnyObject {
    /// Returns the latencies of all other members, in ascending order of ids.
    func peerLatencies() -> [PeerLatency]
    /// Returns the problems of disk, snapshots and peers. Called about once a second.
    func problems() -> [Problem]
    /// Adds its metrics.
    func write(into page: inout MetricsPage)
    /// The average sync of the log in the last minute; nil if there was none.
    var syncMilliseconds: Double? { get }
    /// Returns the last status that `member` sent; nil for an etcd, and before the first one.
    func report(of member: MemberID) -> PeerReport?
    /// Returns the `TrafficReport` of all members as JSON; nil if calls are not counted.
    func traffic() -> EventLoopFuture<[UInt8]>?
    /// The last comparison of this member's keys with the others', in a log shared with etcd 3.
    var keyCheck: KeyCheck { get }
}

extension MemberReporter {
    package var syncMilliseconds: Double? { nil }
    package func report(of member: MemberID) -> PeerReport? { nil }
    package func traffic() -> EventLoopFuture<[UInt8]>? { nil }
    package var keyCheck: KeyCheck { KeyCheck() }
}

/// The `/v2/status` of another member.
package struct PeerReport: Sendable {
    /// A valid document.
    package var json: [UInt8]
    package var age: Duration

    package init(json: [UInt8], age: Duration) { (self.json, self.age) = (json, age) }
}

/// Round trips to one member, in milliseconds, for `/v2/stats/leader`.
package struct PeerLatency: Equatable, Sendable {
    package var member: MemberID
    package var current = 0.0
    package var sum = 0.0
    package var sumOfSquares = 0.0
    package var minimum = Double.infinity
    package var maximum = 0.0
    package var successCount: UInt64 = 0
    package var failCount: UInt64 = 0

    package init(member: MemberID) { self.member = member }

    /// In etcd's format. Before the first round trip, the minimum is etcd's largest number.
    var json: String {
        let count = Double(successCount)
        let average = count == 0 ? 0 : sum / count
        let variance = count == 0 ? 0 : max(0, sumOfSquares / count - average * average)
        let least = minimum == .infinity ? "9223372036854776000" : Self.text(minimum)
        return """
            {"latency":{"current":\(Self.text(current)),"average":\(Self.text(average)),\
            "standardDeviation":\(Self.text(variance.squareRoot())),"minimum":\(least),\
            "maximum":\(Self.text(maximum))},\
            "counts":{"fail":\(failCount),"success":\(successCount)}}
            """
    }

    /// Returns the shortest decimal, without a fraction for whole numbers.
    private static func text(_ number: Double) -> String {
        Int64(exactly: number).map { "\($0)" } ?? "\(number)"
    }
}
