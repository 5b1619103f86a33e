internal import KVClient

/// A request of the keys API, as etcd 2.3's client for Go makes it.
struct KeyAction {
    private(set) var request: ClusterRequest
    private var query: [(name: String, value: [UInt8])] = []
    private var form: [(name: String, value: [UInt8])] = []

    init(_ method: String, _ key: CommandWord) {
        request = ClusterRequest(method, "/v2/keys")
        let isRelative = key.bytes.first.map { $0 != UInt8(ascii: "/") } ?? false
        request.path += Array((isRelative ? "/" : "").utf8) + key.bytes
        if method != "GET" { request.contentType = "application/x-www-form-urlencoded" }
    }

    mutating func ask(_ name: String, _ value: [UInt8]) { query.append((name, value)) }
    mutating func ask(_ name: String, _ value: String) { query.append((name, Array(value.utf8))) }
    mutating func ask(_ name: String, _ value: Bool) { ask(name, "\(value)") }

    /// A negative index wraps around to a very large one, as in Go.
    mutating func ask(_ name: String, index: Int) {
        if index != 0 { ask(name, "\(UInt64(bitPattern: Int64(index)))") }
    }

    mutating func send(_ name: String, _ value: [UInt8]) { form.append((name, value)) }

    mutating func send(ttl seconds: Int) {
        if seconds > 0 { form.append(("ttl", Array("\(seconds)".utf8))) }
    }

    /// - Parameter deadline: nil for a watch.
    func perform(
        _ client: ClusterClient, until deadline: ContinuousClock.Instant?
    ) async throws(ClusterError) -> KeysAnswer {
        var request = request
        request.query = query.sorted { $0.name < $1.name }
        request.isWatch = deadline == nil
        if request.method == "PUT" || request.method == "POST" {
            request.body = form.sorted { $0.name < $1.name }
                .map { "\($0.name)=\(PercentEncoding.field($0.value))" }.joined(separator: "&")
        }
        let answer = try await client.perform(request, until: deadline)
        guard answer.status == 200 || answer.status == 201 else {
            guard let error = KeysAnswer.error(answer.body) else { throw .invalidJSON }
            throw ClusterError(error)
        }
        if answer.body.isEmpty { throw .emptyBody }
        guard let response = KeysAnswer(answer) else { throw .invalidJSON }
        return response
    }
}

extension ClusterError {
    static let emptyBody = ClusterError("client: response body is empty")
}
