internal import MemberEngine
internal import NIOCore
internal import Platform

/// Pages about the member, and answers that are made while they are sent: backups and large
/// listings.
extension ConnectionHandler {
    /// Sends a page that the request `number` asked for. Returns false if the client is gone.
    func take(_ reply: PageReply, number: UInt32) -> Bool {
        guard context != nil, case .now(let framing) = order.placement(of: number) else {
            return false
        }
        switch reply {
        case .stream(let opening): open(opening, framing, number)
        case .page(let answer, let body):
            server.body.removeAll()
            server.body.append(body)
            send(answer, number)
        }
        advance()
        return true
    }

    func open(_ start: BodyOpening, _ framing: AnswerFraming, _ number: UInt32) {
        sendHeadOfStream(start.answer, framing)
        server.meter.ended(
            order.start(of: number), start.answer.status,
            now: MachineClock.monotonicNanoseconds)
        guard !framing.isHead else {
            start.release()
            return finishBody(isHTTP10: framing.isHTTP10)
        }
        let new = BodyTransfer(start, isChunked: !framing.isHTTP10, eventLoop: server.eventLoop) {
            [weak self] step in
            self?.take(step, isHTTP10: framing.isHTTP10)
        }
        transfer = new
        new.resume()
    }

    func sendHeadOfStream(_ answer: Answer, _ framing: AnswerFraming) {
        server.writeHeadOfStream(answer, framing: framing, into: &outgoing)
        bodyEndsWithConnection = framing.isHTTP10
        wantFlush()
    }

    private func take(_ step: BodyTransfer.Step, isHTTP10: Bool) {
        guard let context, transfer != nil else { return }
        switch step {
        case .piece(let bytes):
            if outgoing.readableBytes > 0 { flush(all: true) }
            queue(bytes, context)
            context.flush()
            if isWritable { transfer?.resume() }
        case .end:
            transfer = nil
            if !isHTTP10 { outgoing.writeString(ChunkEnd.text) }
            finishBody(isHTTP10: isHTTP10)
            server.flush()
        case .failed: cut()
        }
    }
}
