package import HTTPServer
package import MemberEngine
package import NIOCore
internal import Platform
package import StateMachine

/// The client port of one member. It connects the protocols of clients with the engine, and knows
/// none of them.
///
///     ClientProtocol     one for the port          makes a service for each event loop
///     LoopService        one for each event loop   sets up connections, delivers events
///     PortConnection     one for each connection   is flushed, timed and stopped
///     OutcomeReceiver    one for each slot         gets the outcomes of its requests
///
/// The owner uses it on the engine's event loop. It adds the protocols, gives `connectionSetup()`
/// to its listeners, pumps the engine after `wake` was called, and passes each result to `deliver`.
///
/// A `Ticket` names a request by its thread, slot and number, and a `WatchID` names a watch. So the
/// engine and the stores hold no reference to a connection, and one connection can carry any number
/// of requests and watches.
///
/// ## Threads
///
/// The engine's event loop serves the clients, unless there are client threads. A protocol runs the
/// same code on both, because it sees only a `ClientLoop` and its `EngineAccess`:
///
///     client threads   parse, check rights, read, encode        plain reads end here
///          │  ▲
///          │  └──────── ClientDelivery: answers, changes      one batch for each thread and turn
///          └──────────▶ EngineRequest: writes, jobs, …        one batch for each turn of a thread
///                       ClientPort, on the engine's event loop
///
/// These rules keep the order right:
///
/// - `deliver` publishes the new state before it sends answers. A client thread loads the newest
///   state before each request. So a client sees its own writes on all connections to this member.
/// - A job on the engine's thread registers a watch, and no other thread changes a store. The job's
///   reply travels in the same mailbox as the watch's events, and ahead of them. So no event is
///   lost, repeated or out of order.
/// - The engine runs the requests of a thread in order. So the cancellation of a watch follows its
///   registration.
/// - Tickets and watch ids are not used twice. If a connection closes while the engine has its
///   request, the answer is dropped.
/// - At a stop, client threads stop first. The engine then refuses late requests, and the event
///   loops end after all answers were sent (`finish`).
package final class ClientPort {
    package let engine: Engine
    package let eventLoop: any EventLoop
    package let connections: ConnectionCounts
    /// Serves on the engine's event loop; nil if there are client threads.
    package private(set) var localLoop: ClientLoop?
    private var threads: ClientThreads?
    private var loops: [NIOLoopBoundBox<ClientLoop>] = []
    private var protocols: [any ClientProtocol] = []
    private let wake: () -> Void
    private var quorumChecks = QuorumChecks()
    private var isFinished = false
    /// The time of the last tick, in monotonic nanoseconds.
    private(set) var tickedAt: Int64 = 0

    /// - Parameters:
    ///   - clientLoops: the client threads. Without any, the engine's event loop serves clients.
    ///   - clock: client threads always use the machine's.
    ///   - wake: called once for each batch of requests that gave the engine work.
    package init(
        engine: Engine, eventLoop: any EventLoop, clientLoops: [any EventLoop] = [],
        limits: ConnectionLimits, clock: PortClock = PortClock(), wake: @escaping () -> Void
    ) {
        precondition(clientLoops.count <= Ticket.threadsMax, "a ticket names its thread")
        (self.engine, self.eventLoop, self.wake) = (engine, eventLoop, wake)
        connections = ConnectionCounts(limit: limits.connectionsMax)
        if clientLoops.isEmpty {
            let access = EngineAccess(.local(engine), clock: clock, wake: wake)
            let loop = ClientLoop(access, eventLoop, limits, connections, thread: 0)
            localLoop = loop
            loops = [NIOLoopBoundBox(loop, eventLoop: eventLoop)]
        } else {
            threads = ClientThreads(engine, eventLoop, clientLoops, limits, connections, wake: wake)
            loops = threads?.loops ?? []
        }
        onEachLoop { $0.begin() }
    }

    package var hasClientThreads: Bool { threads != nil }

    /// Whether the engine's thread can wait for a write without delaying others' plain reads.
    package var canSpareEngine: Bool { localLoop?.hasLoneClient ?? true }

    /// Serves a protocol on all connections that are accepted from now on. The first protocol gets
    /// the connections that send no other protocol's preface.
    package func add(_ clientProtocol: any ClientProtocol) {
        protocols.append(clientProtocol)
        onEachLoop { $0.add(clientProtocol) }
    }

    /// Returns a function that sets up an accepted connection on its event loop, which must be one
    /// of this port's. Its parameters are the channel, and whether the channel speaks TLS.
    package func connectionSetup(for choice: ProtocolChoice = .all)
        -> @Sendable (any Channel, Bool) throws -> Void
    {
        { [loops] channel, isSecure in
            let loop = loops.first { $0.eventLoop === channel.eventLoop }
            guard let loop else { return channel.close(promise: nil) }
            try loop.value.accept(channel, isSecure: isSecure, choice)
        }
    }

    /// Must be called at each heartbeat interval.
    package func tick() {
        tickedAt = MachineClock.monotonicNanoseconds
        threads?.reportActivity()
        for clientProtocol in protocols { clientProtocol.tick(now: tickedAt) }
        localLoop?.tick()
    }

    /// Withdraws keys that are not being read, for the next pump. `deliver` must follow it.
    package func willPump() { threads?.willPump() }

    /// Delivers the result of a pump. Must be called after each, also if the result is empty.
    package func deliver(answers: [(Ticket, Outcome)], changes: StateChanges) {
        eventLoop.assertInEventLoop()
        localLoop?.deliver(answers: answers, changes: changes)
        threads?.deliver(answers: answers, changes: changes)
        guard !quorumChecks.isEmpty else { return }
        for (promise, refusal) in quorumChecks.remove(endedBy: answers) { promise.succeed(refusal) }
    }

    /// Makes a linearizable read that needs no connection. Succeeds with the reason if the read
    /// fails, and with nil if it works.
    package func checkQuorum() -> EventLoopFuture<Refusal?> {
        guard !isFinished else { return eventLoop.makeSucceededFuture(.stopped) }
        let promise = eventLoop.makePromise(of: Refusal?.self)
        engine.readLinearizably(ticket: quorumChecks.add(promise))
        wake()
        return promise.futureResult
    }

    // MARK: - Stop

    /// Ends all watches, starts no new requests, and closes each connection after its pending
    /// answers. May be called again.
    package func stop() { onEachLoop { $0.stop() } }

    /// Calls `done` when all requests that client threads have started are answered, or after a
    /// second.
    package func settle(then done: @escaping () -> Void) {
        guard let threads else { return done() }
        threads.exchange().assumeIsolated().whenComplete { [self] _ in
            waitUntilIdle(triesLeft: 100, done)
        }
    }

    private func waitUntilIdle(triesLeft: Int, _ done: @escaping () -> Void) {
        guard !engine.isIdle, triesLeft > 0 else { return done() }
        eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(10)) { [self] in
            waitUntilIdle(triesLeft: triesLeft - 1, done)
        }
    }

    /// Refuses late requests. Succeeds when the clients have their answers, or after `stopTimeout`.
    /// Call it after the engine has stopped and its last answers were delivered.
    package func finish() -> EventLoopFuture<Void> {
        isFinished = true
        for promise in quorumChecks.removeAll() { promise.succeed(.stopped) }
        for clientProtocol in protocols { clientProtocol.finish() }
        return localLoop?.drain() ?? threads?.finish() ?? eventLoop.makeSucceededVoidFuture()
    }

    private func onEachLoop(_ body: @escaping @Sendable (ClientLoop) -> Void) {
        if let localLoop { return body(localLoop) }
        for loop in loops { loop.eventLoop.execute { body(loop.value) } }
    }
}
