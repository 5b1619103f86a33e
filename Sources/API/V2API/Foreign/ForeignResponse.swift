internal import ClientPort
internal import Monitoring
internal import NIOCore

/// The response to a `ForeignRequest`: either `send`, or `begin`, `write` and `end`.
///
/// `ClientLoop.flush()` sends the bytes. All calls are harmless after the end of the response or of
/// the connection.
package final class ForeignResponse {
    /// Kept until the response is over.
    package var responder: (any ForeignResponder)?

    private var connection: ConnectionHandler?
    private let framing: AnswerFraming
    private let number: UInt32
    private var isWaitingForRoom = false
    private var hasTurn = false

    init(_ connection: ConnectionHandler, _ framing: AnswerFraming, _ number: UInt32) {
        (self.connection, self.framing, self.number) = (connection, framing, number)
    }

    /// False while too much is unsent. `ForeignResponder.resume` follows.
    package var hasRoom: Bool { connection != nil && !isWaitingForRoom }

    /// Sends a whole response, whose body is JSON.
    package func send(status: Int, json: [UInt8]) {
        send(Answer(Status(rawValue: status) ?? .internalServerError, .json), body: json)
    }

    /// Sends the response for a path that does not exist.
    package func sendNotFound() { send(.page(.notFound), body: Array("Not Found\n".utf8)) }

    private func send(_ answer: Answer, body: [UInt8]) {
        guard let connection = detach() else { return }
        connection.server.body.removeAll()
        connection.server.body.append(body)
        connection.send(answer, number)
        proceed(on: connection)
    }

    /// Sends the head of a successful response, whose JSON follows in chunks.
    package func begin() {
        guard let connection else { return }
        connection.sendHeadOfStream(Answer(.ok, .json), framing)
        connection.server.meter.countAnswered(connection.order.start(of: number), .ok)
    }

    /// Sends `bytes` as one chunk.
    package func write(_ bytes: [UInt8]) {
        // An empty chunk would end the body.
        guard let connection, !bytes.isEmpty else { return }
        if !framing.isHTTP10 {
            connection.outgoing.writeString(String(bytes.count, radix: 16) + "\r\n")
        }
        connection.outgoing.writeBytes(bytes)
        if !framing.isHTTP10 { connection.outgoing.writeStaticString("\r\n") }
        connection.wantFlush()
        if !connection.hasRoom { isWaitingForRoom = true }
    }

    package func end() {
        guard let connection = detach() else { return }
        if framing.isHTTP10 {
            connection.order.end()
        } else {
            connection.outgoing.writeString(ChunkEnd.text)
        }
        connection.order.sent()
        connection.wantFlush()
        proceed(on: connection)
    }

    /// The next request starts in a later turn, because the caller may be in the middle of its
    /// work.
    private func proceed(on connection: ConnectionHandler) {
        if connection.order.hasWaiting { connection.waitForTurn() } else { connection.advance() }
    }

    /// Closes the connection, so that the body does not look complete.
    package func cut() {
        let connection = connection
        abandon()
        connection?.cut()
    }

    /// Calls `ForeignResponder.resume` after the event loop has served its other clients.
    package func requestTurn() {
        guard !hasTurn, let loop = connection?.loop else { return }
        hasTurn = true
        loop.afterReadingSockets { [self] in
            hasTurn = false
            if connection?.hasRoom == true { isWaitingForRoom = false }
            responder?.resume()
            loop.flush()
        }
    }

    // MARK: - From the connection

    var isEndless: Bool { responder?.isEndless == true }

    /// Called when unsent bytes may have left.
    func checkRoom() {
        if isWaitingForRoom, connection?.hasRoom == true { requestTurn() }
    }

    func abandon() {
        let responder = responder
        _ = detach()
        responder?.abandon()
    }

    private func detach() -> ConnectionHandler? {
        responder = nil
        connection?.foreign = nil
        return connection.take()
    }
}
