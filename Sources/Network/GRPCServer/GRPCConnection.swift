internal import ClientPort
internal import HTTPServer
internal import Logging
internal import MemberEngine
internal import NIOCore
internal import Platform

/// Connects a `GRPCSession` with its socket and its slot in a `ClientLoop`.
final class GRPCConnection: ChannelDuplexHandler, PortConnection {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private static let log = Logger(label: "etcdhttp")
    /// A larger buffer is freed after it was sent.
    private static let keptBytesMax = 64 << 10
    /// A turn counts as this many bytes at least, so that a portion has a bounded number of them.
    private static let turnBytesMin = 16 << 10
    /// Each check of deadlines visits all calls, so they are at least this far apart.
    private static let deadlineSpacing: Int64 = 5_000_000

    private(set) var channel: (any Channel)?
    private var sendQueue = SendQueues.Meter(unsentBytesMax: GRPCService.kernelUnsentBytesMax)
    private let loop: ClientLoop
    private let session: GRPCSession
    private let isSecure: Bool
    private var context: ChannelHandlerContext?
    private var ticket = Ticket.unanswered
    private var socket = ConnectionSocket()
    private var outgoing: ByteBuffer?
    private var keepalive: Keepalive
    private var timeouts: ConnectionTimeouts
    private var limits = ConnectionLimits()
    private var deadlineTimer: Scheduled<Void>?
    private var isWritable = true
    private var isWaitingForTurn = false
    private var isReadHeld = false
    private var isClosing = false
    private var hasNewRequest = false

    init(_ loop: ClientLoop, _ session: GRPCSession, isSecure: Bool) {
        (self.loop, self.session, self.isSecure) = (loop, session, isSecure)
        let now = MachineClock.monotonicNanoseconds
        keepalive = Keepalive(session.settings, now: now)
        timeouts = ConnectionTimeouts(now: now)
        limits.unreadAnswerTimeout = session.settings.unreadAnswerTimeout
    }

    // MARK: - From the channel

    func handlerAdded(context: ChannelHandlerContext) {
        (self.context, channel) = (context, context.channel)
        socket = ConnectionSocket(context, isSecure: isSecure)
        ticket = loop.add(self)
        session.events = GRPCSession.Events(
            hasOutput: { [self] in loop.scheduleFlush(of: self) },
            hasCallsToResume: { [self] in waitForTurn() },
            willHandleRequest: { [self] in
                hasNewRequest = true
                let isAlone = session.callsCount == 1
                timeouts.began(at: loop.beginRequest(slot: ticket.connection, isAlone: isAlone))
            },
            hasDeadline: { [self] in scheduleCheck(ofDeadline: $0) },
            refused: { [self] in logRefusal(of: $0, detail: $1) })
        if loop.isStopping { session.stop() }
    }

    /// The detail is metadata, so that the log merges the lines of one client and kind.
    private func logRefusal(of what: String, detail: String) {
        let client = context?.remoteAddress?.ipAddress ?? "an unknown address"
        Self.log.warning(
            "HTTP/2 from \(client): refused \(what)",
            metadata: detail.isEmpty ? nil : ["reason": "\(detail)"])
    }

    func handlerRemoved(context: ChannelHandlerContext) { leave() }

    func channelInactive(context: ChannelHandlerContext) {
        leave()
        context.fireChannelInactive()
    }

