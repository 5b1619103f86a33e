/// The TLS versions and cipher suites of both ports, for accepted and outgoing connections.
package struct TLSProtocolSettings: Equatable, Sendable {
    package enum Version: String, CaseIterable, Sendable {
        case tls12 = "TLS1.2"
        case tls13 = "TLS1.3"
    }

    /// The versions that may be negotiated. Empty if the flags contradict each other.
    package let versions: Set<Version>
    /// The standard names of the suites for TLS 1.2, the preferred one first. Empty for the
    /// default. The suites of TLS 1.3 cannot be chosen, as in etcd.
    package let cipherSuites: [String]
    /// The suites of `--cipher-suites` that kvd does not have.
    let missingSuites: [String]

    init(_ values: FlagValues) {
        let listed = CipherSuites.names(in: values.cipherSuites)
        cipherSuites = listed.filter(CipherSuites.ofTLS12.contains)
        missingSuites = listed.filter(CipherSuites.missing.contains)
        var versions = Set(Version.allCases)
        if Version(rawValue: values.tlsMinVersion) == .tls13 { versions.remove(.tls12) }
        if Version(rawValue: values.tlsMaxVersion) == .tls12 { versions.remove(.tls13) }
        if cipherSuites.isEmpty, !listed.isEmpty { versions.remove(.tls12) }
        self.versions = versions
    }
}

/// The values of `--cipher-suites`: the names of Go's package crypto/tls.
enum CipherSuites {
    static let ofTLS12: Set = [
        "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
        "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
        "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
        "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
        "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA", "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
        "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA", "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
        "TLS_RSA_WITH_AES_128_GCM_SHA256", "TLS_RSA_WITH_AES_256_GCM_SHA384",
        "TLS_RSA_WITH_AES_128_CBC_SHA", "TLS_RSA_WITH_AES_256_CBC_SHA",
    ]

    private static let ofTLS13: Set = [
        "TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256",
    ]

    /// Go marks these as insecure, and swift-nio-ssl does not offer them.
    static let missing: Set = [
        "TLS_RSA_WITH_RC4_128_SHA", "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
        "TLS_ECDHE_RSA_WITH_RC4_128_SHA", "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
        "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA", "TLS_RSA_WITH_AES_128_CBC_SHA256",
        "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256", "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
    ]

    /// Returns the standard names in a list. Go also knows two suites without their hash.
    static func names(in list: String) -> [String] {
        list.listItems.map { $0.hasSuffix("_WITH_CHACHA20_POLY1305") ? $0 + "_SHA256" : $0 }
    }

    /// Throws if the list has a name that Go does not know.
    static func check(_ list: String) throws(ValueError) {
        let known = ofTLS12.union(ofTLS13).union(missing)
        guard let unknown = names(in: list).first(where: { !known.contains($0) }) else { return }
        throw ValueError(
            "unexpected TLS cipher suite \"\(unknown)\"",
            advice: "Use Go's names, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256.")
    }
}
