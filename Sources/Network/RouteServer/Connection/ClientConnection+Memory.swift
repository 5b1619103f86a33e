internal import ClientPort
internal import HTTPServer
internal import Logging
internal import NIOCore

/// Keeps the memory of all connections within the budget. See `HeldMemory`.
extension ClientConnection {
    /// The bytes that the channel or the stream has not sent.
    var queuedBytes: Int {
        stream?.unsentBytes ?? (socket.mayHaveQueued ? context?.channel.queuedBytes ?? 0 : 0)
    }

    /// Called after each read and each flush. It may close the connection.
    @inline(__always)
    func chargeMemory() {
        let input = held.headBytes + order.heldBytes + (intake.isIdle ? 0 : intake.heldBytes)
        if input + held.answerBytes + held.chargedBytes > HeldMemory.freeBytes { charge(input) }
    }

    /// One outcome can release many large reads before their flush, and the later ones have to be
    /// refused. Beyond the budget this would close the connection before its socket was tried.
    package func chargeAnswers() {
        if !service.settings.requestMemory.isExceeded { chargeMemory() }
    }

    /// Called after a large answer of `bytes`. Writes cannot be refused by the size of their
    /// answers, and one batch can bring many. It may start requests, or close the connection.
    package func limitAnswers(after bytes: Int) {
        let budget = service.settings.requestMemory
        guard budget.isExceeded else { return chargeMemory() }
        flushWritten()
        chargeMemory()
        if isOpen, held.answerBytes - bytes > 2 * budget.limit { cutForMemory() }
    }

    @inline(never)
    private func charge(_ input: Int) {
        guard isOpen else { return }
        // A buffer stays whole until its last byte is sent.
        let unsent = queuedBytes + (outgoing.readableBytes > 0 ? outgoing.writerIndex : 0)
        held.answerBytes = min(held.answerBytes, unsent)
        guard held.charge(input + held.answerBytes, to: service.settings.requestMemory) else {
            return cutForMemory()
        }
        if held.chargedBytes > 0 { fitBuffers() }
    }

    private func cutForMemory() {
        RouteService.log.warning(
            """
            closed a client's connection: incomplete requests and unread answers take too much \
            memory. Look for clients that do not read, or raise the memory limit
            """)
        cut()
    }

    /// Called before bytes go to the socket or the channel.
    @inline(__always)
    func willSend(_ bytes: Int) {
        if held.sendQueue.add(bytes), isOpen { held.sendQueue.charge(self, in: loop.sendQueues) }
    }

    static var shortQueueBytes: Int { 4 << 10 }

    /// Holds a response of the mounted API back early while others use much of the budget. Its
    /// chunks are not shared, and a stalled watcher keeps them for any time.
    func fitQueue() {
        let budget = service.settings.requestMemory
        let isShort = mounted != nil && budget.used > budget.limit / 4
        guard isShort != hasShortQueue, let channel = context?.channel else { return }
        hasShortQueue = isShort
        // It fails only on a closed channel.
        try? RouteService.setQueueSize(
            of: channel, to: isShort ? Self.shortQueueBytes : service.settings.writableBytesMax)
    }

    /// Keeps the buffers of the connection small while the member is short of memory.
    func fitBuffers() {
        let isShort = Budget.isMemberFull || service.settings.requestMemory.isExceeded
        guard isShort != hasSmallBuffers, let channel = context?.channel else { return }
        hasSmallBuffers = isShort
        if isShort, outgoing.readableBytes == 0 { outgoing = ByteBuffer() }
        // It fails only on a closed channel.
        try? RouteService.setReadSize(of: channel, isSmall: isShort)
    }
}
