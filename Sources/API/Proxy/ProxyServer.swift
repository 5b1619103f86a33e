package import Addresses
internal import HTTPServer
internal import Logging
internal import LogOutput
internal import Metrics
package import NIOCore
internal import NIOHTTP1
internal import Platform
package import StorageIO
internal import TextFormats

/// A proxy: accepts client connections and owns the connection pool and the endpoints.
///
/// Call everything on the event loop. The owner binds the ports, passes each accepted connection to
/// `initialize`, and calls `start` once all ports are bound.
package final class ProxyServer {
    package let configuration: ProxyConfiguration
    let eventLoop: any EventLoop
    let pool: BackendPool
    var meter = ProxyMeter()
    private var selector: EndpointSelector
    private var refresh: EndpointRefresh?
    private let directory: ProxyDirectory<PosixStorage>?
    private let learnt: [EndpointURL]
    private var own = OwnEndpoints(listening: [])
    let origins: CrossOrigins
    private let hostNames: HostNames
    /// The member that has begun to refuse requests for keys.
    private var refusing: (url: EndpointURL, since: Int64, last: Int64)?
    /// This proxy's name in the `Via` header.
    let name: String
    private let startedAt = WallClock.unixNanoseconds
    private let log = Logger(label: Proxy.logLabel)

    private var connections: [ObjectIdentifier: FrontHandler] = [:]
    private var slowReaders: SlowReaders?
    /// The memory of the requests that are not answered yet.
    var requestBytes = 0
    private var idleCheck: RepeatedTask?
    private(set) var isStopping = false
    private var stopped: EventLoopPromise<Void>?
    private var hasStopped = false

    /// - Parameters:
    ///   - learnt: saved peer URLs, which are asked before the configured ones.
    ///   - directory: where to save peer URLs, or nil not to save them.
    package init(
        _ configuration: ProxyConfiguration, learnt: [EndpointURL] = [],
        directory: ProxyDirectory<PosixStorage>? = nil, eventLoop: any EventLoop
    ) {
        self.configuration = configuration
        (self.learnt, self.directory, self.eventLoop) = (learnt, directory, eventLoop)
        pool = BackendPool(configuration, eventLoop: eventLoop)
        selector = EndpointSelector(failureWait: configuration.failureWait.inNanoseconds)
        slowReaders = configuration.unreadBytesMax.map(SlowReaders.init)
        origins = CrossOrigins(configuration.port.allowedOrigins)
        hostNames = HostNames(configuration.port.hostNames)
        name = "kvd-proxy-\(String(UInt64.random(in: .min ... .max), radix: 16))"
    }

    /// Starts to fetch the endpoints and keeps them up to date.
    ///
    /// - Parameter listening: this proxy's URLs with the ports that were bound.
    package func start(listening: [EndpointURL]) {
        eventLoop.assertInEventLoop()
        own = OwnEndpoints(listening: listening)
        let refresh = EndpointRefresh(
            configuration, learnt: learnt, directory: directory, eventLoop: eventLoop,
            hasEndpoints: { [unowned self] in !candidates.isEmpty },
            onEndpoints: { [unowned self] urls in updateEndpoints(urls) })
        self.refresh = refresh
        refresh.start()
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        idleCheck = eventLoop.scheduleRepeatedTask(
            initialDelay: idleCheckInterval, delay: idleCheckInterval
        ) { _ in bound.value.look() }
    }

    /// Sets up an accepted connection.
    package func initialize(_ channel: any Channel, isSecure: Bool = false) throws {
        guard hasRoom() else {
            return try channel.pipeline.syncOperations.addHandler(
                ConnectionRefusal(limit: configuration.port.connectionsMax, by: "proxy"))
        }
        try channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
        let unsentMax = ProxyConfiguration.unsentBytesMax
        try channel.syncOptions?.setOption(
            .writeBufferWaterMark, value: .init(low: unsentMax / 2, high: unsentMax))
        channel.limitUnsentBytes(to: 2 * unsentMax)
        try channel.syncOptions?.setOption(.tcpOption(.tcp_nodelay), value: 1)
        var framing = HTTPResponseEncoder.Configuration()
        framing.automaticallySetFramingHeaders = false
        let leftover = DecoderLeftover()
        let decoder = RequestDecoder(configuration.port, leftover: leftover)
        try channel.pipeline.syncOperations.addHandlers(
            HTTPResponseEncoder(configuration: framing), ByteToMessageHandler(decoder),
            FrontHandler(self, leftover, isSecure: isSecure))
    }

    /// Stops accepting requests and lets pending ones finish within `stopTimeout`. The future
    /// succeeds once all connections have ended.
    package func stop() -> EventLoopFuture<Void> {
        eventLoop.assertInEventLoop()
        let stopped = self.stopped ?? eventLoop.makePromise(of: Void.self)
        guard self.stopped == nil else { return stopped.futureResult }
        self.stopped = stopped
        isStopping = true
        refresh?.stop()
        idleCheck?.cancel()
        for connection in connections.values { connection.stop() }
        let timeout = TimeAmount(configuration.port.stopTimeout)
        let deadline = eventLoop.assumeIsolated().scheduleTask(in: timeout) { [self] in
            for connection in connections.values { connection.closeNow() }
        }
        endIfEmpty()
        return stopped.futureResult.assumeIsolated().map { [pool] in
            deadline.cancel()
            pool.closeAll()
        }.nonisolated()
    }

    private func endIfEmpty() {
        guard connections.isEmpty, let stopped, !hasStopped else { return }
        hasStopped = true
        stopped.succeed()
    }

    // MARK: - Connections

    var now: Int64 { Int64(NIODeadline.now().uptimeNanoseconds) }

    var date: String { CivilTime.now.httpDate }

    var keptBytesMax: Int {
        min(ProxyConfiguration.keptBytesMax, configuration.requestBytesMax)
    }

    var writeTimeout: TimeAmount? { configuration.writeTimeout.map { TimeAmount($0) } }
    var readTimeout: TimeAmount? { configuration.readTimeout.map { TimeAmount($0) } }

    func add(_ connection: FrontHandler) {
        connections[ObjectIdentifier(connection)] = connection
        if isStopping { connection.closeNow() }
    }

    func remove(_ connection: FrontHandler) {
        connections[ObjectIdentifier(connection)] = nil
        slowReaders?.remove(connection)
        endIfEmpty()
    }

    /// Returns whether another client can be served. If necessary, closes the connection that has
    /// been idle for the longest time.
    private func hasRoom() -> Bool {
        let port = configuration.port
        guard connections.count >= port.connectionsMax else { return true }
        let oldest = connections.values.filter(\.isIdle)
            .min { $0.lastUsedAt < $1.lastUsedAt }
        guard let oldest,
            now - oldest.lastUsedAt >= port.idleBeforeEviction.inNanoseconds
        else {
            log.warning(
                "refused a client: \(port.connectionsMax) connections are open (--max-connections)")
            return false
        }
        oldest.close(.total(.zero))
        return true
    }

    /// Warns about a client that uses TLS on a port without it.
    func sawTLS(from address: SocketAddress?) {
        log.warning("\(DecoderLeftover.complaintOfTLS(from: address))")
    }

    func cutReader() {
        meter.cutReaders += 1
        log.warning(
            """
            closed a client's connection: it read nothing of its answer for \
            \(configuration.port.unreadAnswerTimeout)
            """
        )
    }

    var hasTooManyRequestBytes: Bool { requestBytes > configuration.unreadBytesMax ?? .max }

    func cutSender(_ connection: FrontHandler) {
        log.warning(
            """
            closed a client's connection: unfinished requests take too much memory. Look for slow \
            clients with large requests, or raise the memory limit
            """)
        connection.reset()
    }

    func wrote(_ bytes: Int, to connection: FrontHandler) {
        for reader in slowReaders?.wrote(bytes, to: connection) ?? [] {
            meter.cutReaders += 1
            log.warning(
                """
                closed a client's connection: unread responses take too much memory. Look for \
                clients that do not read, or raise the memory limit
                """)
            reader.reset()
        }
    }

    /// Short compared with the shortest timeout.
    private var idleCheckInterval: TimeAmount {
        let limits = [configuration.writeTimeout, configuration.readTimeout].compactMap { $0 }
        let shortest = limits.min().map { TimeAmount($0) } ?? .seconds(4)
        return min(.seconds(1), max(.milliseconds(10), .nanoseconds(shortest.nanoseconds / 4)))
    }

    private func look() {
        let now = now
        for connection in connections.values { connection.checkTimeouts(now: now) }
        pool.closeUnused(endpoints: selector.urls)
    }

    // MARK: - Endpoints

    /// In nanoseconds.
    var patienceMin: Int64 { configuration.patienceMin.inNanoseconds }
    /// After a longer time, an error begins a new run.
    private static let refusalGapMax: Int64 = 60_000_000_000

    var candidates: [EndpointURL] { selector.candidates(now: now) }

    var noCandidates: Refusal {
        let resting = selector.endpoints.compactMap { endpoint in
            endpoint.failure.map { Refusal.Try(url: endpoint.url, problem: $0.problem) }
        }
        guard resting.isEmpty else { return .allRest(resting) }
        return .noEndpoints(lastAnswer: refresh?.problem ?? "waiting for the first answer")
    }

    /// Replaces the endpoints by the client URLs from the cluster.
    func updateEndpoints(_ urls: [EndpointURL]) {
        // A member's unix socket is on its own machine. Here that name may be another program's.
        let isBesideMembers = configuration.seeds.contains(where: \.isUnixSocket)
        let others = urls.filter { url in
            if url.isUnixSocket, !isBesideMembers { return false }
            guard own.contains(url) else { return true }
            log.notice("ignored endpoint \(url): it is this proxy")
            return false
        }
        // Members without client URLs have not started yet. The known endpoints may still work.
        guard !others.isEmpty else {
            return log.warning("the members have not published any client URLs")
        }
        // Shuffled, so that the cluster's proxies use different members.
        if selector.update(others.shuffled()) {
            let list = selector.urls.map(\.description.quotedAsGo).joined(separator: " ")
            log.info("endpoints found [\(list)]")
        }
    }

    func failed(_ attempt: Refusal.Try) {
        meter.failedEndpoints += 1
        selector.failed(attempt.url, attempt.problem, now: now)
        log.warning("marked endpoint \(attempt.url) unavailable: \(attempt.problem)")
        refresh?.refreshSoon()
    }

    /// Handles an endpoint's answer. Returns the reason to skip the endpoint, or nil if it works.
    func answered(_ url: EndpointURL, _ status: HTTPResponseStatus) -> String? {
        guard status == .loopDetected else {
            selector.worked(url)
            return nil
        }
        return "it leads back to this proxy, or to another one"
    }

    /// A member that is frozen or cut off from its peers still accepts connections.
    func leftUnserved(by url: EndpointURL) { selector.demote(url) }

    /// A member with a fault of its own refuses at once. Any member refuses some requests, so only
    /// errors without a successful write between them count.
    ///
    /// - Parameter outlastsGaps: the proxy would have noticed each successful write of this client.
    func keysRefused(by url: EndpointURL, outlastsGaps: Bool) {
        let run = refusing.flatMap {
            $0.url == url && (outlastsGaps || now - $0.last < Self.refusalGapMax) ? $0 : nil
        }
        let since = run?.since ?? now
        refusing = now - since < patienceMin ? (url, since, now) : nil
        if refusing == nil { selector.demote(url) }
    }

    func keysWritten() { refusing = nil }

    func refused(_ refusal: Refusal, _ method: String) {
        meter.refused(method, refusal.label)
        // Omits the endpoints' errors, which differ each time and would keep lines from being
        // merged.
        log.warning("no answer to a client: \(refusal.label)")
    }

    // MARK: - Local answers

    /// Returns the proxy's own answer, or nil to forward the request. The order is etcd's: a
    /// read-only proxy serves metrics, and refuses all methods but GET.
    func localAnswer(to head: HTTPRequestHead, isSecure: Bool) -> LocalAnswer? {
        if !isSecure, !hostNames.admits(head.headers) {
            return .misdirected(HostNames.refusal(head.headers))
        }
        let path = head.uri.prefix { $0 != "?" }
        if path == "/metrics" { return .metrics(metrics()) }
        if configuration.isReadOnly, head.method != .GET { return .notImplemented }
        if head.method == .OPTIONS { return .options }
        if path == "/v2/config/local/proxy" {
            return head.method == .GET
                ? .endpoints(selector.available(now: now)) : .notAllowed("GET")
        }
        if head.method == .CONNECT { return .malformed("") }
        return ForwardedHead.hasPassed(name, head.headers) ? .loop : nil
    }

    func answer(to fault: RequestFault) -> LocalAnswer {
        guard case .unknownMethod(_, _, let grant) = fault else { return LocalAnswer(fault) }
        if configuration.isReadOnly { return .notImplemented }
        var answer = LocalAnswer(fault)
        answer.fields += origins.fields(of: grant)
        return answer
    }

    private func metrics() -> MetricsPage {
        var page = MetricsPage()
        meter.write(into: &page)
        page.gauge(
            "kvd_proxy_client_connections", "Open client connections.",
            UInt64(connections.count))
        page.gauge(
            "kvd_proxy_member_connections", "Open connections to members.", UInt64(pool.count))
        page.gauge("kvd_proxy_endpoints", "Endpoints known.", UInt64(selector.urls.count))
        page.gauge(
            "kvd_proxy_endpoints_available", "Endpoints that are not skipped after a failure.",
            UInt64(selector.available(now: now).count))
        ProcessFigures.read().write(into: &page, startedAtUnixSeconds: Double(startedAt) / 1e9)
        return page
    }

    /// Adds the headers of the proxy's own `--cors` setting, which replace the member's.
    func addCrossOrigins(to headers: inout HTTPHeaders, of head: HTTPRequestHead) {
        for (name, value) in crossOrigins(of: head) {
            headers.replaceOrAdd(name: name, value: value)
        }
    }

    func crossOrigins(of head: HTTPRequestHead) -> [(name: String, value: String)] {
        origins.isEmpty ? [] : origins.fields(for: head.headers.first(name: "Origin"))
    }
}
