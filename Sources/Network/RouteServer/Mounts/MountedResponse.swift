internal import ClientPort
internal import NIOCore

/// The response to a `MountedRequest`: either `send`, or `begin`, `write` and `end`.
///
/// `ClientLoop.flush()` sends the bytes. All calls are harmless after the end of the response or of
/// the connection.
package final class MountedResponse {
    /// Kept until the response is over.
    package var responder: (any MountedResponder)?

    private var connection: ClientConnection?
    private let framing: AnswerFraming
    private let number: UInt32
    private var isWaitingForRoom = false
    private var hasTurn = false

    init(_ connection: ClientConnection, _ framing: AnswerFraming, _ number: UInt32) {
        (self.connection, self.framing, self.number) = (connection, framing, number)
    }

    /// False while too much is unsent. `MountedResponder.resume` follows.
    package var hasRoom: Bool { connection != nil && !isWaitingForRoom }

    /// Sends a whole response, whose body is JSON.
    package func send(status: Int, json: [UInt8]) {
        send(Answer(Status(rawValue: status) ?? .internalServerError, .json), body: json)
    }

    /// Sends the response for a path that does not exist.
    package func sendNotFound() { send(.page(.notFound), body: Array("Not Found\n".utf8)) }

    private func send(_ answer: Answer, body: [UInt8]) {
        guard let connection = detach() else { return }
        body.withUnsafeBytes { connection.sendOwn(answer, body: $0, number, isMounted: true) }
        proceed(on: connection)
    }

    /// Sends the head of a successful response, whose JSON follows in chunks.
    package func begin() {
        guard let connection else { return }
        connection.sendHeadOfStream(Answer(.ok, .json), framing)
        connection.service.root.countOtherAnswer(
            .ok, isMounted: true, start: connection.note(of: number).at)
    }

    /// Sends `bytes` as one chunk.
    package func write(_ bytes: [UInt8]) {
        // An empty chunk would end the body.
        guard let connection, !bytes.isEmpty else { return }
        if !framing.isUnchunked {
            connection.outgoing.writeString(String(bytes.count, radix: 16) + "\r\n")
        }
        connection.outgoing.writeBytes(bytes)
        if !framing.isUnchunked { connection.outgoing.writeStaticString("\r\n") }
        connection.fitQueue()
        // The responder counts the chunks that fill the connection.
        if connection.hasRoom { connection.held.answerBytes += bytes.count }
        connection.wantFlush()
        if !connection.hasRoom { isWaitingForRoom = true }
    }

    package func end() {
        guard let connection = detach() else { return }
        if framing.isUnchunked {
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
    private func proceed(on connection: ClientConnection) {
        if connection.order.hasWaiting { connection.waitForTurn() } else { connection.advance() }
    }

    /// Closes the connection, so that the body does not look complete.
    package func cut() {
        let connection = connection
        abandon()
        connection?.cut()
    }

    /// Calls `MountedResponder.resume` after the event loop has served its other clients.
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
    var mayStall: Bool { isEndless && responder?.isStallLimited == false }

    /// Called when unsent bytes may have left.
    func checkRoom() {
        if isWaitingForRoom, connection?.hasRoom == true { requestTurn() }
    }

    func abandon() {
        let responder = responder
        _ = detach()
        responder?.abandon()
    }

    private func detach() -> ClientConnection? {
        responder = nil
        connection?.mounted = nil
        return connection.take()
    }
}
