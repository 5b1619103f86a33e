internal import NIOSSL
internal import Glibc

/// The certificate authorities that this machine trusts. As in Go and curl, the variable
/// `SSL_CERT_FILE` overrides the system's bundle.
enum SystemTrust {
    static let variable = "SSL_CERT_FILE"

    static var file: String? {
        guard let value = getenv(variable) else { return nil }
        let path = String(cString: value)
        return path.isEmpty ? nil : path
    }

    /// Paths of the distributions' bundles, the same that swift-nio-ssl tries.
    private static let bundles = [
        "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/certs",
    ]

    /// Whether this machine has a bundle. Minimal containers have none.
    static func hasBundle(among paths: [String] = bundles) -> Bool {
        paths.contains { access($0, R_OK) == 0 }
    }

    /// The bundle's location, for messages.
    static var location: String {
        file.map { "\(variable)=\($0)" } ?? "package ca-certificates, or \(variable)"
    }
}
