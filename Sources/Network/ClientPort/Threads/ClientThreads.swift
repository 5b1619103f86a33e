internal import HTTPServer
internal import MemberEngine
internal import NIOCore
internal import Platform
internal import StateMachine

/// The engine's side of the client threads: runs their requests, and sends them the results. Used
/// on the engine's event loop.
final class ClientThreads {
    private let engine: Engine
    private let eventLoop: any EventLoop
    private let wake: () -> Void
    private var threads: [ClientThread] = []
    private let publication: StatePublication
    private let requests = Mailbox<RequestBatch>()
    /// Client threads reach this object through it. It is empty after `finish`.
    private let address: NIOLoopBoundBox<ClientThreads?>
    private var tickers: [RepeatedTask] = []
    /// One for each thread. They are empty between deliveries.
    private var changes: [StateChanges]
    /// Each runs when the engine answers its read.
    private var lookups: [Ticket: @Sendable (ReadView) -> Void] = [:]
    private var authRevisionSent: UInt64 = 0
    /// The engine has stopped.
    private var isFinished = false

    /// A client thread keeps an old version of the state for this time at most.
    private static let tickInterval = TimeAmount.milliseconds(500)

    init(
        _ engine: Engine, _ eventLoop: any EventLoop, _ clientLoops: [any EventLoop],
        _ limits: ConnectionLimits, _ counts: ConnectionCounts, wake: @escaping () -> Void
    ) {
        (self.engine, self.eventLoop, self.wake) = (engine, eventLoop, wake)
        let state = PublishedState(engine)
        publication = StatePublication(state, keys: engine.state.readView)
        changes = Array(repeating: StateChanges(), count: clientLoops.count)
        address = NIOLoopBoundBox.makeEmptyBox(valueType: ClientThreads.self, eventLoop: eventLoop)
        address.value = self
        for loop in clientLoops { start(loop, state, limits, counts) }
    }

    private func start(
        _ clientLoop: any EventLoop, _ state: PublishedState, _ limits: ConnectionLimits,
        _ counts: ConnectionCounts
    ) {
        let (number, requestsCount, deliveries) = (threads.count, ThreadCounter(), DeliveryBox())
        let remote = RemoteEngine(
            state, publication, deliveries, clientLoop, requestsCount, thread: number
        ) {
            [requests, eventLoop, address] batch in
            guard requests.put(batch) else { return }
            eventLoop.execute { address.value?.runRequests() }
        }
        let loop = NIOLoopBoundBox.makeBoxSendingValue(
            ClientLoop(
                EngineAccess(.remote(remote)), clientLoop, limits, counts, thread: UInt8(number)),
            eventLoop: clientLoop)
        let interval = Self.tickInterval
        tickers.append(
            clientLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
                loop.value.tick()
            })
        threads.append(ClientThread(loop, deliveries, requestsCount: requestsCount))
    }

    var loops: [NIOLoopBoundBox<ClientLoop>] { threads.map(\.loop) }

    /// Reports to the engine that client threads have answered requests by themselves.
    func reportActivity() {
        for thread in threads.indices where threads[thread].wasActive() {
            engine.recordClientRequest()
        }
    }

    func willPump() { publication.withdrawUnreadKeys(now: MachineClock.monotonicNanoseconds) }

    func deliver(answers: [(Ticket, Outcome)], changes all: StateChanges) {
        // The state is first, so that a client sees its own writes on all threads.
        let keys = engine.state.readView
        publication.publish(PublishedState(engine), keys: keys)
        for answer in answers {
            switch answer.1 {
            case .readable: lookups.removeValue(forKey: answer.0)?(keys)
            case .refused: lookups[answer.0] = nil
            default: break
            }
            append(answer)
        }
        all.distribute(to: &changes)
        // All threads have to check their watches when users or roles have changed.
        let hasAuthChanged = engine.authRevision != authRevisionSent
        authRevisionSent = engine.authRevision
        for thread in threads.indices {
            swap(&threads[thread].delivery.changes, &changes[thread])
            send(to: thread, always: hasAuthChanged)
        }
    }

    /// A thread that is too far behind loses its streams, after the events that wait for them.
    private func send(to thread: Int, always: Bool = false) {
        let history = engine.state.historyBounds
        guard !threads[thread].send(history, always: always) else { return }
        threads[thread].delivery.changes = engine.state.cutStreams(ofThread: thread)
        _ = threads[thread].send(history)
    }

    private func append(_ answer: (ticket: Ticket, outcome: Outcome)) {
        // `Ticket.unanswered` names no thread.
        guard threads.indices.contains(answer.ticket.thread) else { return }
        threads[answer.ticket.thread].delivery.answers.append(answer)
    }

    private func runRequests() {
        let batches = requests.takeAll()
        engine.advance()
        for batch in batches {
            for request in batch.requests { run(request, of: batch) }
        }
        guard isFinished else { return wake() }
        for thread in threads.indices { send(to: thread) }
    }

    private func run(_ request: EngineRequest, of batch: RequestBatch) {
        let ticket = request.ticket
        guard !isFinished else { return append((ticket, .refused(.stopped))) }
        switch request.kind {
        case .write:
            guard let proposal = batch.takeProposal() else { return }
            // Keys with equal expirations are slow to find in the store's queue.
            if proposal.timeToLive != nil { engine.advance() }
            engine.propose(proposal, ticket: ticket)
        case .readBeforeChange(let change): engine.readLinearizably(before: change, ticket: ticket)
        case .changeMembers(let change, let isForced):
            engine.propose(change, isForced: isForced, ticket: ticket)
        case .abandon(let departure): engine.abandon(ticket, departure)
        case .readLinearizably: engine.readLinearizably(ticket: ticket)
        case .lookUp(let lookup, let isLinearizable):
            lookups[ticket] = lookup
            guard isLinearizable else { return engine.whenReadable(ticket: ticket) }
            engine.readLinearizably(ticket: ticket)
        case .waitUntilReadable(let storeIndex): engine.whenReadable(at: storeIndex, ticket: ticket)
        case .ask(let question): engine.ask(question, ticket: ticket)
        case .job(let job):
            if let reply = job(engine) { threads[batch.thread].delivery.replies.append(reply) }
        }
    }

    // MARK: - Stop

    /// Succeeds when all threads have received their deliveries, and the engine their requests.
    func exchange() -> EventLoopFuture<Void> {
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        let turns = loops.map { loop in loop.eventLoop.submit { loop.value.engine.sendRequests() } }
        return EventLoopFuture.andAllComplete(turns, on: eventLoop).map {
            bound.value.runRequests()
        }
    }

    /// See `ClientPort.finish`.
    func finish() -> EventLoopFuture<Void> {
        isFinished = true
        tickers.forEach { $0.cancel() }
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        return exchange().flatMap { bound.value.exchange() }.flatMap { bound.value.drain() }
            .map { bound.value.address.value = nil }
    }

    private func drain() -> EventLoopFuture<Void> {
        let drained = loops.map { loop in loop.eventLoop.flatSubmit { loop.value.drain() } }
        return EventLoopFuture.andAllComplete(drained, on: eventLoop)
    }
}
