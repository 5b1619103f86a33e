package import TestSupport

extension Endpoint {
    /// Sends one request without a body, on a connection of its own. Blocks, so it is no part of a
    /// measured load.
    package func request(_ method: String, _ path: String) throws(BenchError) -> HTTPResponse {
        do throws(HTTPConnectionError) {
            let connection = try HTTPConnection(
                address: address, host: hostAndPort, timeout: .seconds(5))
            connection.bodyBytesMax = 1 << 20
            return try connection.request(method, path, headers: "Content-Length: 0\r\n")
        } catch {
            switch error {
            case .system("socket", let code): throw .system("socket", code)
            case .system(_, let code): throw .noConnection(self, errnoText(code))
            case .timedOut: throw .noConnection(self, "no answer within 5 seconds")
            case .closed, .malformed: throw .noConnection(self, "\(error)")
            }
        }
    }
}
