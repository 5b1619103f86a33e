internal import Addresses
internal import Cluster
internal import HTTPServer
internal import Logging
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import RaftModel
internal import Sockets
internal import TextFormats

/// Runs a `PeerServerConnection` on its channel.
final class PeerServerHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = ByteBuffer

    private var connection = PeerServerConnection.idle
    private let transport: PeerTransport
    private let drain: PeerRequestDecoder.Drain
    private let isSecure: Bool
    private var context: ChannelHandlerContext?
    /// Set once the connection carries a stream.
    private var stream: ServedStream?
    /// Set once the connection carries a snapshot.
    private var reception: SnapshotReception?
    private(set) var lastReadAt = NIODeadline.now()
    /// When the head of an incomplete request arrived.
    private var requestSince: NIODeadline?
    /// Size of the incomplete body in memory.
    private var postBytes = 0
    /// Size of the whole body, until it was compared with the free memory.
    private var announcedBytes = 0
    private var shortPost: ShortPost?
    private var hasInputEnded = false
    private var isDecoding = false
    /// The delegate has not answered an `EtcdCall` yet.
    private var isServing = false

    private init(_ transport: PeerTransport, _ drain: PeerRequestDecoder.Drain, isSecure: Bool) {
        (self.transport, self.drain, self.isSecure) = (transport, drain, isSecure)
    }

    /// Adds the handlers of an accepted connection.
    static func install(on channel: any Channel, _ transport: PeerTransport, isSecure: Bool) throws
    {
        try SocketOptions.apply(to: channel, silenceMax: transport.configuration.timing.silenceMax)
        try channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
        let queueMax = transport.configuration.bounds.streamQueueBytesMax
        try channel.syncOptions?.setOption(
            .writeBufferWaterMark, value: .init(low: queueMax / 2, high: queueMax))
        let drain = PeerRequestDecoder.Drain()
        try channel.pipeline.syncOperations.addHandlers(
            ByteToMessageHandler(PeerRequestDecoder(drain), maximumBufferSize: 1 << 20),
            PeerServerHandler(transport, drain, isSecure: isSecure))
    }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        transport.accepted(self)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        transport.closed(self)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        lastReadAt = .now()
        var part = unwrapInboundIn(data)
        switch part {
        case .head(var head):
            head.uri = head.uri.escapedTarget
            head.headers.trimValues()
            part = .head(head)
            requestSince = lastReadAt
            if mayContest { transport.reportCaller(in: head.headers) }
            shortPost = ShortPost(head)
        case .body(let bytes): if shortPost?.append(bytes) == false { shortPost = nil }
        case .end: requestSince = nil
        }
        guard admits(part, context) else { return }
        let action = connection.received(
            part, transport.rules, standing: transport.standing(of:),
            historyRefusal: { mayBePeer ? transport.historyRefusal(of: $0) : Self.aloneText })
        switch (part, action) {
        case (_, .decode): break
        case (.end, _): endPost()
        default: break
        }
        run(action, context)
    }

    /// A single member often listens on all addresses without a reason, as in the image. No peer of
    /// it can call from another machine.
    private var mayBePeer: Bool {
        guard transport.configuration.peerURLs.allSatisfy(\.isLoopbackHost),
            let host = context?.remoteAddress?.ipAddress?.withoutIPv4Mapping,
            host != "::1", !host.hasPrefix("127.")
        else { return true }
        return !transport.isAloneOnLoopback
    }

    /// A restored copy can advertise loopback, and still listen where its source calls.
    private var mayContest: Bool {
        switch transport.delegate?.historyClaim?.history.origin {
        case .restored, .recovered, .forced: true
        case .inherited, .new, nil: mayBePeer
        }
    }

    private static let aloneText = "this member has no peers, and advertises a URL on loopback"

    /// The body's memory is free, or soon will be.
    private func endPost() {
        if postBytes > 0 { transport.endedLongPost(on: self) }
        postBytes = 0
    }

    /// Returns whether there is memory for this part. Refuses the request if not.
    private func admits(_ part: HTTPServerRequestPart, _ context: ChannelHandlerContext) -> Bool {
        if case .head(let head) = part {
            announcedBytes = head.headers.first(name: "Content-Length").flatMap { Int($0) } ?? 0
        }
        guard case .body(let bytes) = part, reception == nil else { return true }
        let smallBytesMax = transport.configuration.bounds.smallPostBytesMax
        postBytes += bytes.readableBytes
        guard !drain.isOpen, postBytes > smallBytesMax else { return true }
        var refusal = "another long message is being received; send it again later"
        if transport.admitsLongPost(on: self) {
            let shortage = transport.configuration.memoryRefusal(
                messageBytes: exchange(&announcedBytes, with: 0), receivedBytes: postBytes)
            guard let shortage else { return true }
            transport.logger.warning("refused a snapshot: \(shortage)")
            refusal = shortage
        }
        releaseBody()
        let response = PeerResponse.error(.serviceUnavailable, refusal)
        send(PeerServerConnection.Answer(response: response, closes: true), context)
        return false
    }

    func channelInactive(context: ChannelHandlerContext) {
        if let stream { transport.ended(stream) }
        stream = nil
        reception?.close()
        reception = nil
        releaseBody()
        context.fireChannelInactive()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case .inputClosed? = event as? ChannelEvent else { return }
        hasInputEnded = true
        // The reader of a stream has hung up. Other callers may wait for their answers.
        if stream != nil { return close() }
        let isSavingSnapshot = reception != nil && requestSince == nil
        if !isDecoding, !isServing, !isSavingSnapshot { closeAfterAnswers() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if error is PeerRequestDecoder.IsTLS { transport.receivedTLS(from: context.remoteAddress) }
        if error is HTTPParserError {
            transport.receivedInvalidHTTP(from: context.remoteAddress, error)
            run(connection.failed(), context)
        } else {
            context.close(promise: nil)
        }
    }

    /// Closes the connection if it is silent, or its request incomplete, for too long. Streams have
    /// their own check.
    func tick(now: NIODeadline, _ timing: TransportConfiguration.Timing) {
        guard connection.mayTimeOut, !isServing, !drain.isOpen else { return }
        if reception == nil, let requestSince, now - requestSince > timing.requestMax {
            return close()
        }
        guard now - lastReadAt > timing.silenceMax else { return }
        if let reception, reception.isWorking {
            // The peer has to wait for this member's disk.
            lastReadAt = now
            return
        }
        close()
    }

    /// Whether the connection can be closed when there are too many: it has no stream or snapshot.
    var isEvictable: Bool { connection.mayTimeOut && reception == nil }

    func close() { context?.cutConnection(resets: false) }

    /// Closes the connection after a moment for the last messages and answers.
    func stop() {
        drain.isOpen = true
        context?.closeGracefully(.stream)
    }

    private func closeAfterAnswers(expectsInput: Bool = false) {
        guard !drain.isOpen else { return }
        drain.isOpen = true
        context?.closeGracefully(
            .stall(transport.configuration.timing.silenceMax), expectsInput: expectsInput)
    }

    private func run(_ action: PeerServerConnection.Action, _ context: ChannelHandlerContext) {
        switch action {
        case .wait: break
        case .answer(let answer):
            if answer.response.body.starts(with: "to field mismatch".utf8) {
                // Bitnami's start script waits for the words of etcd before the colon.
                transport.logger.warning(
                    """
                    ignored streaming request; ID mismatch: a peer expects another member at this \
                    URL than \(transport.configuration.member). Check the data dir and the peer URLs
                    """)
            }
            send(answer, context)
        case .refuseBody(let answer):
            releaseBody()
            send(answer, context)
        case .deliver(let message, _, var answer) where !transport.acceptsPosts(from: message.from):
            var refusal = PeerResponse.error(.notFound, "error sender not found")
            refusal.headers += answer.response.headers
            answer.response = refusal
            send(answer, context)
            transport.refused(message)
        case .deliver(let message, let caller, let answer):
            // Answered first, as the message may start long work.
            send(answer, context)
            transport.learn(from: caller)
            transport.deliver([message], from: message.from)
        case .decode(let body): decode(body, context)
        case .receiveSnapshot(let bytes, let request): receive(bytes, request, context)
        case .endSnapshot: reception?.end()
        case .open(let request): open(request, context)
        case .refuseUnknown(let caller, let answer):
            send(answer, context)
            transport.refusedStream(to: caller)
        case .answerProbe(let answer, let wantsStatus):
            send(transport.fillProbe(answer, wantsStatus: wantsStatus), context)
        case .answerTraffic(let answer): send(transport.fillTraffic(answer), context)
        case .serve(let call, let answer): serve(call, answer)
        case .answerMembers(let answer): send(transport.fillMembers(answer), context)
        case .answerVersion(let answer): send(transport.fillVersion(answer), context)
        case .answerSnapshotOffset(let answer, let identity):
            send(transport.fillSnapshotOffset(answer, identity), context)
        }
    }

    private func serve(_ call: EtcdCall, _ answer: PeerServerConnection.Answer) {
        // Peers do not pipeline, and each call that waits takes memory.
        guard !isServing else { return close() }
        isServing = true
        transport.serve(call, answer) { [weak self] answer in
            guard let self, let context else { return }
            (isServing, lastReadAt) = (false, .now())
            send(answer, context)
            if hasInputEnded { closeAfterAnswers() }
        }
    }

    /// Decodes a long message on another thread. Nothing is read from the socket meanwhile.
    private func decode(_ body: ByteBuffer, _ context: ChannelHandlerContext) {
        setReads(false, context.channel)
        isDecoding = true
        SnapshotTransfer.threads.runIfActive(eventLoop: transport.eventLoop) {
            PeerServerConnection.decode(body)
        }.assumeIsolated().whenComplete { [self] result in
            let message = (try? result.get()).flatMap { $0 }
            isDecoding = false
            endPost()
            if let context = self.context {
                setReads(true, context.channel)
                let rules = transport.rules
                run(connection.decoded(message, rules, standing: transport.standing(of:)), context)
                if hasInputEnded { closeAfterAnswers() }
            }
            release(message)
        }
    }

    private func setReads(_ reads: Bool, _ channel: any Channel) {
        try? channel.syncOptions?.setOption(.autoRead, value: reads)
        if reads { channel.read() }
    }

    /// Frees megabytes on another thread, as the system takes them back page by page.
    private func release(_ body: some Sendable) {
        SnapshotTransfer.threads.submit { _ in withExtendedLifetime(body) {} }
    }

    private func releaseBody() {
        guard let body = connection.answeredLast(),
            body.capacity > transport.configuration.bounds.promptPostBytesMax
        else { return }
        release(body)
    }

    private func receive(
        _ bytes: ByteBuffer, _ request: PeerServerConnection.SnapshotRequest,
        _ context: ChannelHandlerContext
    ) {
        if let reception { return reception.receive(bytes) }
        let channel = context.channel
        let new = SnapshotReception(transport, request) { [weak self] reads in
            self?.setReads(reads, channel)
        } answer: { [weak self] response in
            guard let self, let context = self.context else { return }
            // A connection carries one snapshot. The rest of a refused one is dropped.
            _ = connection.answeredLast()
            send(PeerServerConnection.Answer(response: response, closes: true), context)
        }
        reception = new
        new.receive(bytes)
    }

    private func send(_ answer: PeerServerConnection.Answer, _ context: ChannelHandlerContext) {
        var answer = answer
        // Peers do not pipeline, and each unread answer takes memory.
        if context.channel.queuedBytes > transport.configuration.bounds.answerQueueBytesMax {
            answer.closes = true
            releaseBody()
        }
        var buffer = context.channel.allocator.buffer(capacity: 256 + answer.response.body.count)
        transport.withHistory(answer.response).encode(
            into: &buffer, date: CivilTime.now.httpDate, omitsBody: answer.omitsBody,
            closes: answer.closes)
        context.writeAndFlush(wrapOutboundOut(buffer), promise: nil)
        if answer.closes { closeAfterAnswers(expectsInput: true) }
        if let post = shortPost.take(), answer.response.status != .noContent, mayContest {
            transport.reportRefused(post)
        }
    }

    private func open(
        _ request: PeerServerConnection.StreamRequest, _ context: ChannelHandlerContext
    ) {
        var head = context.channel.allocator.buffer(capacity: 256)
        transport.withHistory(request.response).encodeStreamHead(
            into: &head, date: CivilTime.now.httpDate)
        context.writeAndFlush(wrapOutboundOut(head), promise: nil)
        let stream = ServedStream(
            request.kind, peer: request.peer, isKvds: !request.caller.features.isEmpty,
            context: context, isSecure: isSecure, bounds: transport.configuration.bounds)
        self.stream = stream
        transport.opened(stream, by: request.caller)
    }
}
