internal import HTTPServer
internal import NIOCore

/// Closes a connection. A client gets all of an answer, or can tell that it is incomplete.
extension FrontHandler {
    /// Closes the connection after the current answer, or now if there is none or it is a watch.
    func stop() {
        guard let current else { return close() }
        if current.isWatch { breakOff() }
    }

    /// Closes the connection when the client has all that was written.
    ///
    /// - Parameter limit: nil to wait as long as the client reads.
    func close(_ limit: CloseLimit? = nil, expectsInput: Bool = false) {
        guard !isEnding else { return }
        endRequests()
        let patience = TimeAmount(server.configuration.port.unreadAnswerTimeout)
        context?.closeGracefully(
            limit ?? .stall(patience), expectsInput: expectsInput, undoesReset: resetsOnClose,
            onStall: server.cutReader)
    }

    /// Ends an answer that cannot be completed.
    func cut() {
        server.meter.cut()
        breakOff()
    }

    /// Closes the connection in the middle of an answer, so that it does not look complete.
    func breakOff() {
        guard current?.endsWithConnection == true else { return close(.stream) }
        flush()
        closeNow()
    }

    /// Closes the connection at once, and drops what has not been sent.
    func closeNow() {
        let resets = current?.endsWithConnection == true
        endRequests()
        context?.cutConnection(resets: resets)
    }

    /// As `closeNow`, and frees the kernel's queue, too.
    func reset() {
        context?.channel.resetOnClose()
        closeNow()
    }

    private func endRequests() {
        isEnding = true
        queue.removeAll()
        current?.backend?.abandon()
        current = nil
    }
}