    private func leave() {
        guard context.take() != nil else { return }
        isClosing = true
        deadlineTimer.take()?.cancel()
        // A write may have failed in the middle of a service's work, which expects no `ended` then.
        // The slot is kept meanwhile, so that a stopping loop keeps its services until then.
        loop.eventLoop.assumeIsolated().execute { [self] in
            session.close()
            channel = nil
            loop.remove(next: ticket)
            loop.flush()
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isClosing else { return }
        let now = MachineClock.monotonicNanoseconds
        keepalive.heard(at: now)
        unwrapInboundIn(data).withUnsafeReadableBytes { session.receive($0, now: now) }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        let hadRequest = hasNewRequest
        hasNewRequest = false
        loop.flush()
        if hadRequest, session.callsCount == 0, self.context != nil {
            loop.pollForNextRequest(slot: ticket.connection)
        }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        isWritable = context.channel.isWritable
        if isWritable {
            timeouts.isTaking()
            waitForTurn()
        }
        context.fireChannelWritabilityChanged()
    }

    /// A client that reads nothing must not add responses without end. A large response alone does
    /// not pause reading, because windows and cancellations have to arrive.
    func read(context: ChannelHandlerContext) {
        if session.isBacklogged, !isClosing { isReadHeld = true } else { context.read() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    // MARK: - To the channel

    func flush() {
        // A service may flush while libnghttp2 runs.
        guard !session.isBusy else { return waitForTurn() }
        if !isWaitingForTurn { _ = transmit() }
    }

    func runTurn() -> Int {
        isWaitingForTurn = false
        guard context != nil else { return 0 }
        session.resumeCalls()
        return max(transmit(), Self.turnBytesMin)
    }

    private func waitForTurn() {
        guard !isWaitingForTurn else { return }
        isWaitingForTurn = true
        loop.scheduleTurn(of: self)
    }

    /// Sends one slice of the session's output, and returns its size.
    private func transmit() -> Int {
        guard let context, !isClosing, isWritable || session.isOver else { return 0 }
        var bytes = outgoing.take() ?? ByteBuffer()
        let hasMore = session.produce(into: &bytes, bytesMax: FairnessQuota.sliceBytesMax)
        let count = bytes.readableBytes
        if sendQueue.add(count) { sendQueue.charge(self, in: loop.sendQueues) }
        socket.send(&bytes, on: context.channel)
        if bytes.readableBytes > 0 {
            socket.noteQueued()
            context.writeAndFlush(wrapOutboundOut(bytes), promise: nil)
        }
        if bytes.capacity <= Self.keptBytesMax {
            bytes.clear()
            outgoing = bytes
        }
        if session.isOver {
            close(context)
        } else if hasMore {
            waitForTurn()
        }
        if isReadHeld, isClosing || !session.isBacklogged {
            isReadHeld = false
            context.read()
        }
        return count
    }

    private func close(_ context: ChannelHandlerContext) {
        guard !isClosing else { return }
        isClosing = true
        context.closeGracefully(.stall(.seconds(2)))
    }

    // MARK: - Time

    private func scheduleCheck(ofDeadline deadline: Int64) {
        deadlineTimer?.cancel()
        guard context != nil else { return }
        let delay = TimeAmount.nanoseconds(max(deadline - session.now, Self.deadlineSpacing))
        deadlineTimer = loop.eventLoop.assumeIsolated().scheduleTask(in: delay) { [self] in
            deadlineTimer = nil
            session.expireDeadlines(now: MachineClock.monotonicNanoseconds)
            loop.flush()
        }
    }

    func checkTimeouts(now: Int64) {
        guard let context, !isClosing else { return }
        session.checkTimeouts(now: now)
        if session.callsCount == 0, outgoing?.capacity ?? 0 > 4096 { outgoing = nil }
        if !isWritable,
            timeouts.isAnswerUnread(unsent: context.channel.undeliveredBytes, limits, now: now)
        {
            loop.counts.countStalled()
            return cut()
        }
        switch keepalive.check(now: now) {
        case .wait: break
        case .ping: session.ping()
        case .close: cut()
        }
    }

    // MARK: - PortConnection

    var slot: UInt32 { ticket.connection }
    /// Buffers are up to twice their content.
    var unsentMemoryBytes: Int { 2 * (context?.channel.queuedBytes ?? 0) }
    var descriptor: CInt? { context == nil ? nil : socket.descriptor }
    var idleSince: Int64? { session.callsCount == 0 && !isClosing ? timeouts.lastUsedAt : nil }

    func stop() { session.stop() }

    func evict() {
        session.stop()
        _ = transmit()
        cut()
    }

    func cut() { context?.cutConnection(resets: false) }
}
