internal import HTTPServer
internal import NIOCore
internal import NIOHTTP1

/// Sends answers to the client: those of members and the proxy's own.
extension FrontHandler {
    // MARK: - From the member

    /// Whether the client's socket accepts more of the answer.
    var canTake: Bool { context?.channel.isWritable ?? true }

    /// The memory of the response on its way. A full channel also fills the member's socket.
    var unreadBytes: Int {
        (context?.channel.undeliveredBytes ?? 0)
            + (canTake ? 0 : 3 * ProxyConfiguration.unsentBytesMax)
    }

    func memberTakesMore() { resumeReading() }

    func answerBegan(_ head: HTTPResponseHead) {
        if let backend = current?.backend,
            let problem = server.answered(backend.url, head.status)
        {
            if let step = current?.exchange.declined(problem) {
                current?.backend = nil
                backend.abandon()
                return carryOut(step)
            }
            server.failed(Refusal.Try(url: backend.url, problem: problem))
        }
        guard var current, let context else { return }
        if head.status.code >= 500 { noteUnserved() }
        let uri = current.head.uri
        if let backend = current.backend,
            uri.hasPrefix("/v2/keys") || (uri.hasPrefix("/v3") && uri.contains("/kv/"))
        {
            // A transaction may only read.
            let isWrite =
                uri.hasPrefix("/v2")
                ? !current.exchange.isRepeatable
                : ["/put", "/deleterange"].contains(where: uri.hasSuffix)
            let status = head.status.code
            // With 429, v3 refuses writes at a member's limits.
            if status >= 500 || (status == 429 && (isWrite || uri.hasSuffix("/txn"))) {
                server.keysRefused(by: backend.url, outlastsGaps: isWrite && uri.hasPrefix("/v2"))
            } else if status < 300, isWrite {
                server.keysWritten()
            }
        }
        self.current = nil
        current.exchange.answered()
        current.status = head.status.code
        // A member that answers early does not read the rest of the request.
        if !current.exchange.hasEnded { current.framing.keepsAlive = false }
        if isLastAnswer { current.framing.keepsAlive = false }
        var answer = ForwardedHead.answer(head, framing: &current.framing)
        current.endsWithConnection =
            current.framing.isHTTP10 && !answer.headers.contains(name: "content-length")
        if current.endsWithConnection {
            resetsOnClose = true
            context.channel.resetOnClose()
        }
        server.addCrossOrigins(to: &answer.headers, of: current.head)
        self.current = current
        context.write(wrapOutboundOut(.head(answer)), promise: nil)
    }

    func answerWentOn(_ bytes: ByteBuffer) {
        guard let context else { return }
        server.wrote(bytes.readableBytes, to: self)
        context.write(wrapOutboundOut(.body(.byteBuffer(bytes))), promise: nil)
    }

    func answerEnded() {
        guard let current else { return }
        server.meter.ended(
            current.head.method.rawValue, status: current.status,
            nanoseconds: current.isWatch ? nil : server.now - current.startedAt)
        endAnswer()
    }

    func memberLost(_ problem: String) {
        current?.backend = nil
        carryOut(current?.exchange.lost(problem))
    }

    func flush() { context?.flush() }

    // MARK: - Answers

    /// A client that has closed its sending side still gets the answers to its queued requests.
    private var isLastAnswer: Bool { server.isStopping || (hasInputEnded && queue.isEmpty) }

    func answer(_ answer: LocalAnswer) {
        guard var current, let context else { return }
        current.exchange.finish()
        if !current.exchange.hasEnded || isLastAnswer { current.framing.keepsAlive = false }
        var headers = HTTPHeaders(answer.fields.map { ($0.name, $0.value) })
        headers.add(name: "Date", value: server.date)
        headers.add(name: "Content-Length", value: "\(answer.body.count)")
        server.addCrossOrigins(to: &headers, of: current.head)
        ForwardedHead.addConnection(current.framing, to: &headers)
        self.current = current
        let head = HTTPResponseHead(
            version: current.framing.isHTTP10 ? .http1_0 : .http1_1, status: answer.status,
            headers: headers)
        context.write(wrapOutboundOut(.head(head)), promise: nil)
        if !current.framing.isHead, !answer.body.isEmpty {
            answerWentOn(ByteBuffer(bytes: answer.body))
        }
        endAnswer()
    }

    /// Ends an answer whose last byte was written.
    private func endAnswer() {
        guard let context, let ended = current else { return }
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
        current = nil
        guard ended.framing.keepsAlive, !isLastAnswer else {
            return close(expectsInput: !ended.exchange.hasEnded)
        }
        resumeRequests()
    }
}
