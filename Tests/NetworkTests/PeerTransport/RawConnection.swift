import Addresses
import Foundation
import HTTPServer
import NIOCore
import NIOPosix
import Synchronization

/// A TCP connection for raw bytes.
final class RawConnection: Sendable {
    private let channel: any Channel
    private let state: Collected

    private init(_ channel: any Channel, _ state: Collected) {
        (self.channel, self.state) = (channel, state)
    }

    /// - Parameter isNarrow: whether segments and window are small, as on a real network.
    static func open(_ url: EndpointURL, isNarrow: Bool = false) async throws -> RawConnection {
        let state = Collected()
        var bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
        if isNarrow {
            bootstrap = bootstrap.channelOption(.socketOption(.so_rcvbuf), value: 8192)
                .channelOption(.tcpOption(NIOBSDSocket.Option(rawValue: TCP_MAXSEG)), value: 1400)
        }
        let channel = try await bootstrap.connectTimeout(.seconds(100))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(ByteCollector(state))
                }
            }
            .connect(host: url.host, port: Int(url.port)).get()
        return RawConnection(channel, state)
    }

    var bytes: [UInt8] { state.bytes.withLock { $0 } }
    var text: String { String(decoding: bytes, as: UTF8.self) }
    var isClosed: Bool { state.isClosed.withLock { $0 } }

    func write(_ text: String) async throws { try await write(Array(text.utf8)) }

    func write(_ bytes: [UInt8]) async throws {
        try await channel.writeAndFlush(ByteBuffer(bytes: bytes))
    }

    /// Stops reading, so that the other end's buffers fill up.
    func stopReading() async throws {
        try await channel.setOption(.autoRead, value: false).get()
    }

    func resumeReading() async throws { try await channel.setOption(.autoRead, value: true).get() }

    func endOutput() async throws { try await channel.close(mode: .output) }

    /// Whether the other end's kernel has acknowledged all written bytes.
    func isDelivered() async throws -> Bool {
        try await channel.eventLoop.submit { [channel] in channel.undeliveredBytes == 0 }.get()
    }

    /// Ignores errors, as the other end may have closed the connection.
    func close() async { try? await channel.close() }

    /// The body of the answer so far, without chunk headers.
    var dechunkedBody: [UInt8] {
        let all = bytes
        guard let head = all.firstRange(of: Array("\r\n\r\n".utf8)) else { return [] }
        var rest = all[head.upperBound...]
        var body: [UInt8] = []
        while let line = rest.firstRange(of: [13, 10]),
            let size = Int(String(decoding: rest[..<line.lowerBound], as: UTF8.self), radix: 16),
            rest.endIndex >= line.upperBound + size + 2, size > 0
        {
            body += rest[line.upperBound..<line.upperBound + size]
            rest = rest[(line.upperBound + size + 2)...]
        }
        return body
    }
}

final class Collected: Sendable {
    let bytes = Mutex<[UInt8]>([])
    let isClosed = Mutex(false)
}

private final class ByteCollector: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let state: Collected

    init(_ state: Collected) { self.state = state }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let buffer = unwrapInboundIn(data)
        state.bytes.withLock { $0 += buffer.readableBytesView }
    }

    func channelInactive(context: ChannelHandlerContext) {
        state.isClosed.withLock { $0 = true }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        state.isClosed.withLock { $0 = true }
        context.close(promise: nil)
    }
}

/// A server for raw bytes. `answer` makes the bytes from a request's head. If it returns nil, the
/// connection is closed.
final class RawServer: Sendable {
    private let channel: any Channel
    let url: EndpointURL
    private let heads: RequestHeads

    final class RequestHeads: Sendable {
        let heads = Mutex<[String]>([])
    }

    private init(_ channel: any Channel, _ url: EndpointURL, _ heads: RequestHeads) {
        (self.channel, self.url, self.heads) = (channel, url, heads)
    }

    /// The heads of all requests so far.
    var requestHeads: [String] { heads.heads.withLock { $0 } }

    /// - Parameter cutting: closes the connection after each answer.
    static func start(
        cutting: Bool = false,
        answer: @escaping @Sendable (_ head: String) -> [[UInt8]]?
    ) async throws -> RawServer {
        let heads = RequestHeads()
        let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(
                        Answerer(heads, cutting, answer))
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        let port = UInt16(channel.localAddress?.port ?? 0)
        return RawServer(
            channel, EndpointURL(scheme: .http, host: "127.0.0.1", port: port), heads)
    }

    func stop() async throws { try await channel.close() }

    private final class Answerer: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private let heads: RequestHeads
        private let cutting: Bool
        private let answer: @Sendable (String) -> [[UInt8]]?
        private var received: [UInt8] = []

        init(
            _ heads: RequestHeads, _ cutting: Bool,
            _ answer: @escaping @Sendable (String) -> [[UInt8]]?
        ) {
            (self.heads, self.cutting, self.answer) = (heads, cutting, answer)
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            received += unwrapInboundIn(data).readableBytesView
            guard let end = received.firstRange(of: Array("\r\n\r\n".utf8)) else { return }
            let head = String(decoding: received[..<end.lowerBound], as: UTF8.self)
            received = []
            heads.heads.withLock { $0.append(head) }
            guard let pieces = answer(head) else { return context.close(promise: nil) }
            for piece in pieces {
                context.writeAndFlush(NIOAny(ByteBuffer(bytes: piece)), promise: nil)
            }
            if cutting { context.close(promise: nil) }
        }
    }
}

let isLogWanted = ProcessInfo.processInfo.environment["TRANSPORT_LOG"] != nil
