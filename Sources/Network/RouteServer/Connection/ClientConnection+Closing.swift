internal import HTTPServer
internal import NIOCore

/// The ends of a connection. A client gets all of an answer, or can tell that it is incomplete.
extension ClientConnection {
    /// Takes no more requests, and closes after the answers to those that have started.
    package func stop() {
        routes?.stop()
        order.end()
        mounted?.responder?.stop()
        advance()
    }

    /// Closes the connection without the answers that are still missing.
    package func closeEarly() { close() }

    /// Closes the connection when the client has all that was written.
    ///
    /// - Parameter limit: nil to wait as long as the client reads.
    func close(_ limit: CloseLimit? = nil, expectsInput: Bool = false) {
        guard !isClosing else { return }
        isClosing = true
        order.end()
        flush(all: true)
        // The end of a stream would say that its answer is complete.
        if let stream { return order.inFlightCount == 0 ? stream.end() : stream.reset() }
        let patience = TimeAmount(service.limits.unreadAnswerTimeout)
        context?.closeGracefully(
            limit ?? .stall(patience), expectsInput: expectsInput,
            undoesReset: bodyEndsWithConnection, onStall: service.cutReader)
    }

    /// Closes the connection at once, and drops what has not been sent.
    package func cut() {
        stream?.reset()
        context?.cutConnection(resets: bodyEndsWithConnection && !isClosing)
    }

    /// Ends the connection within an endless response, as etcd does when it stops. After a complete
    /// response without an event, a client would not try another member.
    package func breakOff() {
        guard bodyEndsWithConnection else { return close(.stream) }
        flush(all: true)
        cut()
    }
}
