package import HTTPServer
internal import Logging
package import MemberEngine
package import NIOCore
internal import Platform
package import StateMachine

/// The client connections of one event loop, of all protocols. Used on that loop only.
package final class ClientLoop {
    package let engine: EngineAccess
    package let eventLoop: any EventLoop
    package let counts: ConnectionCounts
    package let sendQueues: SendQueues
    /// The time of the last tick or request, in monotonic nanoseconds.
    package private(set) var now: Int64
    package private(set) var isStopping = false

    package let limits: ConnectionLimits
    private var services: [any LoopService] = []
    /// One for each service.
    private var prefaces: [[UInt8]] = []
    private var slots: ConnectionSlots
    private var watchIDs: WatchIDs
    private var unflushed: [any PortConnection] = []
    private var deferred = DeferredConnections()
    private let yielded: YieldedTasks
    private var busyPolling = BusyPolling()
    private var idleCheckedAt: Int64 = 0

    init(
        _ engine: EngineAccess, _ eventLoop: any EventLoop, _ limits: ConnectionLimits,
        _ counts: ConnectionCounts, thread: UInt8
    ) {
        (self.engine, self.eventLoop) = (engine, eventLoop)
        (self.limits, self.counts, now) = (limits, counts, engine.clock.monotonic)
        (slots, watchIDs) = (ConnectionSlots(thread: thread), WatchIDs(thread: thread))
        yielded = YieldedTasks(on: eventLoop)
        sendQueues = SendQueues(counts, eventLoop)
    }

    /// The first call on the event loop.
    func begin() { yielded.open() }

    package var clock: PortClock { engine.clock }

    func add(_ clientProtocol: any ClientProtocol) {
        services.append(clientProtocol.makeService(on: self))
        prefaces.append(clientProtocol.preface)
    }

    /// Returns the service of another protocol on this loop.
    package func service<Service: LoopService>(_ type: Service.Type) -> Service? {
        services.lazy.compactMap { $0 as? Service }.first
    }

    // MARK: - Connections

    func accept(_ channel: any Channel, isSecure: Bool, _ choice: ProtocolChoice) throws {
        guard !services.isEmpty else { return channel.close(promise: nil) }
        let hasRoom = makeRoom()
        // With TLS the handshake may have promised HTTP/2, so a refusal waits for the first bytes.
        guard services.count > 1, hasRoom || isSecure else {
            let usual = services[choice == .grpc ? services.count - 1 : 0]
            return try hasRoom
                ? usual.accept(channel, isSecure: isSecure, choice) : usual.refuse(channel)
        }
        let selector = ProtocolSelector(self, prefaces, isRefused: !hasRoom) { [services] in
            guard hasRoom else { return try services[$0].refuse(channel) }
            guard $0 > 0 || choice != .grpc else {
                Self.log.warning(
                    "closed a connection: with --listen-client-http-urls its port is for gRPC only")
                throw ChannelError.operationUnsupported
            }
            try services[$0].accept(channel, isSecure: isSecure, choice)
        }
        try channel.pipeline.syncOperations.addHandler(selector)
    }

    /// Returns whether another connection can be served. If the port is full, evicts the connection
    /// of this loop that has been idle the longest.
    private func makeRoom() -> Bool {
        if counts.open < counts.limit { return true }
        let latest = clock.monotonic - limits.idleBeforeEviction.inNanoseconds
        guard let oldest = slots.longestIdle(), oldest.since <= latest else {
            counts.countRefused()
            Self.log.warning(
                "refused a client: \(counts.limit) connections are open (\(counts.cause))")
            return false
        }
        counts.countEvicted()
        oldest.connection.evict()
        return true
    }

    private static let log = Logger(label: "etcdhttp")

    /// Gives the connection a slot, and returns the ticket for its first request. The connection
    /// numbers its further requests from there, wrapping.
    ///
    /// - Parameters:
    ///   - receiver: nil if the connection uses no ticket.
    ///   - isCounted: whether it counts against the limit of connections.
    package func add(
        _ connection: any PortConnection, receiver: (any OutcomeReceiver)? = nil,
        isCounted: Bool = true
    ) -> Ticket {
        var slot = ConnectionSlots.Slot(connection, receiver)
        slot.isCounted = isCounted
        if isCounted { counts.countOpened() }
        return slots.add(slot)
    }

    /// Gives a slot to a receiver that answers on any connection. It keeps the slot for good.
    package func add(receiver: any OutcomeReceiver) -> Ticket { slots.add(.init(nil, receiver)) }

    /// Frees a connection's slot.
    ///
    /// - Parameter next: the first ticket that the connection has not used.
    package func remove(next: Ticket) {
        sendQueues.remove(slot: next.connection)
        if slots.remove(next: next).isCounted { counts.countClosed() }
    }

    /// Returns the receiver in the ticket's slot, which may be a later one than the ticket's.
    package func receiver(of ticket: Ticket) -> (any OutcomeReceiver)? {
        slots.receiver(in: ticket.connection)
    }

    /// Returns nil if this loop has `WatchID.indicesMax` watches.
    package func makeWatchID() -> WatchID? { watchIDs.make() }

    /// Must be called once for each watch, when it has ended.
    package func release(_ id: WatchID) { watchIDs.release(id) }

    // MARK: - Requests

    /// Must be called before a request is handled. Returns the time in monotonic nanoseconds.
    ///
    /// - Parameter isAlone: false if the connection has other calls open.
    package func beginRequest(slot: UInt32, isAlone: Bool = true) -> Int64 {
        busyPolling.requestBegan(in: slot, isAlone: isAlone)
        now = clock.monotonic
        engine.beginRequest(now: now)
        return now
    }

    /// Must be called before a request that had to wait is handled again.
    package func resumeRequest() { engine.beginRequest(now: now) }

    /// Loads the engine's newest state for work that is no client's request.
    package func refresh() { engine.refresh() }

    /// Polls for the next request if the connection is the only active one. See `BusyPolling`.
    package func pollForNextRequest(slot: UInt32) {
        guard busyPolling.isWorthwhile(after: slot),
            let socket = slots.connection(in: slot)?.descriptor
        else {
            return
        }
        busyPolling.wait(for: socket)
    }

    var hasLoneClient: Bool { busyPolling.hasLoneClient }

    // MARK: - Batches

    /// Flushes the connection at the end of the batch. Call it once until then.
    package func scheduleFlush(of connection: any PortConnection) { unflushed.append(connection) }

    /// Ends a batch: sends the answers, and wakes the engine if it has work.
    package func flush() {
        while let connection = unflushed.popLast() { connection.flush() }
        engine.endBatch()
    }

    /// Gives the connection a turn after the others. Call it once until then.
    package func scheduleTurn(of connection: any PortConnection) {
        guard deferred.append(connection) else { return }
        eventLoop.assumeIsolated().execute { [self] in runPortion() }
    }

    private func runPortion() {
        var left = DeferredConnections.portionBytes
        while left > 0, let connection = deferred.next() { left -= connection.runTurn() }
        flush()
        if deferred.endPortion() { afterReadingSockets { [self] in runPortion() } }
    }

    /// Runs `task` after the event loop has read its sockets.
    package func afterReadingSockets(_ task: @escaping () -> Void) { yielded.add(task) }

    // MARK: - From the engine

    /// Loads the engine's newest state, and delivers what it has sent to this client thread.
    package func receive() {
        let deliveries = engine.deliveries?.takeAll() ?? []
        engine.refresh()
        for delivery in deliveries {
            deliver(replies: delivery.replies, answers: delivery.answers, changes: delivery.changes)
        }
    }

    /// From now on each new version of the v3 history is delivered at once, and none since the last
    /// delivery is lost. One call of `unfollowV3History` ends that.
    package func followV3History() {
        guard engine.deliveries?.addFollower() == true else { return }
        eventLoop.assumeIsolated().execute { [self] in receive() }
    }

    package func unfollowV3History() { engine.deliveries?.removeFollower() }

    /// On return, all answers and the first events are on their way.
    func deliver(replies: [JobReply] = [], answers: [(Ticket, Outcome)], changes: StateChanges) {
        for service in services { service.willDeliver(answers) }
        for reply in replies { reply() }
        for (ticket, outcome) in answers {
            slots.receiver(in: ticket.connection)?.receive(outcome, request: ticket.request)
        }
        let answered = answers.count == 1 ? unflushed.last?.slot : nil
        flush()
        if !changes.isEmpty { for service in services { service.deliver(changes) } }
        if let answered, !changes.namesWatches { pollForNextRequest(slot: answered) }
    }

    /// Called at least twice a second. Runs the idle check about once a second.
    func tick() {
        now = clock.monotonic
        engine.tick(now: now)
        receive()
        guard now - idleCheckedAt >= 1_000_000_000 else { return }
        idleCheckedAt = now
        sendQueues.measure()
        slots.forEach { $0.checkTimeouts(now: idleCheckedAt) }
        for service in services { service.releaseUnusedMemory() }
        flush()
    }

    // MARK: - Stop

    func stop() {
        isStopping = true
        for service in services { service.willStop() }
        slots.forEach { $0.stop() }
        flush()
    }

    /// Follows `stop`. Succeeds when all connections have closed, and cuts those that are still
    /// open after `stopTimeout`.
    func drain() -> EventLoopFuture<Void> {
        let timeout = TimeAmount(limits.stopTimeout)
        let deadline = eventLoop.assumeIsolated().scheduleTask(in: timeout) { [self] in
            slots.forEach { $0.cut() }
        }
        var closed: [EventLoopFuture<Void>] = []
        slots.forEach { if let channel = $0.channel { closed.append(channel.closeFuture) } }
        let allClosed = EventLoopFuture.andAllComplete(closed, on: eventLoop).assumeIsolated()
        return allClosed.map { [self] in
            deadline.cancel()
            yielded.close()
            // The services refer to this loop.
            (services, prefaces) = ([], [])
        }.nonisolated()
    }
}
