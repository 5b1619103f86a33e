internal import HTTPServer
package import NIOCore
package import NIOHTTP1

/// Assembles requests like a connection and reports each, for `Fuzzing`.
package final class RequestRecorder: ChannelInboundHandler {
    package typealias InboundIn = HTTPServerRequestPart

    private let leftover: DecoderLeftover
    private let took: (ClientRequest?) -> Void
    private var intake = RequestIntake.idle

    /// - Parameters:
    ///   - usesDecoder: for usual requests, too. The result must be the same.
    ///   - took: gets nil for a fault, after which nothing more is read.
    package static func add(
        to channel: any Channel, usesDecoder: Bool, _ took: @escaping (ClientRequest?) -> Void
    ) throws {
        let (leftover, limits) = (DecoderLeftover(), ConnectionLimits())
        let recorder = RequestRecorder(leftover, took)
        let first: any ChannelHandler =
            usesDecoder
            ? ByteToMessageHandler(RequestDecoder(limits, leftover: leftover))
            : RequestReader(
                limits, formBytesMax: RouteSettings.etcdFormBytesMax, leftover,
                receiver: .recorder(recorder))
        try channel.pipeline.syncOperations.addHandlers([first, recorder])
    }

    private init(_ leftover: DecoderLeftover, _ took: @escaping (ClientRequest?) -> Void) {
        (self.leftover, self.took) = (leftover, took)
    }

    func take(_ request: ClientRequest) { if intake.isIdle { tell(.submit(request)) } }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        leftover.partsCount += 1
        tell(intake.received(unwrapInboundIn(data)))
    }

    package func channelReadComplete(context: ChannelHandlerContext) { _ = leftover.takeHadBytes() }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard let error = error as? HTTPParserError else { return }
        let fault = leftover.fault(
            for: error, isIdle: intake.isIdle, partsInRead: 0, origins: CrossOrigins([]))
        tell(intake.failed(fault))
    }

    private func tell(_ action: RequestIntake.Action) {
        switch action {
        case .wait, .expectContinue: break
        case .submit(let request):
            took(request)
            // In a connection, `RequestOrder` drops whatever follows such a request.
            if !request.framing.keepsAlive { intake = .ended }
        case .refuse: took(nil)
        }
    }
}
