internal import Cluster
internal import MemberEngine
internal import Platform
internal import RaftModel
internal import StateMachine

/// An immutable version of the member's state without its keys, which client threads read.
struct PublishedState: Sendable {
    var v3: V3Outline
    var authRevision: UInt64
    var history: HistoryBounds
    var historyNumber: UInt64
    var appliedAt: AppliedAt
    var isReadable: Bool
    var lacksKeys: Bool
    var standing: Standing
    /// The cluster's time minus the time since this machine's start, in nanoseconds.
    var clockOffset: Int64
    var wallOffset: Int64
    var leader: MemberID
    var leaderChanges: UInt64
    var membership: Membership
    var clusterVersion: SemanticVersion?

    init(_ engine: Engine) {
        let now = MachineClock.sinceBootNanoseconds
        engine.advance(monotonic: now, wall: WallClock.unixNanoseconds)
        (v3, authRevision) = (engine.state.v3.outline, engine.authRevision)
        history = engine.state.historyBounds
        historyNumber = engine.state.historyNumber
        appliedAt = engine.appliedAt
        (isReadable, standing) = (engine.isReadable, engine.standing)
        lacksKeys = engine.state.lacksKeys
        clockOffset = engine.clusterTime &- now
        wallOffset = engine.wallOffset
        leader = engine.leader
        leaderChanges = engine.counters.leaderChanges
        membership = engine.membership
        clusterVersion = engine.clusterVersion
    }
}
