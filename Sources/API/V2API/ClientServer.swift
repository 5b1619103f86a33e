internal import Cluster
internal import HTTPServer
internal import MemberEngine
internal import V2Store
internal import Logging
internal import LogOutput
internal import NIOCore
internal import NIOHTTP1
internal import Platform
internal import RaftModel
internal import Synchronization

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Musl)
    internal import Musl
#endif

/// The client connections of one event loop. Everything is called on that loop.
///
/// `ClientPort` makes one for each loop that serves clients. See `V2API` for how a request
/// travels.
final class ClientServer {
    let engine: EngineAccess
    let configuration: ClientServerConfiguration
    let eventLoop: any EventLoop
    let shared: SharedPortState
    let origins: CrossOrigins
    let hostNames: HostNames
    let advertisedURLs: [String]

    /// The connections by their place, which their tickets name. A free place keeps the number of
    /// the next request, so that no ticket is used twice.
    private var places: [Place] = []
    private var freePlaces: [UInt32] = []
    private let firstPlace: UInt32
    /// Connections that have something to send.
    private var unflushed: [ConnectionHandler] = []
    /// Watchers that are still to be told of an event.
    var notificationsWaiting = NotificationQueue()
    /// Streams that have events to send, in the order of their turns.
    var streamsWaiting = CircularBuffer<ConnectionHandler>()
    var willTellMore = false
    var deferred = DeferredConnections()
    private let wake: () -> Void
    private var hasWork = false
    private var willHandOver = false
    private(set) var isStopping = false

    /// nil if all paths are a member's. Set before the first connection.
    var router: (any RequestRouter)?
    var meter = RequestMeter()
    let log = Logger(label: "etcdhttp")
    /// Monotonic nanoseconds of the last tick or request; the connections' time-outs count from it.
    var loopTime = MachineClock.monotonicNanoseconds
    private var patrolledAt: Int64 = 0
    /// When the engine was told the time last, at the earliest.
    private var advancedAt = MachineClock.monotonicNanoseconds
    var busyPolling = BusyPolling()
    var gate: AuthGate
    let authLog = Logger(label: "auth")
    /// The kind of the request that was handled last.
    var asked = RequestMeter.Start()

    // Memory used again for each request; see `ByteWriter`.
    var pathScratch = ByteWriter()
    var keyScratch = ByteWriter()
    var formScratch = ByteWriter()
    var body = ByteWriter()
    var listing = ListingWriter()
    var encoder: AnswerEncoder
    var sharedEvent = SharedEvent()

    private struct Place {
        var connection: ConnectionHandler?
        var nextNumber: UInt32
    }

    /// - Parameters:
    ///   - member: the engine's configuration.
    ///   - threadNumber: of the client thread, for tickets.
    ///   - wake: called once for each batch of requests, if `engine` is on this loop.
    init(
        _ engine: EngineAccess, _ member: EngineConfiguration, _ eventLoop: any EventLoop,
        _ configuration: ClientServerConfiguration, _ shared: SharedPortState,
        threadNumber: Int = 0, wake: @escaping () -> Void = {}
    ) {
        (self.engine, self.eventLoop, self.wake) = (engine, eventLoop, wake)
        (self.configuration, self.shared) = (configuration, shared)
        firstPlace = UInt32(threadNumber) << Ticket.placeBits
        gate = AuthGate(shared.credentials)
        origins = CrossOrigins(configuration.connections.allowedOrigins)
        hostNames = HostNames(configuration.connections.hostNames)
        advertisedURLs = member.attributes.clientURLs
        encoder = AnswerEncoder(clusterID: member.cluster.rawValue, origins: origins)
    }

    // MARK: - Port

    /// Called at least each half second. About once a second it looks at the connections.
    func tick() {
        let now = MachineClock.monotonicNanoseconds
        (loopTime, advancedAt) = (now, now)
        if case .remote(let remote) = engine { remote.refresh() }
        guard now - patrolledAt >= 1_000_000_000 else { return }
        patrolledAt = now
        for place in places { place.connection?.patrol(now: now) }
        giveBackScratch()
        flush()
    }

    private func giveBackScratch() {
        pathScratch.giveBack()
        keyScratch.giveBack()
        formScratch.giveBack()
        body.giveBack()
        sharedEvent.giveBackScratch()
    }

    /// Takes what the engine has sent to this client thread.
    func receive(_ deliveries: [ClientDelivery]) {
        if case .remote(let remote) = engine { remote.refresh() }
        for delivery in deliveries {
            if hasToRecheckWatches { recheckWatches() }
            for (ticket, reply) in delivery.watches { take(reply, ticket) }
            deliver(answers: delivery.answers, notifications: delivery.notifications)
            if let ended = delivery.endedWatches { endWatches(ended) }
            for (ticket, reply) in delivery.pages { take(reply, ticket) }
        }
        flush()
    }

