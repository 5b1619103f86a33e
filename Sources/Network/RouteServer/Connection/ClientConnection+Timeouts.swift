internal import HTTPServer
internal import NIOCore

/// Closes connections that take too long to send a request or to read an answer. Watches and idle
/// connections may stay.
extension ClientConnection {
    /// Whether no request and no answer is under way.
    private var isIdle: Bool {
        order.inFlightCount == 0 && intake.isIdle && !timeouts.isHeadOpen && context != nil
            && !isClosing && outgoing.readableBytes == 0 && queuedBytes == 0
    }

    package var idleSince: Int64? { isIdle ? timeouts.lastUsedAt : nil }

    package func checkTimeouts(now: Int64) {
        chargeMemory()
        fitBuffers()
        if hasShortQueue, outgoing.readableBytes == 0 { fitQueue() }
        // A channel that closes has a limit of its own.
        guard stream != nil || (context != nil && !isClosing) else { return }
        // The client is not to blame while its earlier requests keep this one unread.
        if !order.wantsInput, order.hasWaiting { timeouts.postpone(to: now) }
        if !isClosing, timeouts.isRequestTooSlow(service.limits, now: now) {
            timeouts.ended()
            run(intake.failed(.tooSlow))
        }
        // Bytes in the kernel's buffers are not counted. A watcher may be behind up to its limit.
        let queued = queuedBytes
        let isWatcher = hasWatch || mounted?.mayStall == true
        guard queued > (isWatcher ? service.settings.unsentBytesMax : 0) else {
            return timeouts.isTaking()
        }
        // They do show progress, as a slow client can read megabytes before the channel notices.
        let unsent = context?.channel.undeliveredBytes ?? queued
        guard timeouts.isAnswerUnread(unsent: unsent, service.limits, now: now) else { return }
        service.cutReader()
        cut()
    }

    /// Makes room for another connection.
    package func evict() { close(.total(.zero)) }
}
