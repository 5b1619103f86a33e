internal import Glibc
internal import KVClient
internal import TextFormats

/// An error with the same text as in etcd 2.3's Go client.
struct ClusterError: Error, Equatable, CustomStringConvertible {
    var description: String
    /// The error of each endpoint, if all of them failed.
    var details: [String] = []
    /// Whether no server could be reached at all, which has an exit code of its own.
    var isConnectionError = false

    init(_ description: String) { self.description = description }

    static let invalidJSON = ClusterError(
        """
        client: response is invalid json. The endpoint is probably not valid etcd cluster \
        endpoint.
        """
    )
    static let deadlineExceeded = ClusterError("context deadline exceeded")
    static let noEndpoints = ClusterError("client: no endpoints available")

    /// No endpoint gave an answer.
    static func unavailable(_ failures: [ClusterError]) -> ClusterError {
        var failure = ClusterError("client: etcd cluster is unavailable or misconfigured")
        failure.details = failures.map(\.description)
        failure.isConnectionError = failures.allSatisfy(\.isConnectionError)
        return failure
    }

    /// - Parameter endpoint: the endpoint that the request was sent to.
    init(_ error: TransportError, _ endpoint: GoURL) {
        let host = String(endpoint.address)
        let port = endpoint.scheme == "https" ? "443" : "80"
        let address = error.address ?? (host.contains(":") ? host : "\(host):\(port)")
        switch error.kind {
        case .noConnection(errno: ETIMEDOUT):
            self.init("dial tcp \(address): i/o timeout")
            isConnectionError = true
        case .noConnection:
            self.init("dial tcp \(address): connect: \(error.description)")
            isConnectionError = true
        case .unknownHost:
            let name = host.prefix { $0 != ":" }
            self.init("dial tcp: lookup \(name) on \(ServiceRecords.firstServer):53: no such host")
            isConnectionError = true
        case .lookupFailed:
            self.init("dial tcp: \(error)")
            isConnectionError = true
        case .handshake: self.init(Self.handshake(error, host))
        case .timedOut: self.init("client: endpoint \(endpoint.text) exceeded header timeout")
        case .lost where error.tlsProblem != nil:
            // A server that refuses the client's certificate says so after the handshake.
            self.init(Self.handshake(error, host))
        case .lost where error.description == TransportError.noHTTP:
            // The cause is nearly always an alert from a server that expects TLS.
            self.init(
                "net/http: HTTP/1.x transport connection broken: malformed HTTP response "
                    + #""\x15\x03\x01\x00\x02\x02""#)
        case .lost where error.description.contains("reset"):
            self.init("read tcp \(address): read: connection reset by peer")
            isConnectionError = true
        case .lost: self.init(error.hasPartialAnswer ? "unexpected EOF" : "EOF")
        case .invalidURL where !["http", "https"].contains(endpoint.scheme):
            self.init("unsupported protocol scheme \(GoText.quoted(endpoint.scheme))")
        case .invalidURL where host.isEmpty: self.init("http: no Host in request URL")
        case .invalidURL:
            let port = host[(host.lastIndex(of: ":") ?? host.endIndex)...].dropFirst()
            self.init("dial tcp: address \(port): invalid port")
            isConnectionError = true
        case .certificates, .cancelled: self.init(error.description)
        }
    }

    private static func handshake(_ error: TransportError, _ host: String) -> String {
        let name = host.prefix { $0 != ":" }
        return switch error.tlsProblem {
        case .noTLS: "tls: first record does not look like a TLS handshake"
        case .untrusted: "x509: certificate signed by unknown authority"
        case .wrongHost where name.allSatisfy({ $0.isNumber || $0 == "." }):
            "x509: cannot validate certificate for \(name) because it doesn't contain any IP SANs"
        case .wrongHost: "x509: certificate is not valid for \(name)"
        case .needsCertificate: "remote error: tls: certificate required"
        case .refusedCertificate: "remote error: tls: bad certificate"
        case nil: error.description
        }
    }
}
