package import ClientPort
internal import Cluster
internal import HTTPServer
internal import Logging
package import MemberEngine
package import NIOCore
internal import RaftModel
package import StateMachine
internal import Glibc

/// Serves the routes on one event loop. Everything is called on that loop.
package final class RouteService: LoopService {
    static let log = Logger(label: "etcdhttp")

    let loop: ClientLoop
    let settings: RouteSettings
    let limits: ConnectionLimits
    let origins: CrossOrigins
    let webPages: WebPageGuard
    /// Whether `webPages` has to see requests without an `Origin`, too.
    let checksHosts: Bool
    let root: any RootRoutes
    let mountedBytesMax: Int
    lazy var mountedRoutes = mounted?.makeRoutes(on: loop)
    var encoder: AnswerEncoder
    /// For decoded paths, and for the bodies of refusals.
    var scratch = ByteWriter()

    private let mounted: (any MountedAPI)?

    init(
        _ loop: ClientLoop, _ member: EngineConfiguration, _ settings: RouteSettings,
        root: any RootRoutes, mounted: (any MountedAPI)?
    ) {
        (self.loop, self.settings, limits) = (loop, settings, loop.limits)
        (self.root, self.mounted) = (root, mounted)
        mountedBytesMax = mounted?.bodyBytesMax ?? 0
        origins = CrossOrigins(limits.allowedOrigins)
        webPages = WebPageGuard(
            hostNames: HostNames(limits.hostNames), advertisedURLs: member.attributes.clientURLs)
        checksHosts = !webPages.hostNames.admitsAll
        encoder = AnswerEncoder(clusterID: member.cluster.rawValue, origins: origins)
    }

    // MARK: - Connections

    package func accept(_ channel: any Channel, isSecure: Bool, _ choice: ProtocolChoice) throws {
        let leftover = DecoderLeftover()
        try channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
        try Self.setReadSize(of: channel, isSmall: false)
        try Self.setQueueSize(of: channel, to: settings.writableBytesMax)
        let connection = ClientConnection(self, leftover, isSecure: isSecure)
        let reader = RequestReader(
            limits, formBytesMax: settings.formBytesMax, leftover, receiver: .connection(connection)
        )
        try channel.pipeline.syncOperations.addHandlers([reader, connection])
    }

    /// Sets the unsent bytes above which a channel is not writable.
    static func setQueueSize(of channel: any Channel, to bytes: Int) throws {
        try channel.syncOptions?.setOption(
            .writeBufferWaterMark, value: .init(low: max(1, bytes / 2), high: bytes))
    }

    /// Sets the most that is read from a connection at once. A channel keeps its largest buffer.
    static func setReadSize(of channel: any Channel, isSmall: Bool) throws {
        // The decoder parses a whole read at once, and chunks of one byte take a microsecond each.
        try channel.syncOptions?.setOption(
            .recvAllocator,
            value: AdaptiveRecvByteBufferAllocator(
                minimum: 64, initial: 1024, maximum: isSmall ? 2 << 10 : 16 << 10))
    }

    package func refuse(_ channel: any Channel) throws {
        try channel.pipeline.syncOperations.addHandler(
            ConnectionRefusal(limit: loop.counts.limit, cause: loop.counts.cause))
    }

    /// The limit of a request's target and headers together.
    package var headerBytesMax: Int { limits.headerBytesMax }

    /// Returns the connection that serves the request of a stream.
    package func accept(_ stream: any HTTPStream, isSecure: Bool) -> ClientConnection {
        let connection = ClientConnection(self, DecoderLeftover(), isSecure: isSecure)
        connection.attach(stream)
        return connection
    }

    /// Returns the rest of the path if the target is one of the mounted API.
    func mountedPath(of request: ClientRequest) -> String? {
        guard let mounted else { return nil }
        return request.head.target.withUnsafeReadableBytes { line in
            scratch.removeAll()
            guard let target = RequestTarget.parse(line, scratch: &scratch), !target.needsCleaning,
                let prefix = mounted.pathPrefixes.first(where: { target.path.starts(with: $0.utf8) }
                )
            else { return nil }
            // No route is as long, and a long text can be slow to look up.
            let rest = target.path.dropFirst(prefix.utf8.count).prefix(256)
            return String(decoding: rest, as: UTF8.self)
        }
    }

    func cutReader() {
        loop.counts.countStalled()
        let timeout = limits.unreadAnswerTimeout
        Self.log.warning(
            "closed a client's connection: it read nothing of its answer for \(timeout)")
    }

    /// Reads the clock that costs least.
    static func unixSeconds() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME_COARSE, &time)
        return Int64(time.tv_sec)
    }

    // MARK: - LoopObserver

    package func willDeliver(_ answers: [(Ticket, Outcome)]) { root.willDeliver(answers) }
    package func deliver(_ changes: StateChanges) { root.deliver(changes) }
    package func willStop() { root.willStop() }

    package func releaseUnusedMemory() {
        scratch.giveBack()
        root.releaseUnusedMemory()
    }
}
