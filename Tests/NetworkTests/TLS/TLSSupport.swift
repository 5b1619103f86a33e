import Addresses
import Foundation
import LogOutput
import Logging
import NIOCore
import NIOHTTP1
import NIOPosix
import TestSupport
import Testing

@testable import Sockets
@testable import TLS

/// `KVClient` has a type of the same name.
typealias MemberFiles = TLSFiles

/// Log output in a temporary file.
///
/// The descriptor is never closed. Connections may still log after the test, and by then another
/// test's socket could have the descriptor's number.
final class LogFile {
    private let directory: TemporaryDirectory
    private let descriptor: Int32
    private let path: String

    init() throws {
        directory = try TemporaryDirectory()
        path = "\(directory.path)/log"
        descriptor = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        try #require(descriptor >= 0)
    }

    var logger: Logger { LogOutput.logger("tls", sink: LogSink(descriptor: descriptor)) }
    var text: String { (try? String(contentsOfFile: path, encoding: .utf8)) ?? "" }
}

/// A TLS port that answers every request with 200.
final class SecureServer {
    let log: LogFile
    let security: PortSecurity
    let url: EndpointURL
    private let listener: Listener

    init(
        _ files: TLSFiles, handshakeTimeout: TimeAmount = .seconds(60),
        sessionClock: (@Sendable () -> Int64)? = nil
    ) async throws {
        log = try LogFile()
        let security = try PortSecurity(
            files, logger: log.logger, handshakeTimeout: handshakeTimeout,
            sessionClock: sessionClock)
        self.security = security
        listener = try await Listener.bind(
            EndpointURL("https://127.0.0.1:0"), on: MultiThreadedEventLoopGroup.singleton,
            secure: { try security.accept($0) }
        ) { channel in
            try channel.pipeline.syncOperations.configureHTTPServerPipeline()
            try channel.pipeline.syncOperations.addHandler(Answering())
        }.get()
        url = listener.url
    }

    func stop() async throws { try await listener.close().get() }

    private final class Answering: ChannelInboundHandler {
        typealias InboundIn = HTTPServerRequestPart
        typealias OutboundOut = HTTPServerResponsePart

        private var closes = false

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let part = unwrapInboundIn(data)
            if case .head(let head) = part { closes = !head.isKeepAlive }
            guard case .end = part else { return }
            let head = HTTPResponseHead(
                version: .http1_1, status: .ok, headers: ["Content-Length": "2"])
            context.write(wrapOutboundOut(.head(head)), promise: nil)
            let body = HTTPServerResponsePart.body(.byteBuffer(ByteBuffer(string: "ok")))
            context.write(wrapOutboundOut(body), promise: nil)
            context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
            if closes { context.close(promise: nil) }
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            context.close(promise: nil)
        }
    }
}

/// Calls `url` as a member with these files would. Returns the answer's body or the error.
///
/// - Parameters:
///   - name: the host that the certificate must cover, or nil for the URL's.
///   - proxy: an HTTP proxy that opens a tunnel.
func call(
    _ url: EndpointURL, named name: String? = nil, with files: TLSFiles,
    through proxy: HTTPProxy? = nil
) async throws -> String {
    let security = try PortSecurity(files, logger: LogFile().logger)
    let client = HTTPCaller(
        eventLoop: MultiThreadedEventLoopGroup.singleton.next(),
        security: TransportSecurity(prepareClient: { channel, url in
            try security.call(channel, host: name ?? url.host, timeout: .seconds(60))
        }))
    do {
        let call = HTTPCall(.get, "/", connectTimeout: .seconds(60), answerTimeout: .seconds(60))
        let answer = try await client.send(call, to: url, through: proxy).get()
        return String(decoding: answer.body, as: UTF8.self)
    } catch {
        return "\(error)"
    }
}
