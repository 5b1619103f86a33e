internal import Addresses
internal import HTTPServer
internal import NIOCore
internal import NIOHTTP1
internal import TextFormats

/// A client connection. Forwards or answers its requests one after the other. `Exchange` decides
/// what happens to each.
///
/// Pipelined requests wait in `queue`, and reading pauses meanwhile. Each side is read only while
/// the other side accepts data, and a request begins only while the client accepts data.
final class FrontHandler: ChannelDuplexHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundIn = Never
    typealias OutboundOut = HTTPServerResponsePart

    /// The request in progress.
    struct Current {
        let head: HTTPRequestHead
        var exchange: Exchange
        var framing: ForwardedHead.Framing
        let startedAt: Int64
        let isWatch: Bool
        var backend: BackendConnection?
        /// The proxy's own answer, sent once the whole request was received.
        var local: LocalAnswer?
        var status: UInt = 0
        /// Whether the end of the connection marks the end of the body.
        var endsWithConnection = false
        /// When the member had the whole request.
        var sentAt: Int64?
    }

    /// A request up to this size is never cut. The connections limit their number.
    private static let smallBytes = 16 << 10

    let server: ProxyServer
    private let leftover: DecoderLeftover
    private let isSecure: Bool
    var context: ChannelHandlerContext?
    var current: Current?
    private var currentNumber = 0
    /// Parts of pipelined requests.
    var queue = CircularBuffer<HTTPServerRequestPart>(initialCapacity: 4)
    private var isTakingFromQueue = false
    /// The answer to malformed input that follows the queued requests.
    private var fault: LocalAnswer?
    var isReadHeld = false
    /// Whether further input is ignored.
    var isEnding = false
    /// Keeps the death of this process from looking like the end of an HTTP/1.0 body.
    var resetsOnClose = false
    var hasInputEnded = false
    private var partsInRead = 0
    /// The parsed bytes of the requests that are not answered yet.
    private var parsed = (heads: 0, bodies: 0)
    /// This connection's share of `ProxyServer.requestBytes`.
    private var chargedBytes = 0
    var timeouts: ConnectionTimeouts

    init(_ server: ProxyServer, _ leftover: DecoderLeftover, isSecure: Bool) {
        (self.server, self.leftover, self.isSecure) = (server, leftover, isSecure)
        timeouts = ConnectionTimeouts(now: server.now)
    }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        server.add(self)
    }

    func handlerRemoved(context: ChannelHandlerContext) { leave() }

    func channelInactive(context: ChannelHandlerContext) {
        leave()
        context.fireChannelInactive()
    }

    private func leave() {
        guard context != nil else { return }
        context = nil
        noteUnserved()
        current?.backend?.abandon()
        current = nil
        queue.removeAll()
        chargeRequests()
        server.remove(self)
    }

    /// The client has given up, or the member reports an error.
    func noteUnserved() {
        guard let current, let backend = current.backend, let sentAt = current.sentAt,
            current.status == 0, server.now - sentAt >= server.patienceMin, !current.isWatch,
            Self.isPrompt(current.head.uri)
        else { return }
        server.leftUnserved(by: backend.url)
    }

    /// Whether a member in good order responds without a wait.
    private static func isPrompt(_ target: String) -> Bool {
        target.hasPrefix("/v2/") || target.hasPrefix("/version")
            || (target.hasPrefix("/v3") && (target.contains("/kv/") || target.contains("/lease/")))
    }

    /// Whether a member waits without a limit, until the client hangs up.
    private static func isEndless(_ target: String) -> Bool {
        guard target.hasPrefix("/v3") else { return target.contains("wait=true") }
        return ["/watch", "/lock/lock", "/campaign", "/observe"].contains(where: target.hasSuffix)
    }

    // MARK: - From the client

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        partsInRead += 1
        leftover.partsCount += 1
        let part = unwrapInboundIn(data)
        switch part {
        case .head(let head):
            parsed.heads += head.headers.reduce(head.uri.utf8.count) {
                $0 + $1.name.utf8.count + $1.value.utf8.count
            }
        case .body(let bytes): parsed.bodies += bytes.readableBytes
        case .end: break
        }
        queue.append(part)
        processQueue()
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        timeouts.received(
            partsCount: partsInRead, isIdle: isBetweenRequests, hadBytes: leftover.takeHadBytes(),
            now: server.now)
        partsInRead = 0
        current?.backend?.flush()
        context.flush()
        chargeRequests()
        let isReceiving = leftover.heldBytes > 0 || !isBetweenRequests
        if isReceiving, chargedBytes > Self.smallBytes, server.hasTooManyRequestBytes {
            server.cutSender(self)
        }
    }

    /// The decoder has two copies of an unfinished head. Only a part of a long body is kept.
    private func chargeRequests() {
        if current == nil, queue.isEmpty { parsed = (0, 0) }
        let kept =
            min(parsed.heads, 2 * server.configuration.port.headerBytesMax)
            + min(parsed.bodies, server.keptBytesMax)
        let bytes = context == nil ? 0 : kept + 2 * leftover.heldBytes
        server.requestBytes += bytes - exchange(&chargedBytes, with: bytes)
    }

    /// Whether no request is partially received.
    var isBetweenRequests: Bool {
        queue.isEmpty && (current?.exchange.hasEnded ?? true)
    }

    /// Continues after an answer, or when the client accepts data again.
    func resumeRequests() {
        processQueue()
        refuseIfDue()
        chargeRequests()
        resumeReading()
    }

    private func processQueue() {
        // Handling a part may end the request, which calls this method again.
        guard !isTakingFromQueue else { return }
        isTakingFromQueue = true
        defer { isTakingFromQueue = false }
        while !isEnding, takesPart, let part = queue.popFirst() { process(part) }
        if isEnding { queue.removeAll() }
    }

    private var takesPart: Bool { current.map { !$0.exchange.hasEnded } ?? canTake }

    /// Whether the next request waits until the client has read earlier answers.
    private var awaitsReader: Bool { current == nil && !queue.isEmpty }

    private func process(_ part: HTTPServerRequestPart) {
        switch part {
        case .head(var head):
            head.headers.trimValues()
            begin(head)
        case .body(let bytes):
            guard current?.exchange.received(bytes) == true else { return }
            current?.backend?.send(bytes)
        case .end:
            if queue.isEmpty { timeouts.ended() }
            if current?.exchange.ended() == true {
                endForwarding()
                current?.backend?.flush()
                passOnEndOfInput()
            }
            if let local = current?.local { answer(local) }
        }
    }

    private func endForwarding() {
        current?.backend?.endRequest()
        current?.sentAt = server.now
    }

    /// The client may have given up. The member has to know, so that it drops a write that waits
    /// for a leader.
    private func passOnEndOfInput() {
        guard hasInputEnded, current?.exchange.isRepeatable == false else { return }
        current?.backend?.endOutput()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .inputClosed? = event as? ChannelEvent {
            hasInputEnded = true
            noteUnserved()
            // Without a pending answer, or on a watch, a half-closed connection counts as closed.
            if current?.isWatch ?? !awaitsReader { stop() } else { passOnEndOfInput() }
        }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard let error = error as? HTTPParserError else {
            if !(error is ByteToMessageDecoderError) { context.close(promise: nil) }
            return
        }
        guard !isEnding else { return }
        if leftover.isTLS { server.sawTLS(from: context.remoteAddress) }
        let found = leftover.fault(
            for: error, isIdle: isBetweenRequests, partsInRead: partsInRead,
            origins: server.origins)
        fault = server.answer(to: found)
        refuseIfDue()
    }

    /// Answers malformed input once all earlier requests are answered.
    private func refuseIfDue() {
        guard let fault, queue.isEmpty, current?.exchange.hasEnded != true else { return }
        self.fault = nil
        if current?.exchange.isAnswering == true { return cut() }
        refuse(fault)
    }

    /// Ends the connection with an answer to malformed or incomplete input.
    func refuse(_ answer: LocalAnswer) {
        current?.backend?.abandon()
        current?.backend = nil
        if current == nil {
            let head = HTTPRequestHead(version: .http1_1, method: .GET, uri: "/")
            current = makeCurrent(head, keepsAlive: false)
        }
        current?.framing.keepsAlive = false
        self.answer(answer)
    }

    func read(context: ChannelHandlerContext) {
        if wantsInput { context.read() } else { isReadHeld = true }
    }

    private var wantsInput: Bool {
        guard queue.isEmpty, let current else { return queue.isEmpty }
        guard !current.exchange.hasEnded else { return true }
        return current.exchange.wantsInput && current.backend?.isWritable ?? true
    }

    func resumeReading() {
        guard isReadHeld, wantsInput, let context else { return }
        isReadHeld = false
        // The proxy caused the pause, so it does not count against the client.
        if !isBetweenRequests {
            timeouts.received(partsCount: 1, isIdle: false, hadBytes: true, now: server.now)
        }
        context.read()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if context.channel.isWritable { timeouts.isTaking() }
        if awaitsReader { resumeRequests() }
        current?.backend?.resumeReading()
        context.fireChannelWritabilityChanged()
    }

    // MARK: - A request

    private func makeCurrent(_ head: HTTPRequestHead, keepsAlive: Bool) -> Current {
        Current(
            head: head,
            exchange: Exchange(
                method: head.method.rawValue, keptBytesMax: server.keptBytesMax,
                isRange: head.uri.hasPrefix("/v3") && head.uri.hasSuffix("/kv/range")),
            framing: ForwardedHead.Framing(
                isHead: head.method == .HEAD, isHTTP10: head.version.minor == 0,
                keepsAlive: keepsAlive),
            startedAt: server.now, isWatch: Self.isEndless(head.uri))
    }

    private func begin(_ head: HTTPRequestHead) {
        var head = head
        head.uri = head.uri.escapedTarget
        let facts = HeadFacts(head.headers)
        currentNumber &+= 1
        // The decoder stops at a request for another protocol, so the connection cannot be reused.
        current = makeCurrent(
            head, keepsAlive: head.isKeepAlive && !facts.isUpgrade && head.method != .CONNECT)
        server.meter.began(head.method.rawValue)
        timeouts.began(at: server.now)
        if let fault = facts.fault(version: head.version) { return refuse(LocalAnswer(fault)) }
        if hasInputEnded, current?.isWatch == true { return close() }
        if let local = server.localAnswer(to: head, isSecure: isSecure) {
            current?.local = local
            current?.exchange.finish()
            // A client that waits for `100 Continue` does not need to send the body.
            if facts.expectsContinue { answer(local) }
            return
        }
        if facts.expectsContinue, head.version.minor > 0 { sendContinue() }
        carryOut(current?.exchange.start(server.candidates, otherwise: server.noCandidates))
    }

    private func sendContinue() {
        let head = HTTPResponseHead(version: .http1_1, status: .continue)
        context?.writeAndFlush(wrapOutboundOut(.head(head)), promise: nil)
    }

    func carryOut(_ step: Exchange.Step?) {
        guard let step, current != nil else { return }
        if let failed = step.failed { server.failed(failed) }
        switch step.action {
        case .connect(let url, let mayReuse):
            if mayReuse, let connection = server.pool.takeIdle(url) { return use(connection) }
            dial(url)
        case .refuse(let refusal):
            server.refused(refusal, current?.head.method.rawValue ?? "")
            answer(LocalAnswer(refusal))
        case .cut: cut()
        }
    }

    private func dial(_ url: EndpointURL) {
        let number = currentNumber
        server.pool.dial(url) { [weak self, pool = server.pool] result in
            guard let self, self.current != nil, self.currentNumber == number, !self.isEnding
            else {
                // The client has disconnected. Another request can use the connection.
                if case .success(let connection) = result { pool.giveBack(connection) }
                return
            }
            switch result {
            case .success(let connection): self.use(connection)
            case .failure(.failed(let problem)):
                self.carryOut(self.current?.exchange.connectFailed(problem))
            case .failure(.full):
                let refusal = Refusal.tooManyConnections(limit: pool.connectionsMax)
                self.carryOut(self.current?.exchange.refuse(refusal))
            }
        }
    }

    private func use(_ connection: BackendConnection) {
        guard let head = current?.head else { return }
        current?.backend = connection
        var forwarded = ForwardedHead.request(
            head, to: connection.url, client: context?.remoteAddress?.ipAddress?.withoutIPv4Mapping,
            name: server.name)
        // The proxy has already checked the origin. A member without `--cors` would refuse the
        // write.
        if !server.crossOrigins(of: head).isEmpty { forwarded.headers.remove(name: "Origin") }
        let body = current?.exchange.connected(isReused: connection.isReused) ?? []
        connection.begin(forwarded, for: self)
        for bytes in body { connection.send(bytes) }
        if current?.exchange.hasEnded == true { endForwarding() }
        connection.flush()
        passOnEndOfInput()
        resumeReading()
    }
}
