internal import Addresses
internal import HTTPServer
internal import NIOCore
internal import NIOHTTP1

/// Sends one request, and closes the connection after the response.
final class HTTPCallHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundOut = HTTPClientRequestPart

    private let url: EndpointURL
    private let head: HTTPRequestHead
    private let form: String?
    private let bytesMax: Int
    private let timeout: TimeAmount?
    private var promise: EventLoopPromise<HTTPCall.Response>?
    private var response: HTTPCall.Response?
    private var sentAt = NIODeadline.now()

    init(
        _ url: EndpointURL, _ head: HTTPRequestHead, form: String?, bytesMax: Int,
        timeout: TimeAmount?, promise: EventLoopPromise<HTTPCall.Response>
    ) {
        self.url = url
        self.head = head
        self.form = form
        self.bytesMax = bytesMax
        self.timeout = timeout
        self.promise = promise
    }

    func handlerAdded(context: ChannelHandlerContext) {
        sentAt = .now()
        context.write(wrapOutboundOut(.head(head)), promise: nil)
        if let form {
            let bytes = ByteBuffer(string: form)
            context.write(wrapOutboundOut(.body(.byteBuffer(bytes))), promise: nil)
        }
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
        if let timeout { limit(timeout, context) }
    }

    private func limit(_ timeout: TimeAmount, _ context: ChannelHandlerContext) {
        let channel = context.channel
        let milliseconds = timeout.nanoseconds / 1_000_000
        let timer = context.eventLoop.assumeIsolated().scheduleTask(in: timeout) { [weak self] in
            self?.fail("no answer within \(milliseconds) ms")
            channel.close(promise: nil)
        }
        promise?.futureResult.whenComplete { _ in timer.cancel() }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(var head):
            head.headers.trimValues()
            response = HTTPCall.Response(status: Int(head.status.code), headers: head.headers)
        case .body(let bytes):
            guard let length = response?.body.count, length + bytes.readableBytes <= bytesMax else {
                fail("its answer is longer than \(bytesMax) bytes")
                return context.close(promise: nil)
            }
            response?.body.append(contentsOf: bytes.readableBytesView)
        case .end:
            guard var response, let promise else { return }
            response.roundTrip = .nanoseconds((NIODeadline.now() - sentAt).nanoseconds)
            self.promise = nil
            promise.succeed(response)
            context.close(promise: nil)
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        fail("the connection was closed before the answer was complete")
        context.fireChannelInactive()
    }

    /// The only event if the connection was closed before this handler was added.
    func handlerRemoved(context: ChannelHandlerContext) {
        fail("the connection was closed before the answer was complete")
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        fail(DialError.text(of: error))
        context.close(promise: nil)
    }

    private func fail(_ problem: String) {
        promise?.fail(HTTPCallError(url: url, problem: problem))
        promise = nil
    }
}
