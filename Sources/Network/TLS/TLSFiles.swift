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
    /// Whether outgoing connections use the files, too. A client port's files are used for them
    /// only on a proxy that has no other files.
    package var makesCalls: Bool
    /// Whether `--auto-tls` created the certificates. No authority signed them, so the peers'
    /// certificates are not verified either.
    package var isSelfSigned: Bool
    /// Whether outgoing connections ask for HTTP/2, as gRPC needs.
    package var callsByHTTP2 = false
    package var protocolPolicy = TLSProtocolPolicy()
    /// The certificate for outgoing connections, or nil to use `certificate`.
    package var callingCertificate: String?
    package var callingKey: String?
    package var revocationList: String?
    /// The other side's certificate must have one of these common names. Empty for any.
    package var allowedCommonNames: [String] = []
    /// The other side's certificate must be for one of these hosts. Empty for any.
    package var allowedHosts: [String] = []
    /// Whether a caller's certificate must be for the address that it calls from.
    package var checksCallerAddress = false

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

    /// As `flag`, for the flags whose names begin with `client-` on the client port.
    func admissionFlag(_ name: String) -> String { flag(port == .peer ? name : "client-\(name)") }

    var all: [String] {
        [certificate, key, callingCertificate, callingKey, revocationList].compactMap { $0 }
            + trustedCAs
    }

    var restrictsNames: Bool { !allowedCommonNames.isEmpty || !allowedHosts.isEmpty }

    /// The paths of a certificate and its key, and their flags.
    struct Identity {
        let certificate: String?
        let key: String?
        let certificateFlag: String
        let keyFlag: String
    }

    var serving: Identity {
        Identity(
            certificate: certificate, key: key, certificateFlag: flag("cert-file"),
            keyFlag: flag("key-file"))
    }

    var calling: Identity {
        guard let callingCertificate else { return serving }
        return Identity(
            certificate: callingCertificate, key: callingKey,
            certificateFlag: flag("client-cert-file"), keyFlag: flag("client-key-file"))
    }

    /// The trusted authorities, for messages.
    var trustText: String {
        guard !trustedCAs.isEmpty else {
            return "a certificate authority that this machine trusts (\(SystemTrust.location))"
        }
        return "a CA in \(flag("trusted-ca-file")) \(trustedCAs.joined(separator: ", "))"
    }
}
