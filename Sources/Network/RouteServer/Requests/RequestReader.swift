internal import HTTPServer
internal import NIOCore

/// The first step of a connection's input: gives usual requests to the connection, and all other
/// bytes to the decoder behind it.
///
///     bytes ─▶ RequestReader ── usual request ────────────────────────▶ ClientConnection
///                    └── anything else ─▶ RequestDecoder ─▶ parts ─▶ ────────┘
///
/// The decoder gets whole requests. Where a request ends is unknown if it is not usual, so after
/// one of these, the decoder gets everything. It takes as much memory as the rest of a connection,
/// so it is made when it is first needed.
final class RequestReader: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    enum Receiver {
        case connection(ClientConnection)
        case recorder(RequestRecorder)
    }

    private let limits: ConnectionLimits
    private let bodyBytesMax: Int
    private let leftover: DecoderLeftover
    private let receiver: Receiver
    /// The beginning of a usual head.
    private var begun: ByteBuffer?
    /// The next bytes that are the decoder's.
    private var decoderBytesCount = 0
    private var hasDecoder = false

    /// - Parameter formBytesMax: the limit for a form.
    init(
        _ limits: ConnectionLimits, formBytesMax: Int, _ leftover: DecoderLeftover,
        receiver: Receiver
    ) {
        (self.limits, self.leftover, self.receiver) = (limits, leftover, receiver)
        bodyBytesMax = min(formBytesMax, RequestIntake.otherBodyBytesMax)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes = unwrapInboundIn(data)
        leftover.noteBytes()
        leftover.bytesCount += bytes.readableBytes
        if var whole = begun.take() {
            whole.writeBuffer(&bytes)
            bytes = whole
        }
        while bytes.readableBytes > 0 {
            guard decoderBytesCount == 0 else {
                pass(&bytes, context)
                continue
            }
            switch UsualRequest.take(from: &bytes, limits, bodyBytesMax: bodyBytesMax) {
            case .request(let usual):
                var request = ClientRequest(usual)
                take(&request)
            case .incomplete:
                begun = bytes
                return
            case .long(let count): decoderBytesCount = count
            case .unusual: decoderBytesCount = .max
            }
        }
    }

    /// A request that is passed by value would be copied at each step.
    private func take(_ request: inout ClientRequest) {
        switch receiver {
        case .connection(let connection): connection.take(&request)
        case .recorder(let recorder): recorder.take(request)
        }
    }

    private func pass(_ bytes: inout ByteBuffer, _ context: ChannelHandlerContext) {
        let count = min(bytes.readableBytes, decoderBytesCount)
        if decoderBytesCount != .max { decoderBytesCount -= count }
        if let own = bytes.readSlice(length: count) { pass(own, context) }
    }

    private func pass(_ bytes: ByteBuffer, _ context: ChannelHandlerContext) {
        do {
            try addDecoder(context)
            context.fireChannelRead(wrapInboundOut(bytes))
        } catch {
            context.fireErrorCaught(error)
        }
    }

    private func addDecoder(_ context: ChannelHandlerContext) throws {
        guard !hasDecoder else { return }
        hasDecoder = true
        let decoder = ByteToMessageHandler(RequestDecoder(limits, leftover: leftover))
        try context.pipeline.syncOperations.addHandler(decoder, position: .after(self))
    }

    /// The decoder has to see an input that ends within a head.
    private func passBegun(_ context: ChannelHandlerContext) {
        if let bytes = begun.take() { pass(bytes, context) }
    }

    func channelInactive(context: ChannelHandlerContext) {
        passBegun(context)
        context.fireChannelInactive()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .inputClosed? = event as? ChannelEvent { passBegun(context) }
        context.fireUserInboundEventTriggered(event)
    }
}
