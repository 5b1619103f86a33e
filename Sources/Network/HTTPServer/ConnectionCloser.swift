package import NIOCore

/// How long a graceful close waits for the other side.
package enum CloseLimit {
    /// Waits as long as the other side receives more bytes within this time.
    case stall(TimeAmount)
    case total(TimeAmount)

    /// For a refusal of a few lines, which many connections may get at once.
    package static var refusal: CloseLimit { .total(.seconds(2)) }
    /// For an endless response, which its reader can resume on another connection.
    package static var stream: CloseLimit { .total(.seconds(1)) }
}

/// The two ways in which a server ends a connection. A plain `close` is neither: it drops what the
/// channel has queued, and the client may treat the truncated response as complete.
extension ChannelHandlerContext {
    /// Closes the connection when the other side has received all written bytes. Ignores further
    /// input. A second call replaces the limit.
    ///
    /// - Parameters:
    ///   - expectsInput: the other side is probably still sending a request.
    ///   - undoesReset: takes back `resetOnClose` once the kernel has the last byte.
    ///   - onStall: called if a `.stall` limit ends the connection.
    package func closeGracefully(
        _ limit: CloseLimit, expectsInput: Bool = false, undoesReset: Bool = false,
        onStall: @escaping () -> Void = {}
    ) {
        flush()
        guard let queues = KernelQueues(of: channel), let closer = ConnectionCloser.of(channel)
        else {
            return close(mode: .output, promise: nil)
        }
        if undoesReset { closer.undoesReset = true }
        closer.begin(
            from: self, limit, queues: queues, expectsInput: expectsInput, onStall: onStall)
    }

    /// Closes the connection at once, in the middle of a response. TLS sends no `close_notify`.
    ///
    /// - Parameter resets: the end of the connection would mark the end of the body, as in
    ///   HTTP/1.0, so only a reset shows the error.
    package func cutConnection(resets: Bool) {
        guard KernelQueues(of: channel) != nil, let closer = ConnectionCloser.of(channel) else {
            return close(promise: nil)
        }
        closer.closeNow(resets: resets)
    }
}

