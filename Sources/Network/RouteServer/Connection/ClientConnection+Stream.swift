internal import ClientPort
internal import HTTPServer
internal import NIOCore
package import NIOHTTP1

/// A stream of HTTP/2, which is served like a connection with one request.
extension ClientConnection {
    func attach(_ stream: any HTTPStream) {
        self.stream = stream
        open(isCounted: false)
    }

    // MARK: - From the stream

    /// Takes a part of the request. The stream has verified the syntax of the head.
    package func streamReceived(_ part: HTTPServerRequestPart) {
        guard isOpen, !isClosing else { return }
        if case .head(let head) = part, head.headers.count > service.limits.headerFieldsMax {
            return run(intake.failed(.headersTooLarge))
        }
        receive(part)
        timeouts.received(partsCount: 1, isIdle: intake.isIdle, hadBytes: true, now: loop.now)
        chargeMemory()
    }

    /// The stream has sent all bytes that it was given.
    package func streamDrained() {
        whenDrained.take()?(true)
        writabilityChanged(to: true)
    }

    /// Called once, however the stream has ended.
    package func streamClosed() {
        leave()
        whenDrained.take()?(false)
    }

    // MARK: - To the stream

    /// - Parameter body: nil if it follows in parts.
    func sendHead(
        _ answer: Answer, body: UnsafeRawBufferPointer?, _ framing: AnswerFraming,
        on stream: any HTTPStream
    ) {
        let lines = service.encoder.headerLines(
            of: answer, bodyCount: body?.count, framing: framing,
            unixSeconds: RouteService.unixSeconds())
        stream.sendHead(status: answer.status.rawValue, lines: lines)
        if let body, !framing.isHead, answer.status != .noContent { outgoing.writeBytes(body) }
    }

    /// The stream's connection has the batches and takes the turns, so nothing waits here.
    func passOutgoingToStream() {
        if outgoing.readableBytes > 0 { queue(exchange(&outgoing, with: ByteBuffer())) }
        chargeMemory()
    }
}
