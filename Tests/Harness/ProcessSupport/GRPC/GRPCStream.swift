package import V3Model

/// One call. It is cancelled when the last reference to it ends.
package final class GRPCStream {
    private let client: GRPCClient
    private let state: StreamState

    init(_ client: GRPCClient, _ state: StreamState) { (self.client, self.state) = (client, state) }

    deinit { cancel() }

    /// The response's headers and trailers that have arrived.
    package var headers: [String: String] { state.headers }

    /// Returns a message with gRPC's prefix.
    package static func frame(_ bytes: [UInt8], isCompressed: Bool = false) -> [UInt8] {
        [isCompressed ? 1 : 0] + withUnsafeBytes(of: UInt32(bytes.count).bigEndian, Array.init)
            + bytes
    }

    package func send(_ message: some WireMessage) throws { try send(bytes: message.encoded()) }

    package func send(bytes: [UInt8]) throws { try send(framed: Self.frame(bytes)) }

    /// Sends bytes as they are, and waits until the socket has them. Drops them if the call has
    /// ended, which `receive` then reports.
    package func send(framed bytes: [UInt8], isLast: Bool = false, timeout: Duration? = nil) throws
    {
        state.unsent += bytes
        if isLast { state.endsSending = true }
        client.session.resume(state)
        try client.wait(timeout: timeout) {
            (state.unsent.isEmpty || state.closeCode != nil) && client.session.isFlushed
        }
    }

    package func closeSending() {
        // A failure shows in the next `receive`.
        try? send(framed: [], isLast: true)
    }

    package func cancel() {
        guard state.closeCode == nil else { return }
        client.session.cancel(state)
        // A closed connection has no call to cancel.
        try? client.session.flush(within: client.timeout)
    }

    /// Returns the next response, or nil if the call has ended with OK. After
    /// `GRPCClientError.timedOut` the stream can still be used.
    package func receive<Response: WireMessage>(timeout: Duration? = nil) throws -> Response? {
        try receiveBytes(timeout: timeout).map { try Response.decode($0) }
    }

    /// Returns the next bytes of a response that is not gRPC's, or nil at its end.
    package func receiveUnframed() throws -> [UInt8]? {
        try client.session.run(within: client.timeout) { !state.unread.isEmpty || state.hasEnded }
        guard state.unread.isEmpty else {
            client.session.credit(state)
            return Array(exchange(&state.unread, with: []))
        }
        if let code = state.closeCode, code != 0 { throw GRPCClientError.reset(code) }
        return nil
    }

    package func receiveBytes(timeout: Duration? = nil) throws -> [UInt8]? {
        try client.session.run(within: timeout ?? client.timeout) {
            if state.nextMessageSize != nil || state.hasEnded { return true }
            client.session.credit(state)
            return false
        }
        if let message = state.takeMessage() { return message }
        guard let code = state.headers["grpc-status"].flatMap({ UInt8($0) }) else {
            throw GRPCClientError.reset(state.closeCode ?? 0)
        }
        guard code == 0 else { throw V3Error(code: code, message: state.statusMessage) }
        guard state.unread.isEmpty else { throw GRPCClientError.malformed("half a message") }
        return nil
    }
}
