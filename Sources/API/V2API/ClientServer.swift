internal import ClientPort
internal import Cluster
internal import HTTPServer
internal import Logging
internal import MemberEngine
internal import Monitoring
internal import NIOCore
internal import RaftModel
internal import StateMachine
internal import V2Store

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Musl)
    internal import Musl
#endif

/// Serves the v2 API on one event loop. Everything is called on that loop.
///
/// See `V2API` for how a request travels.
final class ClientServer: LoopService {
    let loop: ClientLoop
    let engine: EngineAccess
    let eventLoop: any EventLoop
    let configuration: ClientServerConfiguration
    let shared: SharedState
    let origins: CrossOrigins
    let hostNames: HostNames
    let advertisedURLs: [String]
    /// nil if all paths are a member's.
    let router: (any RequestRouter)?
    lazy var foreignRoutes = configuration.foreignAPI?.makeRoutes(on: loop)
    let foreignBytesMax: Int
    let servesV2: Bool
    let events: EventSender
    let meter = RequestMeter()
    let reads: ReadCounter
    let log = Logger(label: "etcdhttp")
    let authLog = Logger(label: "auth")
    var gate: AuthGate
    /// Describes the request that was handled last.
    var current = RequestStart()

    // Memory used again for each request; see `ByteWriter`.
    var pathScratch = ByteWriter()
    var keyScratch = ByteWriter()
    var formScratch = ByteWriter()
    var body = ByteWriter()
    var listing = ListingWriter()
    var encoder: AnswerEncoder

    init(
        _ loop: ClientLoop, _ member: EngineConfiguration,
        _ configuration: ClientServerConfiguration, _ shared: SharedState,
        router: (any RequestRouter)?
    ) {
        (self.loop, engine, eventLoop) = (loop, loop.engine, loop.eventLoop)
        (self.configuration, self.shared, self.router) = (configuration, shared, router)
        foreignBytesMax = configuration.foreignAPI?.bodyBytesMax ?? 0
        servesV2 = configuration.servesV2
        events = EventSender(loop, configuration)
        reads = ReadCounter(loop.engine.local)
        gate = AuthGate(shared.credentials)
        origins = CrossOrigins(configuration.connections.allowedOrigins)
        hostNames = HostNames(configuration.connections.hostNames)
        advertisedURLs = member.attributes.clientURLs
        encoder = AnswerEncoder(clusterID: member.cluster.rawValue, origins: origins)
    }

    // MARK: - LoopService

    /// The most that is read from one connection in a turn.
    private static let readBytesMax = 16 << 10

    func accept(_ channel: any Channel, isSecure: Bool) throws {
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

    func refuse(_ channel: any Channel) throws {
        try channel.pipeline.syncOperations.addHandler(ConnectionRefusal(limit: loop.counts.limit))
    }

    func willDeliver(_ answers: [(Ticket, Outcome)]) {
        if engine.authRevision != gate.watchesRevision { recheckWatches() }
        if let router { followUp(answers, router) }
    }

    func deliver(_ changes: StateChanges) {
        if !changes.v2EndedWatches.isEmpty { endWatches(in: changes) }
        events.send(changes.v2Notifications)
        if !changes.v2CutStreams.isEmpty { endStreams(changes.v2CutStreams) }
    }

    func willStop() { events.sendWaiting() }

    func releaseUnusedMemory() {
        pathScratch.giveBack()
        keyScratch.giveBack()
        formScratch.giveBack()
        body.giveBack()
        events.sharedEvent.giveBackScratch()
        events.limitBacklog()
    }

    // MARK: - Connections

    /// Returns the connection in the ticket's slot, which may be a later one than the ticket's.
    func connection(of ticket: Ticket) -> ConnectionHandler? {
        loop.connection(of: ticket) as? ConnectionHandler
    }

    func cutReader() {
        loop.counts.countStalled()
        let timeout = configuration.connections.unreadAnswerTimeout
        log.warning(
            "closed a client's connection: it took nothing of its answer for \(timeout)")
    }

    /// A client speaks TLS to a port without it.
    func sawTLS(from address: SocketAddress?) {
        log.warning("\(DecoderLeftover.complaintOfTLS(from: address))")
    }

    /// Reads the clock that costs least.
    static func unixSeconds() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME_COARSE, &time)
        return Int64(time.tv_sec)
    }
}

extension EngineAccess {
    var tree: Tree { view.v2Tree }
}
