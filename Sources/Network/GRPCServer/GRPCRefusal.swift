internal import HTTPServer
package import NIOCore

/// Ends the first calls of an HTTP/2 connection with one status, and closes the connection. A gRPC
/// client shows the text of a status, which it does not for an error of HTTP/1.
///
/// It leaves a connection of another protocol to the handlers after it.
package final class GRPCRefusal: ChannelInboundHandler, RemovableChannelHandler {
    package typealias InboundIn = ByteBuffer
    package typealias InboundOut = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    private enum State {
        /// The bytes so far begin like HTTP/2's preface.
        case undecided(ByteBuffer)
        case refusing(GRPCSession)
        case passing
    }

    private static let lifetime = TimeAmount.seconds(2)

    private let status: CallStatus
    private let isAlone: Bool
    private var state = State.undecided(ByteBuffer())
    private var timer: Scheduled<Void>?

    /// - Parameter isAlone: no handler follows, so every connection is closed.
    package init(_ status: CallStatus, isAlone: Bool) {
        (self.status, self.isAlone) = (status, isAlone)
    }

    package func handlerAdded(context: ChannelHandlerContext) {
        if isAlone { closeLater(context) }
    }

    package func handlerRemoved(context: ChannelHandlerContext) {
        timer.take()?.cancel()
        if case .refusing(let session) = state { session.close() }
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch state {
        case .undecided(var bytes):
            bytes.writeImmutableBuffer(unwrapInboundIn(data))
            decide(by: bytes, context)
        case .refusing(let session): answer(unwrapInboundIn(data), session, context)
        case .passing: context.fireChannelRead(data)
        }
    }

    private func decide(by bytes: ByteBuffer, _ context: ChannelHandlerContext) {
        if isAlone || bytes.readableBytesView.starts(with: GRPCService.preface) {
            let session = GRPCSession(MethodTable(refusing: status), GRPCSettings())
            state = .refusing(session)
            if timer == nil { closeLater(context) }
            answer(bytes, session, context)
        } else if GRPCService.preface.starts(with: bytes.readableBytesView) {
            state = .undecided(bytes)
        } else {
            state = .passing
            context.fireChannelRead(wrapInboundOut(bytes))
            context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
        }
    }

    private func answer(
        _ input: ByteBuffer, _ session: GRPCSession, _ context: ChannelHandlerContext
    ) {
        input.withUnsafeReadableBytes { session.receive($0, now: 0) }
        var output = ByteBuffer()
        _ = session.produce(into: &output, bytesMax: .max)
        context.writeAndFlush(wrapOutboundOut(output), promise: nil)
        if !context.channel.isWritable { context.close(promise: nil) }
    }

    private func closeLater(_ context: ChannelHandlerContext) {
        timer = context.eventLoop.assumeIsolated().scheduleTask(in: Self.lifetime) { [self] in
            if case .refusing(let session) = state {
                session.stop()
                answer(ByteBuffer(), session, context)
            }
            context.closeGracefully(.refusal)
        }
    }
}
