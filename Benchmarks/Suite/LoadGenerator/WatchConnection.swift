/// A connection that watches everything below the prefix.
final class WatchConnection {
    enum Phase: Equatable {
        /// Connecting, or waiting for the answer to the watch request.
        case opening
        /// The server answered 200 and reports every event from now on.
        case watching
    }

    let link: Link
    var phase = Phase.opening
    var status = 0
    var scanner = WatchEventScanner()
    /// The index of the last event, after which the next request continues, or nil to start now.
    var lastIndex: UInt64?
    private let mode: BenchPlan.WatchMode
    private let path: String
    private let headers: String

    init(_ plan: BenchPlan, endpoint: Endpoint, token: Int) {
        link = Link(endpoint, token: token)
        mode = plan.watchMode
        headers = plan.headers(host: endpoint.hostAndPort)
        path = "/v2/keys/\(plan.prefix)?wait=true&recursive=true"
    }

    /// Returns the request for the next event or for the stream of events.
    func request() -> [UInt8] {
        var path = path
        switch mode {
        case .stream: path += "&stream=true"
        // With an index, a stream returns at most one event from the history and then none.
        case .longPoll: if let lastIndex { path += "&waitIndex=\(lastIndex + 1)" }
        }
        return Array("GET \(path) HTTP/1.1\r\n\(headers)\r\n".utf8)
    }
}
