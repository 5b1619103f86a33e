internal import Addresses
internal import NIOHTTP1

/// Filters the headers of requests and answers for the other side.
///
/// Removes hop-by-hop headers (RFC 9110 §7.6.1). A body with a length keeps it, any other is sent
/// in chunks.
enum ForwardedHead {
    private static let hopByHop: Set<String> = [
        "connection", "keep-alive", "proxy-connection", "proxy-authenticate",
        "proxy-authorization", "te", "trailer", "trailers", "transfer-encoding", "upgrade",
    ]

    /// The framing that the client's request asks for.
    struct Framing: Equatable {
        var isHead = false
        var isHTTP10 = false
        var keepsAlive = true
    }

    // MARK: - Requests

    /// - Parameters:
    ///   - client: the client's address, for `X-Forwarded-For`.
    ///   - name: this proxy's name, for `Via`.
    static func request(
        _ head: HTTPRequestHead, to url: EndpointURL, client: String?, name: String
    ) -> HTTPRequestHead {
        var headers = endToEnd(head.headers)
        headers.remove(name: "expect")
        if headers["host"].isEmpty { headers.add(name: "Host", value: url.hostAndPort) }
        if let client {
            let chain = head.headers["x-forwarded-for"] + [client]
            headers.replaceOrAdd(name: "X-Forwarded-For", value: chain.joined(separator: ", "))
        }
        let via = head.headers["via"] + ["\(head.version.major).\(head.version.minor) \(name)"]
        headers.replaceOrAdd(name: "Via", value: via.joined(separator: ", "))
        if head.headers.contains(name: "transfer-encoding") {
            headers.replaceOrAdd(name: "Transfer-Encoding", value: "chunked")
        }
        return HTTPRequestHead(
            version: .http1_1, method: head.method, uri: path(of: head.uri), headers: headers)
    }

    /// Whether the request has already passed the proxy called `name`.
    static func hasPassed(_ name: String, _ headers: HTTPHeaders) -> Bool {
        headers[canonicalForm: "via"].contains { $0.hasSuffix(" \(name)") }
    }

    /// Returns the path and query of a request target, which may be an absolute URL.
    private static func path(of target: String) -> String {
        guard !target.hasPrefix("/") else { return target }
        for scheme in ["http://", "https://"] where target.lowercased().hasPrefix(scheme) {
            let rest = target.dropFirst(scheme.count)
            guard let start = rest.firstIndex(where: { $0 == "/" || $0 == "?" }) else {
                return "/"
            }
            return rest[start] == "/" ? String(rest[start...]) : "/" + rest[start...]
        }
        return target
    }

    // MARK: - Answers

    /// Returns the head for the client. Sets `framing.keepsAlive` to false if only the connection's
    /// end can mark the end of the body.
    static func answer(_ head: HTTPResponseHead, framing: inout Framing) -> HTTPResponseHead {
        var headers = endToEnd(head.headers)
        let hasBody = !framing.isHead && mayHaveBody(head.status)
        if hasBody, !headers.contains(name: "content-length") {
            if framing.isHTTP10 {
                framing.keepsAlive = false
            } else {
                headers.add(name: "Transfer-Encoding", value: "chunked")
            }
        }
        addConnection(framing, to: &headers)
        return HTTPResponseHead(
            version: framing.isHTTP10 ? .http1_0 : .http1_1, status: head.status,
            headers: headers)
    }

    static func addConnection(_ framing: Framing, to headers: inout HTTPHeaders) {
        if !framing.keepsAlive {
            headers.add(name: "Connection", value: "close")
        } else if framing.isHTTP10 {
            headers.add(name: "Connection", value: "keep-alive")
        }
    }

    static func mayHaveBody(_ status: HTTPResponseStatus) -> Bool {
        status != .noContent && status != .notModified
    }

    // MARK: -

    private static func endToEnd(_ headers: HTTPHeaders) -> HTTPHeaders {
        var dropped = hopByHop
        for name in headers[canonicalForm: "connection"] { dropped.insert(name.lowercased()) }
        // Without its length, the body would be parsed as another message.
        dropped.subtract(["content-length", "host"])
        var kept = HTTPHeaders()
        kept.reserveCapacity(headers.count + 3)
        for (name, value) in headers where !dropped.contains(name.lowercased()) {
            kept.add(name: name, value: value)
        }
        return kept
    }
}
