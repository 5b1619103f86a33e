import NIOCore

/// A DNS question and the check of its answer.
struct DNSExchange: Sendable {
    /// No valid answer arrived in time.
    struct Silent: Error {}

    let question: DNSQuestion
    let id: UInt16

    init(_ question: DNSQuestion, id: UInt16) { (self.question, self.id) = (question, id) }

    var request: [UInt8] { question.encoded(id: id) }

    /// Returns the answer in `bytes`, or nil if they are malformed, forged or answer another
    /// question.
    func accept(_ bytes: [UInt8]) -> DNSMessage? {
        guard let message = DNSMessage(parsing: bytes), message.isAnswer, message.id == id,
            message.question == question
        else { return nil }
        return message
    }
}

/// The exchange over a connected UDP socket.
final class DNSDatagramHandler: ChannelInboundHandler {
    typealias InboundIn = AddressedEnvelope<ByteBuffer>
    typealias OutboundOut = AddressedEnvelope<ByteBuffer>

    private let exchange: DNSExchange
    private let promise: EventLoopPromise<DNSMessage>

    init(_ exchange: DNSExchange, promise: EventLoopPromise<DNSMessage>) {
        (self.exchange, self.promise) = (exchange, promise)
    }

    func channelActive(context: ChannelHandlerContext) {
        guard let server = context.remoteAddress else { return promise.fail(DNSExchange.Silent()) }
        let bytes = ByteBuffer(bytes: exchange.request)
        context.writeAndFlush(
            wrapOutboundOut(AddressedEnvelope(remoteAddress: server, data: bytes)), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let envelope = unwrapInboundIn(data)
        // The kernel checks only the sender's address, which can be forged.
        guard let message = exchange.accept(Array(envelope.data.readableBytesView)) else { return }
        promise.succeed(message)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // The resolver closes the channel, after it has read its address.
        promise.fail(error)
    }
}

/// The exchange over TCP, where each message is preceded by its length in two bytes.
final class DNSStreamHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    struct Closed: Error, CustomStringConvertible {
        let description = "it closed the connection without an answer"
    }

    private let exchange: DNSExchange
    private let promise: EventLoopPromise<DNSMessage>
    private var received = ByteBuffer()

    init(_ exchange: DNSExchange, promise: EventLoopPromise<DNSMessage>) {
        (self.exchange, self.promise) = (exchange, promise)
    }

    func channelActive(context: ChannelHandlerContext) {
        let request = exchange.request
        var bytes = ByteBuffer()
        bytes.writeInteger(UInt16(request.count))
        bytes.writeBytes(request)
        context.writeAndFlush(wrapOutboundOut(bytes), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        received.writeImmutableBuffer(unwrapInboundIn(data))
        while let bytes = received.readLengthPrefixedSlice(as: UInt16.self) {
            guard let message = exchange.accept(Array(bytes.readableBytesView)) else { continue }
            return promise.succeed(message)
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        promise.fail(Closed())
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        promise.fail(error)
        context.close(promise: nil)
    }
}
