internal import HTTPServer
internal import NIOCore

/// Timeouts of a connection.
extension FrontHandler {
    /// Whether no request and no answer is under way.
    var isIdle: Bool {
        current == nil && isBetweenRequests && !timeouts.isHeadOpen && !isEnding
            && context?.channel.queuedBytes == 0
    }

    var lastUsedAt: Int64 { timeouts.lastUsedAt }

    /// Checks the timeouts. Called several times a second.
    func checkTimeouts(now: Int64) {
        guard let context, !isEnding else { return }
        let limits = server.configuration.port
        if let problem = current?.backend?.overdue(
            write: server.writeTimeout, read: server.readTimeout)
        {
            current?.backend?.giveUp(problem)
        }
        // While reading is paused, the client cannot be blamed for being slow.
        if !isReadHeld, timeouts.isRequestTooSlow(limits, now: now) {
            timeouts.ended()
            if current?.exchange.isAnswering == true { return cut() }
            return refuse(.tooSlow)
        }
        let channel = context.channel
        // A watcher may be behind by as much as the channel buffers.
        let isBehind = current?.isWatch == true ? !channel.isWritable : channel.queuedBytes > 0
        guard isBehind else { return timeouts.isTaking() }
        guard timeouts.isAnswerUnread(unsent: channel.undeliveredBytes, limits, now: now) else {
            return
        }
        server.cutReader()
        if current != nil { server.meter.cut() }
        closeNow()
    }
}
