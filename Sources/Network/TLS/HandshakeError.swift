internal import NIOSSL

/// Why a TLS handshake failed, with the certificate and the rule that it violates.
struct HandshakeError: Error, Equatable, CustomStringConvertible {
    enum Rule: Equatable {
        /// The other side closed the connection.
        case ended
        case timedOut
        case noCertificate
        /// The other side's certificate and its problems.
        case badCertificate(String, [String])
        /// The other side refused this member's certificate. Holds the meaning of its alert.
        case refused(String)
        case oldVersion
        case noCipher
        case notTLS
        case other(String)
    }

    let rule: Rule
    /// The files of the port, or of the outgoing connection.
    let files: TLSFiles
    let isServer: Bool

    var description: String {
        switch rule {
        case .ended: "it ended the connection during the TLS handshake"
        case .timedOut: "it did not finish the TLS handshake in time"
        case .noCertificate:
            "it showed no certificate, which \(files.flag("client-cert-auth")) asks for, as "
                + "does a trusted CA alone in etcd 3 mode: give it one that \(files.trustText) "
                + "signed"
        case .badCertificate(let who, let problems):
            "its certificate (\(who)) \(problems.joined(separator: ", and "))"
        case .refused(let alert): "it refuses this member's certificate\(own): \(alert)"
        case .oldVersion: files.protocolPolicy.versionMismatch
        case .noCipher: files.protocolPolicy.cipherMismatch
        case .notTLS where isServer: "what it sent is neither TLS nor HTTP"
        case .notTLS: "it answers without TLS: should its URL begin with http://?"
        case .other(let words): "TLS: \(words)"
        }
    }

    private var own: String {
        let identity = isServer ? files.serving : files.calling
        return identity.certificate.map { " (\(identity.certificateFlag) \($0))" } ?? ""
    }
}

extension HandshakeError {
    /// Combines BoringSSL's error, which is a single word, with the fields of the certificate.
    ///
    /// - Parameter host: the host of the URL that was called, or nil for an accepted connection.
    init(
        _ error: any Error, peer: CertificateFacts?, host: String?, _ credentials: Credentials,
        now: Int64
    ) {
        files = credentials.files
        isServer = host == nil
        rule = Self.rule(error, peer, host, credentials, now: now)
    }

    init(_ rule: Rule, host: String?, _ files: TLSFiles) {
        (self.rule, self.files, isServer) = (rule, files, host == nil)
    }

    private static func rule(
        _ error: any Error, _ peer: CertificateFacts?, _ host: String?,
        _ credentials: Credentials, now: Int64
    ) -> Rule {
        if let error = error as? NIOSSLExtraError, error == .failedToValidateHostname {
            return badCertificate(peer, problems(of: peer, host, credentials, now: now))
        }
        let words = words(of: error)
        if words.contains("EOF during") { return .ended }
        if words.contains("CERTIFICATE_VERIFY_FAILED") {
            return badCertificate(peer, problems(of: peer, host, credentials, now: now))
        }
        for (word, rule) in Self.rules where words.contains(word) { return rule }
        for (word, alert) in Self.alerts where words.contains(word) { return .refused(alert) }
        return .other(words)
    }

    private static func badCertificate(_ peer: CertificateFacts?, _ problems: [String]) -> Rule {
        .badCertificate(peer?.description ?? "not legible", problems)
    }

    private static func words(of error: any Error) -> String {
        switch error {
        case NIOSSLError.handshakeFailed(let inner): "\(inner)"
        default: "\(error)"
        }
    }

    private static let rules: [(String, Rule)] = [
        ("PEER_DID_NOT_RETURN_A_CERTIFICATE", .noCertificate),
        ("UNSUPPORTED_PROTOCOL", .oldVersion), ("ALERT_PROTOCOL_VERSION", .oldVersion),
        ("NO_SHARED_CIPHER", .noCipher), ("ALERT_HANDSHAKE_FAILURE", .noCipher),
        ("WRONG_VERSION_NUMBER", .notTLS), ("HTTP_REQUEST", .notTLS),
    ]

    /// BoringSSL's names of alerts and their meaning.
    private static let alerts = [
        ("ALERT_UNKNOWN_CA", "no CA that it trusts signed it"),
        ("ALERT_CERTIFICATE_EXPIRED", "it has expired"),
        ("ALERT_CERTIFICATE_REVOKED", "it has been revoked"),
        ("ALERT_CERTIFICATE_REQUIRED", "it requires one, and got none"),
        ("ALERT_UNSUPPORTED_CERTIFICATE", "it is not for this use"),
        ("ALERT_BAD_CERTIFICATE", "bad certificate"),
        ("ALERT_CERTIFICATE_UNKNOWN", "it cannot verify it, or it is not for the host it called"),
        ("ALERT_ACCESS_DENIED", "it denies access"),
        ("ALERT_DECRYPT_ERROR", "it cannot verify its signature"),
    ]

    static func expiry(at time: Int64) -> String {
        "has expired: it was valid until \(TLSError.date(time))"
    }

    /// Returns every reason to refuse the certificate.
    private static func problems(
        of peer: CertificateFacts?, _ host: String?, _ credentials: Credentials, now: Int64
    ) -> [String] {
        guard let peer else { return ["cannot be verified"] }
        var problems: [String] = []
        if peer.notAfter < now { problems.append(expiry(at: peer.notAfter)) }
        if peer.notBefore > now {
            problems.append("is not valid before \(TLSError.date(peer.notBefore))")
        }
        if let host, !peer.isFor(host) {
            problems.append("is not for \(host), the host of the URL")
        }
        if !peer.allows(host == nil ? .client : .server) {
            problems.append(
                "is not for such a use: its extendedKeyUsage lacks "
                    + (host == nil ? "clientAuth" : "serverAuth"))
        }
        if peer.hasForgeableSignature {
            problems.append("has a signature that can be forged: \(peer.signature)")
        }
        if problems.isEmpty || !isTrusted(peer, credentials) {
            problems.append("is not signed by \(credentials.files.trustText)")
        }
        return problems
    }

    /// Whether a trusted CA signed the certificate directly. Intermediate certificates are not
    /// available here.
    private static func isTrusted(_ peer: CertificateFacts, _ credentials: Credentials) -> Bool {
        credentials.trusted.isEmpty
            || credentials.trusted.contains {
                peer.isSigned(by: $0) || peer.der == $0.der
            }
    }
}
