internal import Foundation
internal import NIOCore
internal import NIOHTTP1
internal import NIOHTTP2
internal import NIOPosix
internal import NameLookup

/// One request over HTTP/2 without TLS, which AsyncHTTPClient cannot send.
enum CleartextHTTP2 {
    /// Returns the body of the response.
    static func send(_ request: HTTPRequest, within timeout: Duration)
        async throws(TransportError) -> [UInt8]
    {
        guard let url = HTTPTransport.server(request.url), let host = url.host else {
            throw TransportError(.invalidURL, "\(request.url) is not a server URL")
        }
        let head = HTTPRequestHead(
            version: .http2, method: HTTPMethod(rawValue: request.method), uri: url.path,
            headers: HTTPHeaders(request.headers + [("Host", "localhost")]))
        let end = NIODeadline.now() + TimeAmount(bounded: timeout)
        do {
            let channel = try await connect(host, port: url.port ?? 80, by: end).get()
            let timer = channel.eventLoop.scheduleTask(deadline: end) {
                channel.close(promise: nil)
            }
            defer {
                timer.cancel()
                channel.close(promise: nil)
            }
            let stream = try await openStream(on: channel)
            return try await stream.eventLoop.flatSubmit {
                ResponseReader.send(head, request.body ?? [], on: stream)
            }.get()
        } catch {
            throw TransportError(error)
        }
    }

    /// The channel does not read yet, because the server speaks first.
    private static func connect(_ host: String, port: Int, by end: NIODeadline)
        -> EventLoopFuture<any Channel>
    {
        let loop = MultiThreadedEventLoopGroup.singleton.any()
        return NameLookup.hosts.lookUp(host, .usual, by: end, on: loop).flatMap {
            ClientBootstrap(group: loop).connectTimeout(end - .now())
                .channelOption(.autoRead, value: false)
                .connect(host: host, port: port, at: $0.with(port: port), on: loop)
        }
    }

    private static func openStream(on channel: any Channel) async throws -> any Channel {
        let streams = try await channel.configureHTTP2Pipeline(
            mode: .client, connectionConfiguration: .init(), streamConfiguration: .init()
        ) { $0.close() }.get()
        try await channel.setOption(.autoRead, value: true).get()
        return try await streams.createStreamChannel { $0.eventLoop.makeSucceededVoidFuture() }
            .get()
    }
}

/// Collects the response of one stream.
private final class ResponseReader: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart

    private static let bodyBytesMax = 4 << 20

    private var body: [UInt8] = []
    private var isComplete = false

    /// Must be called on the stream's event loop.
    static func send(_ head: HTTPRequestHead, _ body: [UInt8], on stream: any Channel)
        -> EventLoopFuture<[UInt8]>
    {
        let reader = ResponseReader()
        do {
            try stream.pipeline.syncOperations.addHandlers(
                HTTP2FramePayloadToHTTP1ClientCodec(httpProtocol: .http), reader)
        } catch {
            return stream.eventLoop.makeFailedFuture(error)
        }
        let parts: [HTTPClientRequestPart] = [
            .head(head), .body(.byteBuffer(ByteBuffer(bytes: body))), .end(nil),
        ]
        for part in parts { stream.write(part, promise: nil) }
        stream.flush()
        return stream.closeFuture.assumeIsolated().flatMapThrowing {
            if reader.isComplete { return reader.body }
            throw TransportError(.lost, "the response is incomplete or too long")
        }.nonisolated()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head: break
        case .body(let bytes): body += bytes.readableBytesView
        case .end: isComplete = true
        }
        if body.count > Self.bodyBytesMax { context.close(promise: nil) }
    }
}
