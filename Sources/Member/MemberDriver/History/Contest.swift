import MemberEngine
import Platform

/// Decides whether writes pass, wait or fail because of an older cluster at this member's address.
///
///     pass ── a start, or a call that proves nothing ──▶ wait ── a proven quorum ──▶ fail
///       ▲                                                  │                          │
///       └──────────────────────── no more calls ───────────┴──────────────────────────┘
///
/// Times are monotonic nanoseconds.
struct Contest {
    /// A call counts for so long.
    private static let callLife: Int64 = 5_000_000_000

    /// A leader calls once a heartbeat, and a TLS connection adds three round trips. The wait is
    /// counted in ticks, because a member that stalls accepts no calls.
    private let holdTicks: Int
    /// A leader without a quorum steps down within two election timeouts.
    private let stepDownTime: Int64
    private var ticksLeft = 0
    private var provenAt: Int64?
    private var heartbeats: (first: Int64, last: Int64)?

    init(_ configuration: EngineConfiguration) {
        holdTicks = max(5, Int(Duration.milliseconds(500) / configuration.heartbeatInterval))
        stepDownTime = 2 * configuration.electionTimeout.inNanoseconds
    }

    var refusesWrites: Bool { provenAt != nil }
    var holdsWrites: Bool { ticksLeft > 0 && !refusesWrites }

    mutating func awaitCall() { ticksLeft = holdTicks }

    mutating func heardQuorum(now: Int64) { provenAt = now }

    mutating func heardLeader(now: Int64) {
        let first = heartbeats?.first ?? now
        heartbeats = (first, now)
        if now - first > stepDownTime { heardQuorum(now: now) } else { awaitCall() }
    }

    mutating func tick(now: Int64) {
        if ticksLeft > 0 { ticksLeft -= 1 }
        if let at = provenAt, now - at > Self.callLife { provenAt = nil }
        if let at = heartbeats?.last, now - at > Self.callLife { heartbeats = nil }
    }
}
