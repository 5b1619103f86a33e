internal import NIOSSL

/// The certificates of a client, as PEM files.
public struct TLSFiles: Sendable, Hashable {
    /// The authorities that servers' certificates must come from; nil for those of the system.
    public var trustedAuthorities: String?
    /// The client's own certificate, for servers that ask for one, followed by its chain.
    public var certificate: String?
    /// The key of `certificate`; nil if it is in the same file.
    public var key: String?
    /// Whether an unreadable or empty file of authorities means that no server is trusted, instead
    /// of an error.
    package var acceptsNoAuthorities = false

    public init(
        trustedAuthorities: String? = nil, certificate: String? = nil, key: String? = nil
    ) {
        self.trustedAuthorities = trustedAuthorities
        self.certificate = certificate
        self.key = key
    }

    func load() throws(TransportError) -> TLSConfiguration {
        var configuration = TLSConfiguration.makeClientConfiguration()
        do {
            if let path = trustedAuthorities {
                // Read here, so that a wrong path fails when the client is created and not at the
                // first request.
                let found = Result { try NIOSSLCertificate.fromPEMFile(path) }
                configuration.trustRoots = .certificates(
                    acceptsNoAuthorities ? (try? found.get()) ?? [] : try found.get())
            }
            if let path = certificate {
                configuration.certificateChain = try NIOSSLCertificate.fromPEMFile(path)
                    .map { .certificate($0) }
                configuration.privateKey = .privateKey(
                    try NIOSSLPrivateKey(file: key ?? path, format: .pem))
                // This fails if the key belongs to another certificate.
                _ = try NIOSSLContext(configuration: configuration)
            }
        } catch {
            let paths = [trustedAuthorities, certificate, key].compactMap(\.self)
            throw TransportError(
                .certificates, "cannot read \(paths.joined(separator: ", ")): \(error)")
        }
        return configuration
    }
}
