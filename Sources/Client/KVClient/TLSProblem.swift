/// The causes of a failed TLS handshake that a user can fix.
package enum TLSProblem: String, Sendable {
    case noTLS = "the server does not speak TLS: the URL may begin with http"
    case untrusted = "the server's certificate is not signed by a trusted CA"
    case wrongHost = "the server's certificate is for another host"
    case needsCertificate = "the server requires a client certificate"
    case refusedCertificate = "the server rejects the client certificate"

    private static let marks: [(text: String, problem: TLSProblem)] = [
        ("WRONG_VERSION", .noTLS), ("HTTP_REQUEST", .noTLS),
        ("CERTIFICATE_VERIFY_FAILED", .untrusted), ("unableToValidate", .untrusted),
        ("failedToValidateHostname", .wrongHost), ("CERTIFICATE_REQUIRED", .needsCertificate),
        ("BAD_CERTIFICATE", .refusedCertificate), ("ALERT_UNKNOWN_CA", .refusedCertificate),
        ("ALERT_CERTIFICATE_UNKNOWN", .refusedCertificate),
        ("ALERT_CERTIFICATE_EXPIRED", .refusedCertificate),
    ]

    /// Matches the text of a BoringSSL error, which exposes the cause in no other way.
    init?(_ text: String) {
        guard let mark = Self.marks.first(where: { text.contains($0.text) }) else { return nil }
        self = mark.problem
    }
}
