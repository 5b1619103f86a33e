import ClientPort
import NIOCore
import NIOEmbedded

/// A client's connection to a `SimulatedPort`. It takes the server's bytes only when the client
/// reads, so the server sees a full socket in between.
final class SimulatedSocket {
    private final class Valve: ChannelOutboundHandler {
        typealias OutboundIn = ByteBuffer
        var isOpen = false

        func flush(context: ChannelHandlerContext) { if isOpen { context.flush() } }
    }

    private let valve = Valve()
    private let channel: EmbeddedChannel

    init(_ port: ClientPort, _ loop: EmbeddedEventLoop, sending request: String) {
        channel = EmbeddedChannel(handler: valve, loop: loop)
        do {
            try port.connectionSetup()(channel, false)
            channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
            try channel.writeInbound(ByteBuffer(string: request))
        } catch {
            preconditionFailure("the port takes every connection: \(error)")
        }
    }

    var isOpen: Bool { channel.isActive }

    /// Returns the bytes that have come since the last call.
    ///
    /// - Parameter staysOpen: whether the socket takes all further bytes at once.
    func read(staysOpen: Bool) -> [UInt8] {
        valve.isOpen = true
        if isOpen { channel.flush() }
        valve.isOpen = staysOpen
        var bytes: [UInt8] = []
        while let buffer = try? channel.readOutbound(as: ByteBuffer.self) {
            bytes += buffer.readableBytesView
        }
        return bytes
    }

    /// An embedded channel fails no write when it closes, so the waiting ones are taken afterwards.
    func close() {
        valve.isOpen = true
        if isOpen { channel.close(promise: nil) }
        channel._channelCore.flush0()
    }
}
