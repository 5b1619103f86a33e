package import V3Model

/// One connection, which carries any number of calls.
package final class GRPCClient {
    /// Further headers of the calls that start from now on, such as `token`, `hasleader` or
    /// `grpc-timeout`. They replace the usual ones of the same name.
    package var metadata: [String: String] = [:]
    /// The time limit of each wait that names no other.
    package var timeout: Duration
    let session: ClientSession

    /// Connects to a port of 127.0.0.1.
    ///
    /// - Parameters:
    ///   - timeout: is multiplied by `Patience.factor`.
    ///   - windowBytes: what the server may send on a stream that is not being read.
    package init(port: Int, timeout: Duration = .seconds(20), windowBytes: Int = 1 << 20) throws {
        self.timeout = timeout * Patience.factor
        session = try ClientSession(
            port: port, windowBytes: windowBytes, timeout: timeout * Patience.factor)
    }

    package func call<Response: WireMessage>(
        _ path: String, _ request: some WireMessage
    ) throws -> Response {
        try Response.decode(call(path, bytes: request.encoded()))
    }

    package func call(_ path: String, bytes: [UInt8]) throws -> [UInt8] {
        let stream = try start(path, bytes: bytes)
        guard let response = try stream.receiveBytes(), try stream.receiveBytes() == nil else {
            throw GRPCClientError.malformed("a unary call has one response")
        }
        return response
    }

    /// Sends a call's only request, and does not wait for a response.
    package func start(_ path: String, _ request: some WireMessage) throws -> GRPCStream {
        try start(path, bytes: request.encoded())
    }

    package func start(_ path: String, bytes: [UInt8]) throws -> GRPCStream {
        let stream = try makeStream(path)
        try stream.send(framed: GRPCStream.frame(bytes), isLast: true)
        return stream
    }

    package func open(_ path: String) throws -> GRPCStream {
        let stream = try makeStream(path)
        try session.flush(within: timeout)
        return stream
    }

    private func makeStream(_ path: String) throws -> GRPCStream {
        let usual = [
            ":method": "POST", ":scheme": "http", ":path": path, ":authority": "127.0.0.1",
            "content-type": "application/grpc", "te": "trailers",
        ]
        // Pseudo-headers come first, and a colon sorts before the letters.
        let fields = usual.merging(metadata) { $1 }.sorted { $0.key < $1.key }
        return GRPCStream(self, try session.open(fields))
    }

    // MARK: - The connection

    package struct GoAway: Equatable, Sendable {
        package let code: UInt32
        package let text: String

        package init(code: UInt32, text: String) { (self.code, self.text) = (code, text) }
    }

    /// The server's GOAWAY, once a wait has met it.
    package var goAway: GoAway? { session.goAway }

    /// The number of the server's pings that were answered.
    package var pingsCount: Int { session.pingsCount }

    /// Sends a ping and waits for its acknowledgement.
    package func ping() throws { try session.ping(within: timeout) }

    /// Runs the connection until `isDone` or its end. Throws if the time passes first.
    package func wait(timeout: Duration? = nil, until isDone: () -> Bool = { false }) throws {
        do {
            try session.run(within: timeout ?? self.timeout, until: isDone)
        } catch {
            if error != .closed { throw error }
        }
    }

    /// Closes the socket, as the end of a client's process does.
    package func close() { session.close() }
}
