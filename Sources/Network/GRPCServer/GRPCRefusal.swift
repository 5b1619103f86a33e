internal import HTTPServer
package import NIOCore

/// Ends the first calls of an HTTP/2 connection with one status, and closes the connection. A gRPC
/// client shows the text of a status, which it does not for an error of HTTP/1.
package final class GRPCRefusal: ChannelInboundHandler {
    package typealias InboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    private static let lifetime = TimeAmount.seconds(2)

    private let session: GRPCSession
    private var timer: Scheduled<Void>?

    package init(_ status: CallStatus) {
        session = GRPCSession(MethodTable(refusing: status), GRPCSettings())
    }

    package func handlerAdded(context: ChannelHandlerContext) {
        timer = context.eventLoop.assumeIsolated().scheduleTask(in: Self.lifetime) { [self] in
            session.stop()
            send(context)
            context.closeGracefully(.refusal)
        }
    }

    package func handlerRemoved(context: ChannelHandlerContext) {
        timer.take()?.cancel()
        session.close()
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        unwrapInboundIn(data).withUnsafeReadableBytes { session.receive($0, now: 0) }
        send(context)
        if session.isOver || !context.channel.isWritable { context.close(promise: nil) }
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    private func send(_ context: ChannelHandlerContext) {
        var output = ByteBuffer()
        _ = session.produce(into: &output, bytesMax: .max)
        context.writeAndFlush(wrapOutboundOut(output), promise: nil)
    }
}
