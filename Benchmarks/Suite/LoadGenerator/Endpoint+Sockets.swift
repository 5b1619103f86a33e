package import TestSupport

extension Endpoint {
    /// Starts to connect. The socket becomes writable when it is connected or has failed.
    package func connecting() throws(BenchError) -> Int32 {
        do { return try Socket.connecting(to: address) } catch {
            throw failure(error.call, error.code)
        }
    }

    /// Returns a listening socket that does not block.
    package func listening() throws(BenchError) -> Int32 {
        do { return try Socket.listening(at: address) } catch {
            throw .system(
                error.call == "socket" ? "socket" : "listening at \(hostAndPort)", error.code)
        }
    }

    private func failure(_ call: String, _ code: Int32) -> BenchError {
        call == "socket" ? .system(call, code) : .noConnection(self, errnoText(code))
    }

    /// Sends one request on a connection of its own. Blocks, so it is no part of a measured load.
    package func request(
        _ method: String, _ path: String, json: String? = nil
    ) throws(BenchError) -> HTTPResponse {
        do throws(HTTPConnectionError) {
            let connection = try HTTPConnection(
                address: address, host: hostAndPort, timeout: .seconds(5))
            connection.bodyBytesMax = 1 << 20
            if let json { return try connection.json(method, path, json) }
            return try connection.request(method, path, headers: "Content-Length: 0\r\n")
        } catch {
            switch error {
            case .system(let call, let code): throw failure(call, code)
            case .timedOut: throw .noConnection(self, "no answer within 5 seconds")
            case .closed, .malformed: throw .noConnection(self, "\(error)")
            }
        }
    }
}
