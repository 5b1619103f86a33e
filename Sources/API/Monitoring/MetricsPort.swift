internal import HTTPServer
internal import Metrics
package import NIOCore
internal import NIOHTTP1
internal import TextFormats

/// `--listen-metrics-urls`: serves `/metrics` and the probes, and no keys. Used on the engine's
/// event loop.
///
/// Its connections do not count as those of clients, so probes pass while the client port is full.
package final class MetricsPort {
    /// One more connection replaces the one whose last request is the oldest.
    package static let connectionsMax = 64

    private let monitor: MemberMonitor
    private let eventLoop: any EventLoop
    private let requestCounts: () -> EventLoopFuture<RequestCounts>
    /// In the order of their last requests.
    private var connections: [MetricsConnection] = []

    /// - Parameter requestCounts: returns the sum of all event loops, in a future of this one.
    package init(
        _ monitor: MemberMonitor, on eventLoop: any EventLoop,
        requestCounts: @escaping () -> EventLoopFuture<RequestCounts>
    ) {
        (self.monitor, self.eventLoop, self.requestCounts) = (monitor, eventLoop, requestCounts)
    }

    /// Sets up an accepted connection.
    package func accept(_ channel: any Channel) throws {
        if connections.count >= Self.connectionsMax { connections.removeFirst().cut() }
        try channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
        let pipeline = channel.pipeline.syncOperations
        // NIO's own pipeline keeps any number of blanks after a field's name.
        let decoder = HTTPRequestDecoder(leftOverBytesStrategy: .dropBytes)
        try pipeline.addHandlers(
            HTTPResponseEncoder(), ByteToMessageHandler(decoder, maximumBufferSize: 128 << 10),
            HTTPServerPipelineHandler(), HTTPServerProtocolErrorHandler(), MetricsConnection(self))
    }

    fileprivate func markUsed(_ connection: MetricsConnection) {
        remove(connection)
        connections.append(connection)
    }

    fileprivate func remove(_ connection: MetricsConnection) {
        connections.removeAll { $0 === connection }
    }

    fileprivate func response(to head: HTTPRequestHead) -> EventLoopFuture<MetricsResponse> {
        let target = head.uri.escapedTarget
        let path = String(target.prefix { $0 != "?" })
        if path == "/metrics" {
            return requestCounts().assumeIsolated().flatMap { [self] counts in
                response(monitor.reply(to: .metrics, requests: counts))
            }.nonisolated()
        }
        guard let probe = Probe(path: path, query: String(target.dropFirst(path.count + 1)))
        else { return eventLoop.makeSucceededFuture(.notFound) }
        guard head.method == .GET else { return eventLoop.makeSucceededFuture(.notAllowed) }
        return response(monitor.reply(to: .probe(probe), requests: RequestCounts()))
    }

    private func response(_ reply: MonitoringReply) -> EventLoopFuture<MetricsResponse> {
        switch reply {
        case .document(let document): eventLoop.makeSucceededFuture(MetricsResponse(document))
        case .later(let document): document.map { MetricsResponse($0) }
        case .backup: eventLoop.makeSucceededFuture(.notFound)
        }
    }
}

private struct MetricsResponse: Sendable {
    static let notFound = MetricsResponse(.notFound, .errorText, Array("404 page not found\n".utf8))
    static let notAllowed = MetricsResponse(
        .methodNotAllowed, .errorText, Array("Method Not Allowed\n".utf8))

    private let status: HTTPResponseStatus
    private let format: Document.Format
    let body: [UInt8]

    private init(_ status: HTTPResponseStatus, _ format: Document.Format, _ body: [UInt8]) {
        (self.status, self.format, self.body) = (status, format, body)
    }

    init(_ document: Document) {
        self.init(
            document.status == .ok ? .ok : .serviceUnavailable, document.format, document.body)
    }

    func head(for request: HTTPRequestHead) -> HTTPResponseHead {
        let type = format == .metrics ? "\(Metrics.contentType)" : "text/plain; charset=utf-8"
        var headers: HTTPHeaders = [
            "Content-Type": type, "Date": CivilTime.now.httpDate, "Content-Length": "\(body.count)",
            "Connection": request.allowsAnother ? "keep-alive" : "close",
        ]
        if format == .errorText { headers.add(name: "X-Content-Type-Options", value: "nosniff") }
        if status == .methodNotAllowed { headers.add(name: "Allow", value: "GET") }
        return HTTPResponseHead(version: request.version, status: status, headers: headers)
    }
}

/// NIO's pipeline passes on one request at a time, and reads no further one before its response
/// has ended.
private final class MetricsConnection: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    /// Keeps a caller that sends many requests at once from occupying the engine's thread.
    private static let pause = TimeAmount.milliseconds(5)
    private static var closeLimit: CloseLimit { .total(.seconds(10)) }

    private let port: MetricsPort
    private var context: ChannelHandlerContext?
    private var head: HTTPRequestHead?
    private var isResponding = false
    private var hasInputEnded = false

    init(_ port: MetricsPort) { self.port = port }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        port.markUsed(self)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        port.remove(self)
    }

    func cut() { context?.cutConnection(resets: false) }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head): self.head = head
        case .body: break
        case .end:
            guard let request = head.take(), context.channel.isActive else { return }
            isResponding = true
            port.markUsed(self)
            port.response(to: request).assumeIsolated().whenSuccess { self.send($0, to: request) }
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case .inputClosed? = event as? ChannelEvent else { return }
        hasInputEnded = true
        if !isResponding { context.closeGracefully(Self.closeLimit) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // NIO has responded to a malformed request with 400.
        guard error is HTTPParserError else { return cut() }
        context.closeGracefully(.refusal, expectsInput: true)
    }

    private func send(_ response: MetricsResponse, to request: HTTPRequestHead) {
        guard let context else { return }
        let body = ByteBuffer(bytes: request.method == .HEAD ? [] : response.body)
        context.write(wrapOutboundOut(.head(response.head(for: request))), promise: nil)
        // The response ends when the socket has taken it, so only one is in memory.
        context.writeAndFlush(wrapOutboundOut(.body(.byteBuffer(body)))).assumeIsolated()
            .whenSuccess {
                guard request.allowsAnother else { return context.closeGracefully(Self.closeLimit) }
                context.eventLoop.assumeIsolated().scheduleTask(in: Self.pause) {
                    self.endResponse()
                }
            }
    }

    private func endResponse() {
        guard let context else { return }
        isResponding = false
        if hasInputEnded { return context.closeGracefully(Self.closeLimit) }
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    }
}

extension HTTPRequestHead {
    /// NIO's decoder reads no further request after one that asks for another protocol.
    fileprivate var allowsAnother: Bool {
        isKeepAlive && method != .CONNECT && !headers.contains(name: "Upgrade")
    }
}
