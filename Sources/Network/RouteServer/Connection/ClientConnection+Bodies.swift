internal import ClientPort
internal import HTTPServer
internal import NIOCore

/// Answers that are made while they are sent, such as backups and large listings.
extension ClientConnection {
    package func open(_ start: BodyOpening, _ framing: AnswerFraming) {
        sendHeadOfStream(start.answer, framing)
        guard !framing.isHead else {
            start.release()
            return finishBody(isUnchunked: framing.isUnchunked)
        }
        let new = BodyTransfer(start, isChunked: !framing.isUnchunked, eventLoop: loop.eventLoop) {
            [weak self] step in
            self?.take(step, isUnchunked: framing.isUnchunked)
        }
        transfer = new
        new.resume()
    }

    /// Sends the head of an answer whose body follows in parts, and ends with `finishBody`.
    package func sendHeadOfStream(_ answer: Answer, _ framing: AnswerFraming) {
        if let stream {
            sendHead(answer, body: nil, framing, on: stream)
        } else {
            service.encoder.writeHeadOfStream(
                answer, framing: framing, unixSeconds: RouteService.unixSeconds(), into: &outgoing)
        }
        bodyEndsWithConnection = framing.isUnchunked
        // Otherwise the death of this process would look like the end of the body.
        if bodyEndsWithConnection { context?.channel.resetOnClose() }
        wantFlush()
    }

    /// The answer that held the connection is complete.
    package func finishBody(isUnchunked: Bool) {
        // The end of the connection marks the end of the body.
        if isUnchunked { order.end() }
        order.sent()
        wantFlush()
        advance()
    }

    private func take(_ step: BodyTransfer.Step, isUnchunked: Bool) {
        guard transfer != nil else { return }
        defer { loop.flush() }
        switch step {
        case .piece(let bytes):
            flushWritten()
            held.answerBytes += bytes.readableBytes
            queue(bytes)
            context?.flush()
            chargeMemory()
            if isWritable { transfer?.resume() }
        case .end:
            transfer = nil
            if !isUnchunked { outgoing.writeString(ChunkEnd.text) }
            finishBody(isUnchunked: isUnchunked)
        case .failed: cut()
        }
    }
}
