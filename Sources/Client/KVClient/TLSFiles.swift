/// The certificates of a client, as PEM files. They are read again when a TLS handshake fails, so
/// new files need no new client.
public struct TLSFiles: Sendable, Hashable {
    /// The authorities that servers' certificates must come from; nil for those of the system.
    /// The file may have roots, intermediate authorities, and the certificates of servers.
    public var trustedAuthorities: String?
    /// The client's own certificate, for servers that ask for one, followed by its chain.
    public var certificate: String?
    /// The key of `certificate`; nil if it is in the same file.
    public var key: String?
    /// Whether an unreadable or empty file of authorities means that no server is trusted, instead
    /// of an error.
    package var acceptsNoAuthorities = false
    /// Whether servers' certificates are not verified, as with etcdctl's
    /// `--insecure-skip-tls-verify`.
    package var acceptsAnyServer = false
    /// For the few calls that go by gRPC.
    var offersHTTP2 = false

    public init(
        trustedAuthorities: String? = nil, certificate: String? = nil, key: String? = nil
    ) {
        self.trustedAuthorities = trustedAuthorities
        self.certificate = certificate
        self.key = key
    }
}
