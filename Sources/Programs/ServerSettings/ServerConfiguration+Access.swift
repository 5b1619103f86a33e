internal import Addresses

/// Checks that each flag that restricts access can be honoured.
extension ServerConfiguration {
    var accessFindings: ConfigurationProblems {
        var findings = protocolFindings
        findings.add(certificateFindings(clientTLS, prefix: "", listenClientURLs))
        // A proxy has no peer port, and applies the rules to the members that it calls.
        findings.add(
            certificateFindings(peerTLS, prefix: "peer-", proxy.mode == .off ? listenPeerURLs : []))
        findings.warnings += trustedCANotes
        if !servesV3, proxy.mode != .off {
            findings.refuse(
                "\(spelling("enable-v3")) cannot restrict access: a proxy passes /v3/ on",
                advice: "Remove the flag here, and set it on the members.")
        }
        if (peerTLS.callingCertificateFile == nil) != (peerTLS.callingKeyFile == nil) {
            let flags = ["peer-client-cert-file", "peer-client-key-file"].map(spelling)
            findings.faults.append(
                ConfigurationError(
                    .check, "ClientKeyFile and ClientCertFile must both be present or both absent",
                    advice: "Set both \(flags.joined(separator: " and "))."))
        }
        return findings
    }

    /// Rules about certificates are a fault on a port that verifies none.
    private func certificateFindings(
        _ tls: TLSSettings, prefix: String, _ listening: [EndpointURL]
    ) -> ConfigurationProblems {
        var findings = ConfigurationProblems()
        let port = prefix.isEmpty ? "client" : "peer"
        let rules = [
            ("crl-file", tls.revocationListFile != nil),
            ("cert-allowed-cn", !tls.allowedCommonNames.isEmpty),
            ("cert-allowed-hostname", !tls.allowedHosts.isEmpty),
        ].filter(\.1).map { spelling("\(port)-\($0.0)") }
        let isPlain = !listening.isEmpty && listening.allSatisfy { $0.scheme == .http }
        let isSelfSigned = tls.isAutomatic && tls.certificateFile == nil
        let authority = spelling("\(prefix)trusted-ca-file")
        let lacksAuthority = tls.revocationListFile != nil && tls.trustedCAFiles.isEmpty
        if !rules.isEmpty,
            isPlain || isSelfSigned || lacksAuthority || !tls.requiresClientCertificate
        {
            findings.faults.append(
                ConfigurationError(
                    .check,
                    "\(rules.joined(separator: " and ")) cannot restrict access: the \(port) port "
                        + "does not verify certificates with a CA of yours",
                    advice: "Listen on https://, and set \(spelling("\(prefix)cert-file")), "
                        + "\(spelling("\(prefix)key-file")) and \(authority)."))
        } else if tls.requiresClientCertificate, isPlain || isSelfSigned, tls.certificateFile == nil
        {
            // etcd starts like this, and verifies nothing either.
            let cause = isPlain ? "has no TLS" : "uses \(spelling("\(prefix)auto-tls"))"
            findings.warnings.append(
                ConfigurationNote(
                    .warning,
                    "the \(port) port asks no caller for a certificate, because it \(cause). "
                        + "Listen on https:// with \(spelling("\(prefix)cert-file")) for that"))
        }
        return findings
    }

    private var protocolFindings: ConfigurationProblems {
        var findings = ConfigurationProblems()
        if tlsProtocol.versions.isEmpty {
            let others = ["tls-min-version", "cipher-suites"].filter(setFlags.contains)
            findings.faults.append(
                ConfigurationError(
                    .check,
                    "\(spelling("tls-max-version")) allows only TLS 1.2, which is ruled out by "
                        + others.map(spelling).joined(separator: " or "),
                    advice: "Remove \(spelling("tls-max-version")), or allow TLS 1.2."))
        }
        if !tlsProtocol.missingSuites.isEmpty {
            let names = tlsProtocol.missingSuites.joined(separator: ", ")
            findings.warnings.append(
                ConfigurationNote(
                    .warning,
                    "\(spelling("cipher-suites")): kvd does not have the weak suites \(names), and "
                        + "rejects clients that offer no other listed suite"))
        }
        return findings
    }
}
