/// Why an exchange with a server failed.
package enum HTTPConnectionError: Error, Equatable, CustomStringConvertible {
    case system(call: String, errno: Int32)
    case timedOut(Duration)
    /// The server closed or reset the connection before the response was complete.
    case closed
    case malformed(String)

    package var description: String {
        switch self {
        case .system(let call, let code): "\(call) failed: \(errnoText(code))"
        case .timedOut(let timeout): "no answer within \(timeout)"
        case .closed: "closed by the server"
        case .malformed(let problem): "not an HTTP server (\(problem))"
        }
    }
}
