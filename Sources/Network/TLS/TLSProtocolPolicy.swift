internal import NIOSSL

/// The TLS versions and cipher suites that a port's connections may use.
package struct TLSProtocolPolicy: Equatable, Sendable {
    private let allowsTLS12: Bool
    private let allowsTLS13: Bool
    private let cipherSuites: [String]

    /// - Parameter cipherSuites: standard names of suites for TLS 1.2 that BoringSSL has. Empty for
    ///   the default of swift-nio-ssl.
    package init(allowsTLS12: Bool = true, allowsTLS13: Bool = true, cipherSuites: [String] = []) {
        (self.allowsTLS12, self.allowsTLS13) = (allowsTLS12, allowsTLS13)
        self.cipherSuites = cipherSuites
    }

    func apply(to configuration: inout TLSConfiguration) {
        configuration.minimumTLSVersion = allowsTLS12 ? .tlsv12 : .tlsv13
        if !allowsTLS13 { configuration.maximumTLSVersion = .tlsv12 }
        if !cipherSuites.isEmpty {
            configuration.cipherSuites = cipherSuites.joined(separator: ":")
        }
    }

    /// The reason for a handshake that found no common version.
    var versionMismatch: String {
        guard allowsTLS12 else {
            return "it does not speak TLS 1.3, and --tls-min-version or --cipher-suites rules "
                + "out older versions"
        }
        return allowsTLS13
            ? "it speaks no TLS version from 1.2 on: update it"
            : "it does not speak TLS 1.2, and --tls-max-version rules out TLS 1.3"
    }

    /// The reason for a handshake that found no common suite.
    var cipherMismatch: String {
        cipherSuites.isEmpty
            ? "it and this member have no cipher in common: update it"
            : "it has no cipher of --cipher-suites that suits the certificate's key"
    }
}
