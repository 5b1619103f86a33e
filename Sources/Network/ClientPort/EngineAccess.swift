package import Cluster
package import MemberEngine
package import RaftModel
package import StateMachine

/// The engine as the requests of one event loop see it.
///
///                      local                       remote
///     used on          the engine's event loop     a client thread
///     state            the current one             the one that was published last
///     requests         go to the engine at once    go with the next batch (`RemoteEngine`)
///
/// The outcome of a request goes to an `OutcomeReceiver`. The caller ends its batch with
/// `ClientLoop.flush`.
package final class EngineAccess {
    enum Location {
        case local(Engine)
        case remote(RemoteEngine)
    }

    package let clock: PortClock
    private let location: Location
    private let wake: () -> Void
    /// The local engine got a request in this batch.
    private var hasWork = false
    /// A lower bound of the local engine's last clock update.
    private var advancedAt: Int64

    /// - Parameter wake: called after each batch that gave a local engine work.
    init(_ location: Location, clock: PortClock = PortClock(), wake: @escaping () -> Void = {}) {
        (self.location, self.clock, self.wake) = (location, clock, wake)
        advancedAt = clock.monotonic
    }

    /// The engine, or nil on a client thread.
    package var local: Engine? {
        if case .local(let engine) = location { engine } else { nil }
    }

    // MARK: - State

    /// The keys. Writes and watchers do without them, because they slow the engine down. The first
    /// use after a refresh can bring a later version of everything: see `StatePublication`.
    package var view: ReadView {
        switch location {
        case .local(let engine): engine.state.readView
        case .remote(let remote): remote.view
        }
    }

    /// Makes sure that `view` is of the same version as the checks that come before it.
    package func loadKeys() { if case .remote(let remote) = location { remote.loadKeys() } }

    package var v3Outline: V3Outline {
        switch location {
        case .local(let engine): engine.state.v3.outline
        case .remote(let remote): remote.state.v3
        }
    }

    package var historyBounds: HistoryBounds {
        switch location {
        case .local(let engine): engine.state.historyBounds
        case .remote(let remote): remote.state.history
        }
    }

    /// See `MemberState.historyNumber`.
    package var historyNumber: UInt64 {
        switch location {
        case .local(let engine): engine.state.historyNumber
        case .remote(let remote): remote.state.historyNumber
        }
    }

    package var appliedAt: AppliedAt {
        switch location {
        case .local(let engine): engine.appliedAt
        case .remote(let remote): remote.state.appliedAt
        }
    }

    /// Whether plain reads can be answered from a state at or after `storeIndex`.
    package func isReadable(at storeIndex: UInt64 = 0) -> Bool {
        switch location {
        case .local(let engine): return engine.isReadable(at: storeIndex)
        case .remote(let remote):
            // The keys come first, so that the answer holds for them.
            remote.loadKeys()
            return remote.state.isReadable && (storeIndex == 0 || view.storeIndex >= storeIndex)
        }
    }

    /// As `isReadable`, for a request that reads no key.
    package var servesReads: Bool {
        switch location {
        case .local(let engine): engine.isReadable
        case .remote(let remote): remote.state.isReadable
        }
    }

    /// See `ReadView.lacksKeys`.
    package var lacksKeys: Bool {
        switch location {
        case .local(let engine): engine.state.lacksKeys
        case .remote(let remote): remote.state.lacksKeys
        }
    }

    package var standing: Standing {
        switch location {
        case .local(let engine): engine.standing
        case .remote(let remote): remote.state.standing
        }
    }

    /// See `ReadView.authRevision`.
    package var authRevision: UInt64 {
        switch location {
        case .local(let engine): engine.authRevision
        case .remote(let remote): remote.state.authRevision
        }
    }

    /// In Unix nanoseconds.
    package var clusterTime: Int64 {
        switch location {
        case .local(let engine):
            engine.advance(by: clock)
            return engine.clusterTime
        case .remote(let remote):
            return clock.sinceBoot &+ remote.state.clockOffset
        }
    }

    package var wallOffset: Int64 {
        switch location {
        case .local(let engine): engine.wallOffset
        case .remote(let remote): remote.state.wallOffset
        }
    }

    package var clusterVersion: SemanticVersion? {
        switch location {
        case .local(let engine): engine.clusterVersion
        case .remote(let remote): remote.state.clusterVersion
        }
    }

    package var membership: Membership {
        switch location {
        case .local(let engine): engine.membership
        case .remote(let remote): remote.state.membership
        }
    }

    package var leader: MemberID {
        switch location {
        case .local(let engine): engine.leader
        case .remote(let remote): remote.state.leader
        }
    }

    var leaderChanges: UInt64 {
        switch location {
        case .local(let engine): engine.counters.leaderChanges
        case .remote(let remote): remote.state.leaderChanges
        }
    }

    // MARK: - Requests

    package func propose(_ proposal: consuming Proposal, ticket: Ticket) {
        switch location {
        case .local(let engine):
            // The engine's clock is stale after the process was paused.
            if proposal.timeToLive != nil { engine.advance(by: clock) }
            engine.propose(proposal, ticket: ticket)
            hasWork = true
        case .remote(let remote): remote.propose(proposal, ticket)
        }
    }

    package func propose(_ change: ConfChange, isForced: Bool, ticket: Ticket) {
        switch location {
        case .local(let engine):
            engine.propose(change, isForced: isForced, ticket: ticket)
            hasWork = true
        case .remote(let remote): remote.enqueue(.changeMembers(change, isForced: isForced), ticket)
        }
    }

    /// See `Engine.abandon`. The engine needs no turn for it.
    package func abandon(_ ticket: Ticket, _ departure: Departure) {
        switch location {
        case .local(let engine): engine.abandon(ticket, departure)
        case .remote(let remote): remote.enqueue(.abandon(departure), ticket)
        }
    }

    package func readLinearizably(ticket: Ticket) {
        switch location {
        case .local(let engine):
            engine.readLinearizably(ticket: ticket)
            hasWork = true
        case .remote(let remote): remote.enqueue(.readLinearizably, ticket)
        }
    }

    /// See `Engine.readLinearizably(before:ticket:)`.
    package func readLinearizably(before change: ConfChange, ticket: Ticket) {
        switch location {
        case .local(let engine):
            engine.readLinearizably(before: change, ticket: ticket)
            hasWork = true
        case .remote(let remote): remote.enqueue(.readBeforeChange(change), ticket)
        }
    }

    /// Returns whether the next short read should go by `lookUp`.
    package func takeLookup(isLinearizable: Bool) -> Bool {
        guard case .remote(let remote) = location else { return false }
        return remote.takeLookup(isLinearizable: isLinearizable)
    }

    /// Returns nil if the state had no keys.
    package func takeResult<Value>(of lookup: KeyLookup<Value>) -> Value? {
        if case .remote(let remote) = location { remote.lookupEnded() }
        return lookup.result
    }

    /// As `readLinearizably` or `whenReadable`. The lookup has its result when the outcome arrives.
    package func lookUp(_ lookup: KeyLookup<some Any>, isLinearizable: Bool, ticket: Ticket) {
        switch location {
        case .local: assertionFailure("`takeLookup` allows none")
        case .remote(let remote):
            remote.enqueue(.lookUp(lookup.run, isLinearizable: isLinearizable), ticket)
        }
    }

    package func ask(_ question: LeaderQuestion, ticket: Ticket) {
        switch location {
        case .local(let engine):
            engine.ask(question, ticket: ticket)
            hasWork = true
        case .remote(let remote): remote.enqueue(.ask(question), ticket)
        }
    }

    /// Gives the engine a turn after this batch, for a job that has changed it. A remote engine
    /// always gets one.
    package func requestTurn() { hasWork = local != nil }

    /// The outcome is `.readable` when `isReadable(at:)` holds.
    package func whenReadable(at storeIndex: UInt64 = 0, ticket: Ticket) {
        switch location {
        case .local(let engine):
            engine.whenReadable(at: storeIndex, ticket: ticket)
            hasWork = true
        case .remote(let remote): remote.enqueue(.waitUntilReadable(storeIndex: storeIndex), ticket)
        }
    }

    /// Runs `job` on the engine's thread, and then its reply on this one. With a local engine, both
    /// have run on return.
    ///
    /// - Parameter ticket: gets a refusal if the engine stops before the job runs.
    package func run(ticket: Ticket = .unanswered, _ job: @escaping EngineJob) {
        switch location {
        case .local(let engine): job(engine)?()
        case .remote(let remote): remote.enqueue(.job(job), ticket)
        }
    }

    // MARK: - For the loop

    /// nil on the engine's event loop.
    var deliveries: DeliveryBox? {
        if case .remote(let remote) = location { remote.deliveries } else { nil }
    }

    func beginRequest(now: Int64) {
        switch location {
        case .local(let engine):
            // After the process was paused, requests may come before the next tick. Their timeouts
            // must not count from before the pause.
            if now - advancedAt > 1_000_000_000 {
                advancedAt = now
                engine.advance(by: clock)
            }
        case .remote(let remote): remote.refresh()
        }
    }

    /// See `Engine.recordClientRequest`.
    package func recordClientRequest() {
        switch location {
        case .local(let engine): engine.recordClientRequest()
        case .remote(let remote): remote.recordClientRequest()
        }
    }

    func endBatch() {
        guard hasWork else { return }
        hasWork = false
        wake()
    }

    func tick(now: Int64) {
        advancedAt = now
        refresh()
        if case .remote(let remote) = location { remote.tick() }
    }

    func refresh() { if case .remote(let remote) = location { remote.refresh() } }

    func sendRequests() { if case .remote(let remote) = location { remote.sendRequests() } }
}

extension Engine {
    package var appliedAt: AppliedAt { AppliedAt(raftIndex: appliedIndex, raftTerm: term) }

    /// Updates the engine's clocks, which otherwise show the time of its last turn.
    package func advance(by clock: PortClock = PortClock()) {
        advance(monotonic: clock.sinceBoot, wall: clock.wall)
    }
}
