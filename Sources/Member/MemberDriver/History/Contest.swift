import MemberEngine
import Platform
import RaftModel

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
    private let electionTicks: Int
    private let heartbeatInterval: Int64
    /// A leader without a quorum steps down within two election timeouts.
    private let stepDownTime: Int64
    private var ticksLeft = 0
    /// This member may have led the older cluster, which then elects another within these ticks.
    private var electionTicksLeft = 0
    private var firstCaller: MemberID?
    private var provenAt: Int64?
    private var heartbeats: (leader: MemberID, first: Int64, last: Int64)?

    init(_ configuration: EngineConfiguration) {
        holdTicks = max(5, Int(Duration.milliseconds(500) / configuration.heartbeatInterval))
        electionTicks = configuration.electionTicks
        heartbeatInterval = configuration.heartbeatInterval.inNanoseconds
        stepDownTime = 2 * configuration.electionTimeout.inNanoseconds
    }

    var refusesWrites: Bool { provenAt != nil }
    var holdsWrites: Bool { ticksLeft > 0 && !refusesWrites }

    mutating func begin(isBrief: Bool) {
        ticksLeft = isBrief ? 2 : holdTicks
        electionTicksLeft = 3 * electionTicks
    }

    mutating func awaitCall() { ticksLeft = max(ticksLeft, holdTicks) }

    /// One member alone cannot elect a leader, so it delays nothing.
    mutating func heardMember(_ caller: MemberID) {
        firstCaller = firstCaller ?? caller
        if firstCaller != caller { ticksLeft = max(ticksLeft, electionTicksLeft) }
    }

    mutating func heardQuorum(now: Int64) { provenAt = now }

    /// Only the heartbeats of one leader add up, so stray messages do not stop a running cluster.
    mutating func heardLeader(_ leader: MemberID, now: Int64) {
        if electionTicksLeft > 0 { awaitCall() }
        if let known = heartbeats, known.leader == leader {
            heartbeats?.last = now
            if now - known.first > stepDownTime { heardQuorum(now: now) } else { awaitCall() }
        } else if heartbeats.map({ now - $0.last > 2 * heartbeatInterval }) ?? true {
            heartbeats = (leader, now, now)
        }
    }

    mutating func tick(now: Int64) {
        if ticksLeft > 0 { ticksLeft -= 1 }
        if electionTicksLeft > 0 { electionTicksLeft -= 1 }
        if let at = provenAt, now - at > Self.callLife { provenAt = nil }
        if let at = heartbeats?.last, now - at > Self.callLife { heartbeats = nil }
    }
}
