/// The files that secure one port and the rules for its connections, as the flags name them.
package struct TLSFiles: Equatable, Sendable {
    package enum Port: Sendable {
        case client
        case peer
        /// Outgoing connections to servers outside the cluster. No flags configure these.
        case none
    }

    package var port: Port
    /// nil if there is none. The port then cannot serve https.
    package var certificate: String?
    package var key: String?
    /// Empty to use the certificate authorities that this machine trusts.
    package var trustedCAs: [String]
    package var requiresClientCertificate: Bool
    /// Whether outgoing connections use the files, too. A client port's files serve these only on a
    /// proxy without others.
    package var makesCalls: Bool
    /// Whether `--auto-tls` created the certificates. No authority signed them, so the peers'
    /// certificates are not verified either.
    package var isSelfSigned: Bool
    package var protocolPolicy = TLSProtocolPolicy()

    package init(
        port: Port, certificate: String? = nil, key: String? = nil, trustedCAs: [String] = [],
        requiresClientCertificate: Bool = false, isSelfSigned: Bool = false,
        makesCalls: Bool? = nil
    ) {
        self.makesCalls = makesCalls ?? (port != .client)
        self.port = port
        self.certificate = certificate
        self.key = key
        self.trustedCAs = trustedCAs
        self.requiresClientCertificate = requiresClientCertificate
        self.isSelfSigned = isSelfSigned
    }

    /// Returns the name of this port's flag, such as `--peer-cert-file` for `cert-file`.
    func flag(_ name: String) -> String { port == .peer ? "--peer-\(name)" : "--\(name)" }

    var all: [String] { [certificate, key].compactMap { $0 } + trustedCAs }

    /// The trusted authorities, for messages.
    var trustText: String {
        guard !trustedCAs.isEmpty else {
            return "a certificate authority that this machine trusts (\(SystemTrust.place))"
        }
        return "a CA in \(flag("trusted-ca-file")) \(trustedCAs.joined(separator: ", "))"
    }
}