    private func take(_ reply: WatchReply, _ ticket: Ticket) {
        let isTaken = connection(at: ticket.connection)?.take(reply, number: ticket.request)
        guard isTaken != true else { return }
        // The watch was ended while the engine registered it.
        cancelWatch(ticket: ticket)
    }

    func cancelWatch(ticket: Ticket) {
        engine.cancelWatch(ticket: ticket)
        if case .remote = engine { scheduleHandOver() }
    }

    private func take(_ reply: PageReply, _ ticket: Ticket) {
        let isTaken = connection(at: ticket.connection)?.take(reply, number: ticket.request)
        if isTaken != true, case .stream(let opening) = reply { opening.release() }
    }

    /// Delivers the outcome of a pump of the engine. On return all answers and the first events are
    /// on their way.
    func deliver(answers: [(Ticket, Outcome)], notifications: [Notification]) {
        eventLoop.assertInEventLoop()
        if hasToRecheckWatches { recheckWatches() }
        if let router { followUp(answers, router) }
        for (ticket, outcome) in answers {
            connection(at: ticket.connection)?.take(outcome, number: ticket.request)
        }
        flush()
        tell(notifications)
        // Only after reads: a write still needs the log's thread, and there may be two processors.
        if answers.count == 1, notifications.isEmpty, case .readable = answers[0].1 {
            connection(at: answers[0].0.connection)?.awaitNext()
        }
    }

    /// Whether users, roles or the switch of auth have changed since the watches were checked.
    var hasToRecheckWatches: Bool { engine.authRevision != gate.watchesRevision }

    /// Ends watches that the store gave up. The answer began with a 200, so the error is its body.
    func endWatches(_ ended: EndedWatches) {
        tellAll()
        sharedEvent.encode(
            error: .eventIndexCleared,
            cause: "this member's state was replaced by a snapshot of the leader, whose history "
                + "begins at \(ended.oldestIndex)", index: ended.storeIndex)
        // A request that waits behind a watch may encode another event.
        let last = sharedEvent
        sharedEvent.forget()
        for watcher in ended.watchers {
            let ticket = Ticket(watcher)
            connection(at: ticket.connection)?.endWatch(last, number: ticket.request)
            meter.endedWatch()
        }
        flush()
    }

    /// Ends a stream that was not told of all past events before the history dropped them.
    func endWatch(of connection: ConnectionHandler, number: UInt32, _ error: StoreError) {
        sharedEvent.encode(
            error: error.code, cause: String(decoding: error.cause, as: UTF8.self),
            index: error.index)
        let last = sharedEvent
        sharedEvent.forget()
        connection.endWatch(last, number: number)
        meter.clearedWatch()
    }

    /// Ends the watches whose access is over. The error is the end of the body.
    func endWatches(where isOver: (WatchAccess?) -> Bool) {
        tellAll()
        sharedEvent.encode(error: .unauthorized, cause: AuthGate.deniedText, index: 0)
        // A request that waits behind a watch may encode another event.
        let last = sharedEvent
        sharedEvent.forget()
        for place in places { place.connection?.endWatch(last, where: isOver) }
        flush()
    }

    /// Cuts all watches off, takes no new requests, and closes each connection when what it waits
    /// for was answered.
    func stop() {
        isStopping = true
        tellAll()
        for place in places { place.connection?.stop() }
        flush()
    }

    /// To be called after `stop`. Succeeds when all connections have closed, and cuts those that
    /// are still open after `stopTimeout`.
    func drain() -> EventLoopFuture<Void> {
        let timeout = TimeAmount(configuration.connections.stopTimeout)
        let deadline = eventLoop.assumeIsolated().scheduleTask(in: timeout) { [self] in
            for place in places { place.connection?.cut() }
        }
        let closed = places.compactMap { $0.connection?.context?.channel.closeFuture }
        return EventLoopFuture.andAllComplete(closed, on: eventLoop).map { deadline.cancel() }
    }

    // MARK: - Connections

    /// Returns the connection's number in tickets, and the number of its first request.
    func add(_ connection: ConnectionHandler) -> (place: UInt32, firstNumber: UInt32) {
        shared.addConnection()
        if let place = freePlaces.popLast() {
            places[Int(place)].connection = connection
            return (firstPlace | place, places[Int(place)].nextNumber)
        }
        places.append(Place(connection: connection, nextNumber: 0))
        return (firstPlace | UInt32(places.count - 1), 0)
    }

    func remove(place: UInt32, nextNumber: UInt32) {
        let place = place & Ticket.placeMask
        precondition(places[Int(place)].connection != nil, "a connection is removed once")
        places[Int(place)] = Place(connection: nil, nextNumber: nextNumber)
        freePlaces.append(place)
        shared.removeConnection()
    }

