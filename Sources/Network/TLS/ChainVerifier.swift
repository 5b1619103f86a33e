import CCrypto
import NIOSSL

/// Verifies the other side's chain in the place of BoringSSL, by the rule of Go: every certificate
/// of the CA file is an anchor by itself, be it a root, an intermediate CA or a leaf.
///
/// BoringSSL is faster, and stays in use where it decides the same: see `init`.
struct ChainVerifier: Sendable {
    enum Verdict: Equatable {
        case trusted
        /// The leaf is at fault, or no anchor is above it. `HandshakeError` finds the reason.
        case untrusted
        case refused(String)
    }

    private struct Anchor {
        let facts: CertificateFacts
        let name: String
        let isRoot: Bool
        /// The subject of this certificate or of a trusted one above it, if that is revoked.
        var revokedSubject: String?
    }

    private var anchors: [Anchor]
    private let files: TLSFiles
    private let revoked: RevocationList?

    /// Bounds the work that a caller can cause.
    private static let chainLengthMax = 16

    /// Returns nil if there is no revocation list and all anchors are valid roots with names of
    /// their own. BoringSSL accepts only roots, tries one of a name, and hides the chain.
    init?(_ trusted: [CertificateFacts], revoked: RevocationList?, _ files: TLSFiles, now: Int64) {
        anchors = trusted.map { facts in
            let role = kvd_certificate_role(facts.der, facts.der.count)
            return Anchor(
                facts: facts, name: facts.subject.lowercased(), isRoot: role == kvd_role_root)
        }
        let areUsual =
            Set(anchors.map(\.name)).count == anchors.count
            && anchors.allSatisfy { $0.isRoot && $0.facts.notAfter >= now }
        guard revoked != nil || !areUsual else { return nil }
        (self.files, self.revoked) = (files, revoked)
        for anchor in anchors where !anchor.isRoot && revoked?.contains(anchor.facts) == true {
            revoke(anchor.facts, as: anchor.facts.subject)
        }
        // A second copy of a revoked CA must not admit what the first one refuses.
        anchors.sort { $0.revokedSubject != nil && $1.revokedSubject == nil }
    }

    /// Marks an anchor and all anchors below it.
    private mutating func revoke(_ facts: CertificateFacts, as subject: String) {
        for index in anchors.indices where anchors[index].revokedSubject == nil {
            let other = anchors[index].facts
            guard other.der == facts.der || other.isSigned(by: facts) else { continue }
            anchors[index].revokedSubject = subject
            revoke(other, as: subject)
        }
    }

    /// - Parameter certificates: those of the handshake, the leaf first.
    func verdict(on certificates: [NIOSSLCertificate], ofServer: Bool) -> Verdict {
        guard certificates.count <= Self.chainLengthMax else {
            return .refused("comes with more than \(Self.chainLengthMax) certificates")
        }
        guard let chain = try? certificates.map(CertificateFacts.init), let leaf = chain.first,
            !leaf.hasForgeableSignature
        else { return .untrusted }
        // libcrypto's security levels cannot refuse MD5 without refusing SHA-1, too.
        let der = chain.filter { !$0.hasForgeableSignature }.flatMap(\.der)
        let issuers = Set(chain.map { $0.issuer.lowercased() })
        var verdict = Verdict.untrusted
        for anchor in anchors where issuers.contains(anchor.name) || anchor.facts.der == leaf.der {
            let (own, role) = (anchor.facts.der, CInt(ofServer ? 1 : 0))
            var isOfIssuer: CInt = 0
            guard let reason = kvd_chain_verify(der, der.count, own, own.count, role, &isOfIssuer)
            else {
                // The list of a client port is about clients, and not about the members behind a
                // proxy.
                guard !ofServer || files.port == .peer else { return .trusted }
                return revocation(in: chain, below: anchor).map(Verdict.refused) ?? .trusted
            }
            guard isOfIssuer == 1 else { continue }
            verdict = .refused(
                "has an issuer that fails on the way to \(files.trustText) "
                    + "(\(anchor.facts.subject)): \(String(cString: reason))")
        }
        return verdict
    }

    private func revocation(in chain: [CertificateFacts], below anchor: Anchor) -> String? {
        guard let revoked, let path = files.revocationList else { return nil }
        let list = "\(files.admissionFlag("crl-file")) \(path)"
        if chain.prefix(1).contains(where: revoked.contains) { return "is revoked by \(list)" }
        let shown = chain.dropFirst().first { issuer in
            revoked.contains(issuer)
                && !anchors.contains { $0.isRoot && $0.facts.der == issuer.der }
        }
        return (shown?.subject ?? anchor.revokedSubject).map {
            "has an issuer (\($0)) that is revoked by \(list)"
        }
    }
}
