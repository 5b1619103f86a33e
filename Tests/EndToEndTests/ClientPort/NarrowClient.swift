import Foundation
import NIOCore
import NIOEmbedded
import NIOSSL
import ProcessSupport
import TestSupport

/// A client with small segments and a small window. A server can give its kernel only a small part
/// of a long answer at once, as on a real network.
final class NarrowClient {
    private let socket: Int32
    /// Encrypts and decrypts, if the port speaks TLS.
    private let codec = EmbeddedChannel()
    private let isSecure: Bool
    private var received: [UInt8] = []
    private(set) var wasReset = false

    init(port: Int, isSecure: Bool = false) throws {
        self.isSecure = isSecure
        socket = try Socket.open(for: Socket.loopback(port), isBlocking: true)
        var (segment, window): (Int32, Int32) = (1400, 8192)
        var timeout = timeval(tv_sec: 20 * Patience.factor, tv_usec: 0)
        setsockopt(socket, Int32(IPPROTO_TCP), TCP_MAXSEG, &segment, 4)
        setsockopt(socket, SOL_SOCKET, SO_RCVBUF, &window, 4)
        setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
        guard Socket.connect(socket, to: Socket.loopback(port)) == 0 else {
            throw HarnessError("connect to port \(port): errno \(errno)")
        }
        try codec.pipeline.syncOperations.addHandler(SocketWriter(socket))
        if isSecure { try codec.pipeline.syncOperations.addHandler(Self.makeTLS()) }
        try codec.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: port)).wait()
    }

    deinit { close(socket) }

    private static func makeTLS() throws -> NIOSSLClientHandler {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.certificateVerification = .none
        configuration.trustRoots = .certificates([])
        return try NIOSSLClientHandler(
            context: NIOSSLContext(configuration: configuration), serverHostname: nil)
    }

    /// With TLS, the first bytes leave after the handshake, which reading drives.
    func send(_ text: String) { codec.writeAndFlush(ByteBuffer(string: text), promise: nil) }

    /// Closes the sending side.
    func endOutput() {
        if isSecure {
            codec.close(mode: .output, promise: nil)
        } else {
            shutdown(socket, Int32(SHUT_WR))
        }
    }

    /// Reads until the answer has begun.
    func awaitAnswer() throws {
        while received.isEmpty, try receive() {}
    }

    /// Returns all that the connection has carried.
    ///
    /// - Parameter meanwhile: called between two reads.
    func readToEnd(meanwhile: () -> Void = {}) throws -> String {
        while try receive() {
            meanwhile()
            // This limits the rate, so that the server is faster than its client.
            usleep(500)
        }
        return String(decoding: received, as: UTF8.self)
    }

    /// Reads all, and throws if the connection ends without a reset.
    func requireReset() throws {
        _ = try readToEnd()
        guard wasReset else { throw HarnessError("the end was no reset") }
    }

    /// Returns false at the end of the connection.
    private func receive() throws -> Bool {
        var bytes = [UInt8](repeating: 0, count: 16_384)
        let count = recv(socket, &bytes, bytes.count, 0)
        guard count > 0 else {
            wasReset = count < 0 && errno == ECONNRESET
            guard count < 0, !wasReset else { return false }
            throw HarnessError("recv: errno \(errno)")
        }
        try codec.writeInbound(ByteBuffer(bytes: bytes[..<count]))
        while let plain = try codec.readInbound(as: ByteBuffer.self) {
            received += plain.readableBytesView
        }
        return true
    }
}

/// Sends a channel's output to a socket, and leaves the closing to the socket's owner.
private final class SocketWriter: ChannelOutboundHandler {
    typealias OutboundIn = ByteBuffer
    private let socket: Int32

    init(_ socket: Int32) { self.socket = socket }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        _ = Socket.send(Array(unwrapOutboundIn(data).readableBytesView), to: socket)
        promise?.succeed()
    }

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        promise?.succeed()
    }
}
