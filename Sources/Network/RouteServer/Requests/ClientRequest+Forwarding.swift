internal import HTTPServer
internal import NIOHTTP1

extension ClientRequest {
    /// Whether a proxy has passed the request on. The connection's certificate is then the proxy's,
    /// and does not tell who the caller is.
    package var isForwarded: Bool {
        let headers = head.headers
        return ["Via", "X-Forwarded-For", "Forwarded", "X-Real-IP"].contains {
            headers.contains(name: $0)
        }
    }
}
