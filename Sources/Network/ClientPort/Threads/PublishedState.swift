internal import Cluster
internal import MemberEngine
internal import Platform
internal import RaftModel
internal import StateMachine
internal import Synchronization

/// An immutable version of the member's state, which client threads read.
struct PublishedState: Sendable {
    var view: ReadView
    var history: HistoryBounds
    var historyNumber: UInt64
    var appliedAt: AppliedAt
    var isReadable: Bool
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
        view = engine.state.readView
        history = engine.state.historyBounds
        historyNumber = engine.state.historyNumber
        appliedAt = engine.appliedAt
        (isReadable, standing) = (engine.isReadable, engine.standing)
        clockOffset = engine.clusterTime &- now
        wallOffset = engine.wallOffset
        leader = engine.leader
        leaderChanges = engine.counters.leaderChanges
        membership = engine.membership
        clusterVersion = engine.clusterVersion
    }
}

/// The newest version. The engine's thread replaces it once a turn, before any answer of that turn
/// leaves. Readers check its number before each request, and take the lock only if it has
/// changed.
final class StatePublication: Sendable {
    private let number = Atomic<UInt64>(0)
    private let newest: Mutex<PublishedState>

    init(_ state: PublishedState) { newest = Mutex(state) }

    func publish(_ state: PublishedState) {
        // The old state is freed outside the lock.
        _ = newest.withLock { newest in
            let old = newest
            newest = state
            // One reader may take the new state as soon as the lock is free. All others must see
            // the new number by then, or they would answer later requests from the old state.
            number.wrappingAdd(1, ordering: .releasing)
            return old
        }
    }

    /// Updates a reader's copy.
    func refresh(_ state: inout PublishedState, _ numberSeen: inout UInt64) {
        let current = number.load(ordering: .acquiring)
        guard current != numberSeen else { return }
        numberSeen = current
        state = newest.withLock { $0 }
    }
}
