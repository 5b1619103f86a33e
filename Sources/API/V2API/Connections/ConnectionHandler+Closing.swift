internal import HTTPServer
internal import NIOCore
internal import NIOHTTP1

/// The ends of a connection. A client gets all of an answer, or can tell that it is incomplete.
extension ConnectionHandler {
    /// Takes no more requests, and closes after the answers to those that have started.
    func stop() {
        cutWatch()
        order.end()
        foreign?.responder?.stop()
        // The member does not wait for a password to be hashed.
        if paused?.request.head.headers.contains(name: "Authorization") == true { close() }
        advance()
    }

    /// Closes the connection when the client has all that was written.
    ///
    /// - Parameter limit: nil to wait as long as the client reads.
    func close(_ limit: CloseLimit? = nil, expectsInput: Bool = false) {
        guard !isClosing else { return }
        isClosing = true
        order.end()
        flush(all: true)
        let patience = TimeAmount(server.configuration.connections.unreadAnswerTimeout)
        context?.closeGracefully(
            limit ?? .stall(patience), expectsInput: expectsInput, onStall: server.cutReader)
    }

    /// Closes the connection at once, and drops what has not been sent.
    func cut() { context?.cutConnection(resets: bodyEndsWithConnection && !isClosing) }

    /// Ends the connection within the response, as etcd does when it stops. After a complete
    /// response without an event, a client would not try another member.
    func cutWatch() {
        guard watch != nil else { return }
        if bodyEndsWithConnection {
            flush(all: true)
            return cut()
        }
        cancelWatch()
        close(.stream)
    }
}
