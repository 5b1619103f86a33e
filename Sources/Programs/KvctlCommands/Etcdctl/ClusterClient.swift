import KVClient
import TextFormats

/// A request in etcdctl's exact form, which matters because `--debug` prints it.
struct ClusterRequest: Sendable {
    var method: String
    /// The unencoded path, including the `/v2` prefix.
    var path: [UInt8]
    /// Sorted by name, as Go writes them.
    var query: [(name: String, value: [UInt8])] = []
    var body: String?
    var contentType: String?
    /// A watch has no timeout.
    var isWatch = false

    init(_ method: String, _ path: String) { (self.method, self.path) = (method, Array(path.utf8)) }

    func url(_ endpoint: GoURL) -> String {
        var url = endpoint
        url.path = PercentEncoding.canonicalPath(endpoint.path + path)
        url.query = query.map { "\($0.name)=\(PercentEncoding.field($0.value))" }
            .joined(separator: "&")
        return url.text
    }
}

/// Mimics etcd 2.3's Go client. It tries one member, and on failure each of the others once, for
/// any kind of request.
final class ClusterClient {
    struct Settings {
        var endpoints: [GoURL] = []
        /// How long one member may take to begin its answer.
        var timeout = Duration.seconds(1)
        var credentials: KVClient.Credentials?
        var showsCurl = false
    }

    private let settings: Settings
    let transport: HTTPTransport
    private(set) var endpoints: [GoURL]
    private var pinned = 0

    init(_ settings: Settings, _ transport: HTTPTransport) {
        (self.settings, self.transport) = (settings, transport)
        endpoints = settings.endpoints.shuffled()
    }

    var endpointTexts: [String] { endpoints.map(\.text) }

    func use(_ texts: [String]) throws(ClusterError) {
        guard !texts.isEmpty else { throw .noEndpoints }
        var urls: [GoURL] = []
        for text in texts { urls.append(try GoURL(parsing: text)) }
        (endpoints, pinned) = (urls.shuffled(), 0)
    }

    /// - Parameter deadline: the deadline of the whole command; nil if there is none.
    func perform(
        _ request: ClusterRequest, until deadline: ContinuousClock.Instant?
    ) async throws(ClusterError) -> HTTPAnswer {
        var failures: [ClusterError] = []
        for offset in endpoints.indices {
            let index = (pinned + offset) % endpoints.count
            let endpoint = endpoints[index]
            let answer: HTTPAnswer
            do throws(TransportError) {
                answer = try await send(request, to: endpoint, until: deadline)
            } catch {
                if let deadline, ContinuousClock.now >= deadline { throw .deadlineExceeded }
                failures.append(ClusterError(error, endpoint))
                continue
            }
            guard answer.status < 500 else {
                failures.append(Self.failure(answer.status, endpoint))
                continue
            }
            pinned = index
            return answer
        }
        throw .unavailable(failures)
    }

    private static func failure(_ status: Int, _ endpoint: GoURL) -> ClusterError {
        let member = "client: etcd member \(endpoint.text)"
        switch status {
        case 500, 503: return ClusterError("\(member) has no leader")
        case 501: return ClusterError("\(member) returns server error [Not Implemented]")
        case 502: return ClusterError("\(member) returns server error [Bad Gateway]")
        case 504: return ClusterError("\(member) returns server error [Gateway Timeout]")
        default: return ClusterError("\(member) returns server error []")
        }
    }

    private func send(
        _ request: ClusterRequest, to endpoint: GoURL, until deadline: ContinuousClock.Instant?
    ) async throws(TransportError) -> HTTPAnswer {
        let url = request.url(endpoint)
        if settings.showsCurl { showCurl(request, url) }
        guard endpoint.scheme == "http" || endpoint.scheme == "https" else {
            throw TransportError(.invalidURL, url)
        }
        var target = endpoint
        target.host = String(endpoint.address)
        var outgoing = HTTPRequest(
            request.method, request.url(target), body: request.body.map { Array($0.utf8) })
        if let type = request.contentType { outgoing.headers.append(("Content-Type", type)) }
        if let header = settings.credentials?.basicHeader { outgoing.headers.append(header) }
        var limit = request.isWatch || settings.timeout <= .zero ? nil : settings.timeout
        if let deadline {
            let left = deadline - ContinuousClock.now
            guard left > .zero else { throw TransportError(.timedOut, "no time is left") }
            limit = min(limit ?? left, left)
        }
        return try await transport.send(outgoing, headerTimeout: limit)
    }

    private func showCurl(_ request: ClusterRequest, _ url: String) {
        let body = request.body.map { " -d \(GoText.quoted($0))" } ?? ""
        Console.error("cURL Command: curl -X \(request.method) \(url)\(body)")
    }
}
