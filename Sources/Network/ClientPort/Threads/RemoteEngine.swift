internal import MemberEngine
internal import NIOCore
internal import Platform
internal import StateMachine

/// The engine as a client thread sees it: the state of its last turn, and a queue of requests.
///
/// Used on the client thread's event loop.
final class RemoteEngine {
    let deliveries: DeliveryBox
    private var copy: StatePublication.Copy
    private let publication: StatePublication
    private let eventLoop: any EventLoop
    private let requestsCount: ThreadCounter
    private var queued: [EngineRequest] = []
    private var proposals: [Proposal] = []
    private var lookups = LookupQuota()
    private var pace = ReadPace()
    private var isDropScheduled = false
    private let thread: Int
    private let send: @Sendable (RequestBatch) -> Void

    /// - Parameter send: passes a batch to the engine's thread.
    init(
        _ state: PublishedState, _ publication: StatePublication, _ deliveries: DeliveryBox,
        _ eventLoop: any EventLoop, _ requestsCount: ThreadCounter,
        thread: Int, send: @escaping @Sendable (RequestBatch) -> Void
    ) {
        (copy, self.publication, self.deliveries) = (.init(state), publication, deliveries)
        (self.eventLoop, self.requestsCount, self.send) = (eventLoop, requestsCount, send)
        self.thread = thread
    }

    var state: PublishedState { _read { yield copy.state } }

    /// It can make `state` a later one: see `StatePublication.loadKeys`.
    var view: ReadView {
        if lookups.areWritesFrequent, !isDropScheduled { dropKeysAfterTurn() }
        return publication.loadKeys(&copy)
    }

    /// The engine copies nodes for as long as this thread keeps the keys.
    private func dropKeysAfterTurn() {
        isDropScheduled = true
        eventLoop.assumeIsolated().execute { [self] in
            isDropScheduled = false
            copy.dropKeys()
        }
    }

    func loadKeys() { if case .none = copy.keys { _ = view } }

    /// Loads the newest state. Costs one atomic load if the state is unchanged.
    func refresh() { publication.refresh(&copy) }

    func recordClientRequest() { requestsCount.increment() }

    func tick() { lookups.tick(appliedIndex: copy.state.appliedAt.raftIndex) }

    func takeLookup(isLinearizable: Bool) -> Bool {
        guard lookups.take(appliedIndex: copy.state.appliedAt.raftIndex) else { return false }
        guard !isLinearizable else { return true }
        guard !pace.isInSeries(now: MachineClock.monotonicNanoseconds) else { return false }
        guard publication.borrowKeys(&copy) else { return true }
        if !isDropScheduled { dropKeysAfterTurn() }
        return false
    }

    func lookupEnded() { pace.answered(now: MachineClock.monotonicNanoseconds) }

    func propose(_ proposal: consuming Proposal, _ ticket: Ticket) {
        proposals.append(proposal)
        enqueue(.write, ticket)
    }

    func enqueue(_ kind: EngineRequest.Kind, _ ticket: Ticket) {
        // The task runs after all sockets that have input in this turn.
        if queued.isEmpty { eventLoop.assumeIsolated().execute { [self] in sendRequests() } }
        queued.append(EngineRequest(ticket: ticket, kind: kind))
    }

    func sendRequests() {
        guard !queued.isEmpty else { return }
        let counts = (queued.count, proposals.count)
        send(
            RequestBatch(
                thread: thread, exchange(&queued, with: []), exchange(&proposals, with: [])))
        queued.reserveCapacity(counts.0)
        proposals.reserveCapacity(counts.1)
    }
}
