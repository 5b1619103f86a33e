internal import HTTPServer
internal import NIOCore

/// Closes connections that take too long to send a request or to read an answer. Watches and idle
/// connections may stay.
extension ConnectionHandler {
    /// Whether no request and no answer is under way.
    private var isIdle: Bool {
        order.inFlightCount == 0 && intake.isIdle && !timeouts.isHeadOpen && watch == nil
            && transfer == nil && !isClosing && isSent
    }

    private var isSent: Bool {
        outgoing.readableBytes == 0 && context.map { socket.isDrained($0.channel) } ?? true
    }

    var idleSince: Int64? { isIdle ? timeouts.lastUsedAt : nil }

    func checkTimeouts(now: Int64) {
        guard let channel = context?.channel, !isClosing else { return }
        if timeouts.isRequestTooSlow(server.configuration.connections, now: now) {
            timeouts.ended()
            run(intake.failed(.tooSlow))
        }
        // Bytes in the kernel's buffers are not counted. A watcher may be behind up to its limit.
        let queued = socket.mayHaveQueued ? channel.queuedBytes : 0
        let isWatcher = watch != nil || foreign?.isEndless == true
        guard queued > (isWatcher ? server.configuration.unsentBytesMax : 0) else {
            return timeouts.isTaking()
        }
        // They do show progress, as a slow client can read megabytes before the channel notices.
        let limits = server.configuration.connections
        guard timeouts.isAnswerUnread(unsent: channel.undeliveredBytes, limits, now: now) else {
            return
        }
        server.cutReader()
        cut()
    }

    /// Makes room for another connection.
    func evict() { close(.total(.zero)) }
}
