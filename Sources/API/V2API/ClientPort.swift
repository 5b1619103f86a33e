package import MemberEngine
package import StateMachine
internal import V2Store
package import NIOCore
internal import Platform
internal import RaftModel
internal import Synchronization

/// The client port of one member, as its owner sees it.
///
/// Used on the engine's event loop. The owner gives `connectionSetup()` to its listeners, pumps the
/// engine some time after `wake` was called, and hands the outcome of each pump to `deliver`.
///
///     without client threads    owner ◀──▶ ClientPort ◀──▶ ClientServer ◀──▶ connections
///     with client threads       owner ◀──▶ ClientPort ◀── mailboxes ──▶ ClientServer, each thread
package final class ClientPort {
    package let engine: Engine
    private let eventLoop: any EventLoop
    private let configuration: ClientServerConfiguration
    private let wake: () -> Void
    let pages: MemberPages
    let shared: SharedPortState
    /// Serves on the engine's event loop; nil if there are client threads.
    private(set) var home: ClientServer?
    private var threads: [ClientThread] = []
    private let publication: StatePublication
    private let requests = Mailbox<[EngineRequest]>()
    /// How client threads reach this object; empty after `finish`.
    private let address: NIOLoopBoundBox<ClientPort?>
    private var tickers: [RepeatedTask] = []
    private var authRevisionSent: UInt64 = 0
    /// Monotonic nanoseconds.
    private(set) var tickedAt: Int64 = 0
    private var checkedAt: Int64 = 0
    /// The engine answers nothing more.
    private var isFinished = false

    /// - Parameters:
    ///   - clientLoops: the client threads; if there are none, the engine's event loop serves
    ///     clients.
    ///   - router: works on the engine's event loop only, so there must be no client threads with
    ///     it.
    ///   - wake: called once for each batch of requests that gave the engine something to do.
    package init(
        engine: Engine, eventLoop: any EventLoop, clientLoops: [any EventLoop] = [],
        configuration: ClientServerConfiguration = ClientServerConfiguration(),
        router: (any RequestRouter)? = nil, wake: @escaping () -> Void
    ) {
        precondition(router == nil || clientLoops.isEmpty, "a router needs the engine")
        precondition(clientLoops.count <= Ticket.threadsMax, "a ticket names its thread")
        (self.engine, self.eventLoop) = (engine, eventLoop)
        (self.configuration, self.wake) = (configuration, wake)
        shared = SharedPortState(configuration)
        pages = MemberPages(engine, configuration, shared)
        let state = PublishedState(engine)
        publication = StatePublication(state)
        address = NIOLoopBoundBox.makeEmptyBox(valueType: ClientPort.self, eventLoop: eventLoop)
        var servers: [NIOLoopBoundBox<ClientServer>] = []
        if clientLoops.isEmpty {
            let server = ClientServer(
                .direct(engine, pages), engine.configuration, eventLoop, configuration, shared,
                wake: wake)
            server.router = router
            home = server
            servers = [NIOLoopBoundBox(server, eventLoop: eventLoop)]
        }
        for (number, loop) in clientLoops.enumerated() {
            let thread = startThread(loop, number, state)
            threads.append(thread)
            servers.append(thread.server)
        }
        shared.setServers(servers)
        if !threads.isEmpty { address.value = self }
    }

    private func startThread(
        _ loop: any EventLoop, _ number: Int, _ state: PublishedState
    ) -> ClientThread {
        let activity = ClientActivity()
        let (engineLoop, address) = (eventLoop, address)
        let remote = RemoteEngine(state, publication, requests, activity) {
            engineLoop.execute { address.value?.takeRequests() }
        }
        let server = NIOLoopBoundBox.makeBoxSendingValue(
            ClientServer(
                .remote(remote), engine.configuration, loop, configuration, shared,
                threadNumber: number),
            eventLoop: loop)
        tickers.append(
            loop.scheduleRepeatedTask(initialDelay: Self.tickInterval, delay: Self.tickInterval) {
                _ in server.value.tick()
            })
        return ClientThread(server, activity)
    }

    /// A client thread keeps an old version of the store for so long at most.
    private static let tickInterval = TimeAmount.milliseconds(500)

    // MARK: - Owner

    /// Sets up an accepted connection, on its event loop, which must be one of this port's.
    /// The parameters are the channel, and whether it speaks TLS.
    package func connectionSetup() -> @Sendable (any Channel, Bool) throws -> Void {
        let servers =
            home.map { [NIOLoopBoundBox($0, eventLoop: eventLoop)] } ?? threads.map(\.server)
        return { channel, isSecure in
            let server = servers.first { $0.eventLoop === channel.eventLoop }
            guard let server else { return channel.close(promise: nil) }
            try server.value.initialize(channel, isSecure: isSecure)
        }
    }

    /// Without one, a request for a backup is answered with 501.
    package var backupProvider: (any BackupProvider)? {
        get { pages.backupProvider }
        set { pages.backupProvider = newValue }
    }

    /// Without one, the pages about the member have the requests, the store and the engine only.
    package var reporter: (any MemberReporter)? {
        get { pages.reporter }
        set { pages.reporter = newValue }
    }

    package var connectionsCount: Int { shared.connectionsCount }

    /// Returns the body of `/v2/status`.
    package func status() -> [UInt8] { pages.report() }

    /// To be called at each heartbeat interval. About once a second it looks at the connections and
    /// for problems of this member.
    package func tick() {
        let now = MachineClock.monotonicNanoseconds
        tickedAt = now
        pages.checkHeartbeat(now: now)
        takeCounts()
        home?.tick()
        guard now - checkedAt >= 1_000_000_000 else { return }
        checkedAt = now
        shared.keptVersions.withLock { $0.dropUnused(now: now) }
        pages.giveBackScratch()
        pages.lookForProblems()
    }

    /// Hands over the outcome of a pump; to be called after each. The new state is published before
    /// any answer leaves, so that a client sees its own writes on all connections to this member.
    package func deliver(answers: [(Ticket, Outcome)], changes: StateChanges) {
        deliver(answers: answers, notifications: changes.v2Notifications)
        endWatches(changes.v2EndedWatches)
    }

    private func deliver(answers: [(Ticket, Outcome)], notifications: [Notification]) {
        eventLoop.assertInEventLoop()
        if let home {
            guard !answers.isEmpty || !notifications.isEmpty || home.hasToRecheckWatches else {
                return
            }
            return home.deliver(answers: answers, notifications: notifications)
        }
        publication.publish(PublishedState(engine))
        distribute(answers, notifications)
        // All threads have to look at their watches when users or roles have changed.
        let hasAuthChanged = engine.authRevision != authRevisionSent
        authRevisionSent = engine.authRevision
        for thread in threads.indices { threads[thread].send(always: hasAuthChanged) }
    }

    private func distribute(_ answers: [(Ticket, Outcome)], _ notifications: [Notification]) {
        // Writes of the member itself have tickets without a connection, and so without a thread.
        for answer in answers where threads.indices.contains(answer.0.thread) {
            threads[answer.0.thread].delivery.answers.append(answer)
        }
        for notification in notifications {
            let thread = Ticket(notification.watcher).thread
            threads[thread].delivery.notifications.append(notification)
        }
    }

    /// Ends watches that the store gave up: a snapshot replaced its state, and they missed events.
    private func endWatches(_ watchers: [WatcherID]) {
        guard !watchers.isEmpty else { return }
        let (oldest, index) = (
            engine.state.v2Store.history.oldestIndex, engine.state.v2Store.currentIndex
        )
        if let home {
            return home.endWatches(
                EndedWatches(watchers: watchers, oldestIndex: oldest, storeIndex: index))
        }
        for thread in threads.indices {
            let own = watchers.filter { Ticket($0).thread == thread }
            guard !own.isEmpty else { continue }
            threads[thread].delivery.endedWatches = EndedWatches(
                watchers: own, oldestIndex: oldest, storeIndex: index)
            threads[thread].send()
        }
    }

    // MARK: - Requests of client threads

    private func takeRequests() {
        let batches = requests.takeAll()
        engine.advance()
        engine.noteClient()
        for batch in batches {
            for request in batch { take(request) }
        }
        guard isFinished else { return wake() }
        for thread in threads.indices { threads[thread].send() }
    }

    private func take(_ request: EngineRequest) {
        if isFinished {
            guard let ticket = request.ticket else { return }
            return threads[ticket.thread].delivery.answers.append((ticket, .refused(.stopped)))
        }
        switch request {
        case .write(let ticket, let proposal):
            proposal.withProposal { engine.propose($0, ticket: ticket) }
        case .changeMembers(let ticket, let change, let isForced):
            engine.propose(change, isForced: isForced, ticket: ticket)
        case .readLinearizably(let ticket): engine.readLinearizably(ticket: ticket)
        case .waitUntilReadable(let ticket, let storeIndex):
            engine.whenReadable(at: storeIndex, ticket: ticket)
        case .watch(let ticket, let query):
            let reply = engine.register(
                query, ticket: ticket, watchersMax: configuration.watchersMax)
            threads[ticket.thread].delivery.watches.append((ticket, reply))
        case .cancelWatch(let ticket): engine.state.v2Store.cancelWatch(ticket.watcher)
        case .page(let ticket, let endpoint): makePage(endpoint, for: ticket)
        }
    }

    /// Makes a page when all threads have said what they counted.
    private func makePage(_ endpoint: Endpoint, for ticket: Ticket) {
        let meters = threads.map { thread in
            thread.server.eventLoop.submit { [server = thread.server] in server.value.meter }
        }
        EventLoopFuture.whenAllSucceed(meters, on: eventLoop).assumeIsolated().whenSuccess {
            [self] meters in
            takeCounts()
            let sum = meters.reduce(into: RequestMeter()) { $0.add($1) }
            threads[ticket.thread].delivery.pages.append((ticket, pages.page(endpoint, sum)))
            threads[ticket.thread].send()
        }
    }

    /// Tells the engine of requests that client threads answered by themselves.
    private func takeCounts() {
        for thread in threads.indices {
            let (old, new) = (threads[thread].countsSeen, threads[thread].activity.counts)
            guard new != old else { continue }
            threads[thread].countsSeen = new
            engine.noteClient()
            engine.state.v2Store.countGets(new.getsFound - old.getsFound, found: true)
            engine.state.v2Store.countGets(new.getsMissing - old.getsMissing, found: false)
        }
    }

    // MARK: - Stop

    /// Cuts all watches off, takes no new requests, and closes each connection when what it waits
    /// for was answered. May be called again.
    package func stop() {
        home?.stop()
        for thread in threads {
            thread.server.eventLoop.execute { [server = thread.server] in server.value.stop() }
        }
    }

    /// Calls `done` when all that client threads have asked up to now is answered, or after a
    /// second.
    package func settle(then done: @escaping () -> Void) {
        guard !threads.isEmpty else { return done() }
        exchange().assumeIsolated().whenComplete { [self] _ in waitUntilIdle(triesLeft: 100, done) }
    }

    private func waitUntilIdle(triesLeft: Int, _ done: @escaping () -> Void) {
        guard !engine.isIdle, triesLeft > 0 else { return done() }
        eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(10)) { [self] in
            waitUntilIdle(triesLeft: triesLeft - 1, done)
        }
    }

    /// To be called after the engine was stopped and its last answers delivered. Refuses what comes
    /// too late; ends when the clients have everything, or after `stopTimeout`.
    package func finish() -> EventLoopFuture<Void> {
        isFinished = true
        shared.setServers([])
        if let home { return home.drain() }
        tickers.forEach { $0.cancel() }
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        return exchange().flatMap { bound.value.exchange() }.flatMap { bound.value.drainThreads() }
            .map { bound.value.address.value = nil }
    }

    private func drainThreads() -> EventLoopFuture<Void> {
        let drained = threads.map { thread in
            thread.server.eventLoop.flatSubmit { [server = thread.server] in server.value.drain() }
        }
        return EventLoopFuture.andAllComplete(drained, on: eventLoop)
    }

    /// Ends when all threads have taken what was sent to them, and what they asked has been taken.
    private func exchange() -> EventLoopFuture<Void> {
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        let turns = threads.map { thread in
            thread.server.eventLoop.submit { [server = thread.server] in
                server.value.handOver()
            }
        }
        return EventLoopFuture.andAllComplete(turns, on: eventLoop).map {
            bound.value.takeRequests()
        }
    }
}
