package import NIOCore

/// Responds with 503 because there are too many connections, and closes the connection.
package final class ConnectionRefusal: ChannelInboundHandler {
    package typealias InboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    private let limit: Int
    private let cause: String
    private let server: StaticString
    private var hasResponded = false

    /// - Parameter cause: names the reason for `limit`.
    package init(
        limit: Int, cause: String = "--max-connections", by server: StaticString = "member"
    ) {
        (self.limit, self.cause, self.server) = (limit, cause, server)
    }

    package func channelActive(context: ChannelHandlerContext) { respond(context) }

    /// Ignores the request. A handler that is added to an active channel responds here.
    package func channelRead(context: ChannelHandlerContext, data: NIOAny) { respond(context) }

    private func respond(_ context: ChannelHandlerContext) {
        guard !exchange(&hasResponded, with: true) else { return }
        let body =
            "{\"message\":\"\(limit) connections are open, the most this \(server) takes "
            + "(\(cause)); try again later, or another one\"}\n"
        let answer =
            "HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/json\r\n"
            + "Retry-After: 1\r\nConnection: close\r\nContent-Length: \(body.utf8.count)\r\n\r\n"
        context.write(wrapOutboundOut(ByteBuffer(string: answer + body)), promise: nil)
        // TLS begins its handshake after this call. An earlier close would drop the response.
        context.eventLoop.assumeIsolated().execute {
            context.closeGracefully(.refusal, expectsInput: true)
        }
    }
}
