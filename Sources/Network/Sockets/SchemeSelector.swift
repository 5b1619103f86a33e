package import NIOCore
internal import Synchronization

/// Serves HTTP and HTTPS on one port. The first byte of a connection selects the protocol.
///
/// The server's limits do not apply before that. So a connection counts as plain if it stays
/// silent, or if too many others are undecided. A TLS client always speaks at once.
package final class SchemeSelector: Sendable {
    /// The most connections of one port that wait for their first byte.
    package static let undecidedMax = 256

    private let plain: Listener.Setup
    private let secure: Listener.Setup
    private let silenceMax: TimeAmount
    private let undecided = Atomic(0)

    package init(
        plain: @escaping Listener.Setup, secure: @escaping Listener.Setup,
        silenceMax: TimeAmount = .seconds(5)
    ) {
        (self.plain, self.secure, self.silenceMax) = (plain, secure, silenceMax)
    }

    /// Sets up an accepted connection, on its event loop.
    package func accept(_ channel: any Channel) throws {
        guard undecided.load(ordering: .relaxed) < Self.undecidedMax else {
            return try plain(channel)
        }
        try channel.pipeline.syncOperations.addHandler(FirstByte(self))
    }

    private final class FirstByte: ChannelInboundHandler, RemovableChannelHandler {
        typealias InboundIn = ByteBuffer

        /// The type of the TLS record that begins a handshake.
        private static let handshake: UInt8 = 0x16

        private let selector: SchemeSelector
        private var timer: Scheduled<Void>?
        private var isDecided = false

        init(_ selector: SchemeSelector) { self.selector = selector }

        func handlerAdded(context: ChannelHandlerContext) {
            selector.undecided.add(1, ordering: .relaxed)
        }

        func handlerRemoved(context: ChannelHandlerContext) {
            selector.undecided.subtract(1, ordering: .relaxed)
            timer.take()?.cancel()
        }

        /// Holds the event back for the handlers that are added later.
        func channelActive(context: ChannelHandlerContext) {
            timer = context.eventLoop.assumeIsolated().scheduleTask(in: selector.silenceMax) {
                if context.channel.isActive { self.decide(self.selector.plain, nil, context) }
            }
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard !isDecided else { return context.fireChannelRead(data) }
            let isSecure = unwrapInboundIn(data).readableBytesView.first == Self.handshake
            decide(isSecure ? selector.secure : selector.plain, data, context)
        }

        private func decide(
            _ setup: Listener.Setup, _ input: NIOAny?, _ context: ChannelHandlerContext
        ) {
            isDecided = true
            do { try setup(context.channel) } catch { return context.close(promise: nil) }
            context.fireChannelActive()
            if let input { context.fireChannelRead(input) }
            context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
        }
    }
}