/// Closes a connection in stages (RFC 9112, section 9.6):
///
///     TLS ends its output ─▶ the channel's queue drains ─▶ shutdown(2) of the output
///         ─▶ the other side closes, or has acknowledged everything and is silent ─▶ close(2)
///
/// The kernel answers input for a closed socket with a reset, which drops the bytes that are still
/// in flight. So input is read and ignored until the end.
///
/// It is added at the close, next to the socket. There it also holds back the close by which TLS
/// answers a client's `close_notify`.
private final class ConnectionCloser: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private enum Phase {
        case unused
        /// The handlers above write their last bytes. TLS may have to finish its handshake first.
        case endingOutput
        case delivering
        /// No bytes are in flight, so the socket closes without a shutdown.
        case closing
    }

    /// The pauses between checks double from the first to the longest.
    private static let firstPause = TimeAmount.milliseconds(10)
    private static let longestPause = TimeAmount.milliseconds(500)
    /// A sender counts as finished after this silence.
    private static let silence = TimeAmount.milliseconds(500)
    /// The time that a sender gets to notice its delivered response.
    private static let lingerMax = TimeAmount.seconds(5)
    /// This is more than a sender has in flight. The connection is closed beyond it.
    private static let ignoredBytesMax = 16 << 20
    private static let orphanedBytesMax = 32 << 10

    var undoesReset = false
    private var context: ChannelHandlerContext?
    private var phase = Phase.unused
    private var limit = CloseLimit.total(.zero)
    private var onStall: () -> Void = {}
    private var timer: Scheduled<Void>?
    /// The start of the limit. Progress moves it, unless the limit is a total.
    private var since = NIODeadline.distantPast
    private var undeliveredBytes = Int.max
    private var lastInputAt = NIODeadline.distantPast
    private var ignoredBytes = 0
    private var isShutdownDue = false

    /// Returns the channel's closer, and adds it if necessary. The channel must have a socket.
    static func of(_ channel: any Channel) -> ConnectionCloser? {
        let pipeline = channel.pipeline.syncOperations
        if let closer = try? pipeline.handler(type: ConnectionCloser.self) { return closer }
        let closer = ConnectionCloser()
        return (try? pipeline.addHandler(closer, position: .first)).map { closer }
    }

    func begin(
        from sender: ChannelHandlerContext, _ limit: CloseLimit, queues: KernelQueues,
        expectsInput: Bool, onStall: @escaping () -> Void
    ) {
        guard let context else { return }
        let channel = context.channel
        (self.limit, self.onStall, since) = (limit, onStall, context.eventLoop.now)
        guard phase == .unused else { return }
        if expectsInput || queues.hasUnreadInput {
            lastInputAt = since
        } else if channel.queuedBytes == 0, queues.sendBytes == 0 {
            phase = .closing
            if undoesReset { channel.resetOnClose(false) }
            sender.close(mode: .output, promise: nil)
            return context.close(promise: nil)
        }
        phase = .endingOutput
        // Without this, the channel closes at the end of the input.
        try? channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
        check(after: Self.firstPause)
        sender.close(mode: .output, promise: nil)
    }

    /// The kernel still sends its queued bytes, unless the connection is reset.
    func closeNow(resets: Bool) {
        guard let context else { return }
        // The framing of the last response is unknown here, and its end is about to be dropped.
        let dropsEnd = phase != .unused && context.channel.queuedBytes > 0
        if resets || dropsEnd { context.channel.resetOnClose() }
        phase = .closing
        context.close(promise: nil)
    }

    // MARK: - Waiting

    private func check(after pause: TimeAmount) {
        timer = context?.eventLoop.assumeIsolated().scheduleTask(in: pause) { [self] in
            guard let context else { return }
            let now = context.eventLoop.now
            recordProgress(context.channel, now: now)
            shutDownIfDue()
            guard self.context != nil else { return }
            if isFinished(now: now) { return closeNow(resets: false) }
            switch limit {
            case .stall(let time) where now - since >= time:
                onStall()
                closeNow(resets: false)
            case .total(let time) where now - since >= time: closeNow(resets: false)
            default: check(after: min(pause * 2, Self.longestPause))
            }
        }
    }

    private func recordProgress(_ channel: any Channel, now: NIODeadline) {
        let left = channel.undeliveredBytes
        if case .stall = limit, left < undeliveredBytes { since = now }
        undeliveredBytes = left
    }

    private func isFinished(now: NIODeadline) -> Bool {
        guard phase == .delivering, undeliveredBytes == 0 else { return false }
        return now >= lastInputAt + Self.silence || now - since >= Self.lingerMax
    }

    // MARK: - From the handlers above

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard phase == .delivering else { return context.write(data, promise: promise) }
        promise?.fail(ChannelError.outputClosed)
    }

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        context.channel.closeFuture.cascade(to: promise)
        guard phase == .endingOutput else { return }
        phase = .delivering
        context.read()
        // After the end of the input, the channel would close at once and drop its queue.
        context.writeAndFlush(wrapOutboundOut(ByteBuffer())).assumeIsolated().whenSuccess {
            if self.undoesReset { self.context?.channel.resetOnClose(false) }
            self.isShutdownDue = true
            self.shutDownIfDue()
        }
    }

    /// The channel closes when both directions have ended, and no budget counts its queue then.
    private func shutDownIfDue() {
        guard isShutdownDue, let context, context.channel.sendQueueBytes <= Self.orphanedBytesMax
        else { return }
        isShutdownDue = false
        context.close(mode: .output, promise: nil)
    }

    // MARK: - From the socket

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func channelInactive(context: ChannelHandlerContext) {
        self.context = nil
        timer?.cancel()
        timer = nil
        context.fireChannelInactive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard phase == .delivering else { return context.fireChannelRead(data) }
        lastInputAt = context.eventLoop.now
        ignoredBytes += unwrapInboundIn(data).readableBytes
        if ignoredBytes > Self.ignoredBytesMax { closeNow(resets: false) }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        context.fireChannelReadComplete()
        // The handlers above may have paused reading.
        if phase == .delivering { context.read() }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        // A decoder would report the ignored input as an incomplete request.
        if phase == .delivering, case .inputClosed? = event as? ChannelEvent { return }
        context.fireUserInboundEventTriggered(event)
    }
}
