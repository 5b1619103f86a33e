internal import Addresses

/// Checks the TLS flags against the URLs and each other. The target TLS checks the files' contents.
extension ServerConfiguration {
    var tlsFindings: ConfigurationProblems {
        var findings = check(
            clientTLS, prefix: "", listenClientURLs, "listen-client-urls", advertisedClientURLs,
            "advertise-client-urls")
        findings.add(
            check(
                peerTLS, prefix: "peer-", listenPeerURLs, "listen-peer-urls", advertisedPeerURLs,
                "initial-advertise-peer-urls"))
        return findings
    }

    /// The checks for a proxy, which has no peer port and advertises nothing.
    var proxyTLSFindings: ConfigurationProblems {
        var findings = check(
            clientTLS, prefix: "", listenClientURLs, "listen-client-urls", [],
            "advertise-client-urls")
        findings.add(
            check(
                peerTLS, prefix: "peer-", [], "listen-peer-urls", [],
                "initial-advertise-peer-urls"))
        return findings
    }

    private func check(
        _ tls: TLSSettings, prefix: String, _ listening: [EndpointURL], _ listenFlag: String,
        _ advertised: [EndpointURL], _ advertiseFlag: String
    ) -> ConfigurationProblems {
        var findings = ConfigurationProblems()
        func warn(_ text: String) { findings.warnings.append(ConfigurationNote(.warning, text)) }
        let certificate = spelling("\(prefix)cert-file")
        let key = spelling("\(prefix)key-file")
        let secure = listening.filter { $0.scheme == .https }
        // etcd ignores these files on a client port without TLS.
        if (tls.certificateFile == nil) != (tls.keyFile == nil),
            !secure.isEmpty || prefix == "peer-"
        {
            findings.faults.append(
                ConfigurationError(
                    .check,
                    "KeyFile and CertFile must both be present[key: \(tls.keyFile ?? ""), cert: "
                        + "\(tls.certificateFile ?? "")]",
                    advice: "Set \(tls.keyFile == nil ? key : certificate) too"))
        }
        if let url = secure.first, tls.certificateFile == nil, tls.keyFile == nil, !tls.isAutomatic
        {
            findings.faults.append(
                ConfigurationError(
                    .check,
                    "cannot listen on TLS for \(url.hostAndPort): KeyFile and CertFile are not "
                        + "presented",
                    advice:
                        "Set \(certificate) and \(key), or --\(prefix)auto-tls, or write http:// "
                        + "in \(spelling(listenFlag))"))
        }
        let kind = prefix.isEmpty ? "client" : "peer"
        for url in listening
        where url.scheme == .http && (tls.certificateFile != nil || tls.keyFile != nil) {
            // etcd's text.
            warn(
                "The scheme of \(kind) url \(url) is http while \(kind) key/cert files are "
                    + "presented. Ignored \(kind) key/cert files.")
        }
        let isSecure = secure.count == listening.count
        if isSecure || secure.isEmpty,
            let url = advertised.first(where: { ($0.scheme == .https) != isSecure })
        {
            warn(
                "\(spelling(advertiseFlag)): \(url) is to be reached "
                    + "\(isSecure ? "without" : "with") TLS, but this member listens "
                    + "\(isSecure ? "with TLS only" : "without TLS") "
                    + "(\(spelling(listenFlag)))")
        }
        if !secure.isEmpty, tls.requiresClientCertificate, tls.trustedCAFiles.isEmpty {
            warn(
                "\(spelling("\(prefix)client-cert-auth")) without "
                    + "\(spelling("\(prefix)trusted-ca-file")) accepts certificates of "
                    + "every CA that this machine trusts")
        }
        if tls.isAutomatic, tls.certificateFile != nil {
            warn(
                "\(spelling("\(prefix)auto-tls")) has no effect: \(certificate) names a certificate"
            )
        }
        return findings
    }

    /// etcd's lines about the certificate files in use.
    package var tlsNotes: [ConfigurationNote] {
        [("clientTLS", clientTLS), ("peerTLS", peerTLS)].filter(\.1.isUsed).map { name, tls in
            ConfigurationNote(
                .info,
                "\(name): cert = \(tls.certificateFile ?? ""), key = \(tls.keyFile ?? ""), ca = , "
                    + "trusted-ca = \(tls.trustedCAFiles.joined(separator: ",")), "
                    + "client-cert-auth = \(tls.requiresClientCertificate)")
        }
    }
}
