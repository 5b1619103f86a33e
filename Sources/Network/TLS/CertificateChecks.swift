/// Problems found in a member's own certificates.
package struct TLSFindings: Equatable, Sendable {
    /// No client can use the port.
    package var faults: [TLSError] = []
    /// Some peers or clients cannot use the port, or it will stop working soon.
    package var warnings: [TLSError] = []

    package init() {}
}

/// Checks a set of certificates against the clock and against the member's advertised hosts.
struct CertificateChecks {
    let credentials: Credentials
    /// Unix seconds.
    let now: Int64

    private static let day: Int64 = 24 * 3600
    static let warningDays: Int64 = 30

    private var files: TLSFiles { credentials.files }

    /// - Parameters:
    ///   - hosts: the hosts of the advertised https URLs.
    ///   - urls: the flag that sets those URLs.
    func findings(hosts: [String], urls: String) -> TLSFindings {
        var findings = dates
        guard let leaf = credentials.own.first else { return findings }
        let missing = hosts.filter { !leaf.isFor($0) }
        // Self-signed certificates are not verified by others.
        if !missing.isEmpty, !files.isSelfSigned {
            let fault = own(.notForHosts(missing, names: leaf.names, urls: urls))
            findings.warnings.append(fault)
        }
        findings.warnings += usages(of: leaf)
        if let fault = issuer { findings.warnings.append(fault) }
        return findings
    }

    /// Expired, not yet valid and soon expiring certificates, own and trusted ones.
    var dates: TLSFindings {
        var findings = TLSFindings()
        for facts in credentials.own {
            let fault = own(
                code(of: facts) ?? .expiresSoon(subject: facts.subject, at: facts.notAfter))
            if code(of: facts) != nil {
                findings.faults.append(fault)
            } else if facts.notAfter - now < Self.warningDays * Self.day {
                findings.warnings.append(fault)
            }
        }
        for facts in credentials.trusted {
            guard let code = code(of: facts) else { continue }
            findings.warnings.append(
                TLSError(
                    code: code, flag: files.flag("trusted-ca-file"),
                    file: files.trustedCAs.joined(separator: ",")))
        }
        return findings
    }

    private func code(of facts: CertificateFacts) -> TLSError.Code? {
        if facts.notAfter < now { return .expired(subject: facts.subject, at: facts.notAfter) }
        if facts.notBefore > now {
            return .notYetValid(subject: facts.subject, from: facts.notBefore)
        }
        return nil
    }

    private func usages(of leaf: CertificateFacts) -> [TLSError] {
        var faults: [TLSError] = []
        if !leaf.allows(.server) {
            faults.append(own(.usage("serverAuth", of: "clients of this port")))
        }
        let isForCalls = files.port == .peer && files.callingCertificate == nil
        if isForCalls, files.requiresClientCertificate, !leaf.allows(.client) {
            faults.append(own(.usage("clientAuth", of: "other members, when this one calls them,")))
        }
        if !leaf.allowsSignatures {
            faults.append(own(.noSignatures(leaf.subject)))
        }
        return faults
    }

    /// Warns if none of the trusted CAs signed this member's certificate. All members use the same
    /// CA file on the peer port, so the others would refuse it.
    private var issuer: TLSError? {
        guard files.port == .peer, !credentials.trusted.isEmpty, let leaf = credentials.own.first
        else { return nil }
        var last = leaf
        // Each further certificate in the file signed the one before it.
        for next in credentials.own.dropFirst() where last.isSigned(by: next) { last = next }
        let isKnown = credentials.trusted.contains { root in
            last.isSigned(by: root) || last.der == root.der
        }
        return isKnown ? nil : own(.unknownIssuer(last.issuer, trust: files.trustText))
    }

    private func own(_ code: TLSError.Code) -> TLSError {
        TLSError(code: code, flag: files.flag("cert-file"), file: files.certificate ?? "")
    }
}