    func connection(at place: UInt32) -> ConnectionHandler? {
        let place = Int(place & Ticket.placeMask)
        return place < places.count ? places[place].connection : nil
    }

    /// Whether another connection may be served. Makes room by ending the connection of this loop
    /// that has been idle for the longest.
    private func hasRoom() -> Bool {
        let limit = configuration.connections.connectionsMax
        if shared.connectionsCount < limit { return true }
        let now = MachineClock.monotonicNanoseconds
        var oldest: ConnectionHandler?
        for place in places {
            guard let connection = place.connection, connection.isIdle else { continue }
            if oldest.map({ connection.lastUsedAt < $0.lastUsedAt }) ?? true { oldest = connection }
        }
        guard let oldest,
            now - oldest.lastUsedAt >= configuration.connections.idleBeforeEviction.inNanoseconds
        else {
            meter.refusedConnection()
            log.warning("refused a client: \(limit) connections are open (--max-connections)")
            return false
        }
        meter.evictedConnection()
        oldest.evict()
        return true
    }

    func cutReader() {
        meter.cutReader()
        let timeout = configuration.connections.unreadAnswerTimeout
        log.warning(
            "closed a client's connection: it took nothing of its answer for \(timeout)")
    }

    /// A client speaks TLS to a port without it.
    func sawTLS(from address: SocketAddress?) {
        log.warning("\(DecoderLeftover.complaintOfTLS(from: address))")
    }

    // MARK: - Batches

    /// `connection` has bytes to send; they go with the next flush.
    func willFlush(_ connection: ConnectionHandler) { unflushed.append(connection) }

    var unflushedCount: Int { unflushed.count }

    /// The engine has been given something to do.
    func gaveWork() { hasWork = true }

    /// Ends a batch: sends the answers, and wakes the engine if it has work.
    func flush() {
        while let connection = unflushed.popLast() { connection.flush() }
        guard hasWork else { return }
        hasWork = false
        if case .remote = engine { scheduleHandOver() } else { wake() }
    }

    private func scheduleHandOver() {
        guard !willHandOver else { return }
        willHandOver = true
        // After all sockets that have input in this turn.
        eventLoop.assumeIsolated().execute { [self] in handOver() }
    }

    /// Sends the requests of this turn to the engine.
    func handOver() {
        willHandOver = false
        if case .remote(let remote) = engine { remote.handOver() }
    }

    /// A request begins.
    func noteRequest() {
        switch engine {
        case .direct(let engine, _):
            // If the process stood still, requests may come before the next tick. The engine must
            // not count their time from before.
            if loopTime - advancedAt > 1_000_000_000 {
                advancedAt = loopTime
                engine.advance()
            }
            engine.noteClient()
        case .remote(let remote):
            remote.refresh()
            remote.activity.countRequest()
        }
    }

    /// Reads the clock that costs least.
    static func unixSeconds() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME_COARSE, &time)
        return Int64(time.tv_sec)
    }
}

extension Ticket {
    /// A watcher has the name of the request that asked for it.
    init(_ watcher: WatcherID) {
        self.init(
            connection: UInt32(truncatingIfNeeded: watcher.rawValue >> 32),
            request: UInt32(truncatingIfNeeded: watcher.rawValue))
    }

    var watcher: WatcherID { WatcherID(UInt64(connection) << 32 | UInt64(request)) }
}

extension ClientServer {
    /// The most that is read from one connection in a turn.
    private static let readBytesMax = 16 << 10

    /// Sets up an accepted connection of this event loop.
    ///
    /// - Parameter isSecure: the channel speaks TLS.
    func initialize(_ channel: any Channel, isSecure: Bool = false) throws {
        guard hasRoom() else {
            return try channel.pipeline.syncOperations.addHandler(
                ConnectionRefusal(limit: configuration.connections.connectionsMax))
        }
        let leftover = DecoderLeftover()
        try channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
        // The decoder parses a whole read at once, and chunks of one byte take a microsecond each.
        try channel.syncOptions?.setOption(
            .recvAllocator,
            value: AdaptiveRecvByteBufferAllocator(
                minimum: 64, initial: 1024, maximum: Self.readBytesMax))
        let high = min(configuration.pipelinedBytesMax, configuration.unsentBytesMax)
        try channel.syncOptions?.setOption(
            .writeBufferWaterMark, value: .init(low: max(1, high / 2), high: high))
        let connection = ConnectionHandler(self, leftover, isSecure: isSecure)
        let reader = RequestReader(
            configuration.connections, formBytesMax: configuration.formBytesMax, leftover,
            take: connection.take)
        try channel.pipeline.syncOperations.addHandlers([reader, connection])
    }
}
