internal import Monitoring
internal import ClientPort
internal import MemberEngine
internal import NIOCore

/// Reports on the member, and answers that are made while they are sent: backups and large
/// listings.
extension ConnectionHandler {
    /// Sends a report that the request `number` asked for. Returns false if the client is gone.
    func send(_ reply: MonitoringReply, number: UInt32) -> Bool {
        guard context != nil, case .now(let framing) = order.placement(of: number) else {
            return false
        }
        switch reply {
        case .backup(let backup): open(BodyOpening(backup), framing, number)
        case .later(let document):
            document.hop(to: server.eventLoop).assumeIsolated().whenSuccess { [self] in
                _ = send(.document($0), number: number)
                loop.flush()
            }
        case .document(let document):
            server.body.removeAll()
            server.body.append(document.body)
            send(Answer(document), number)
        }
        advance()
        return true
    }

    func open(_ start: BodyOpening, _ framing: AnswerFraming, _ number: UInt32) {
        sendHeadOfStream(start.answer, framing)
        server.meter.countAnswered(order.start(of: number), start.answer.status)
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
            loop.flush()
        case .failed: cut()
        }
    }
}
