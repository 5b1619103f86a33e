/// The rules for certificates that a trusted CA has signed: allowed names and revocations.
extension Credentials {
    /// Returns why the other side's verified certificate is refused, or nil to accept it.
    func objection(to peer: CertificateFacts) -> String? {
        nameObjection(to: peer) ?? revocationObjection(to: peer)
    }

    private func nameObjection(to peer: CertificateFacts) -> String? {
        let (names, hosts) = (files.allowedCommonNames, files.allowedHosts)
        let own = peer.commonName ?? ""
        if !names.isEmpty, !names.contains(where: { $0.utf8.elementsEqual(own.utf8) }) {
            return "has none of the common names of \(files.admissionFlag("cert-allowed-cn"))"
        }
        // Go does not treat the common name as a host name.
        if !hosts.isEmpty, !peer.hasNames || !hosts.contains(where: peer.isFor) {
            return "is for none of the hosts of \(files.admissionFlag("cert-allowed-hostname"))"
        }
        return nil
    }

    /// swift-nio-ssl does not reveal the intermediate certificates of a handshake. They have to be
    /// among the trusted ones, or a revoked one would go unnoticed.
    private func revocationObjection(to peer: CertificateFacts) -> String? {
        guard let revoked, let path = files.revocationList else { return nil }
        let list = "\(files.admissionFlag("crl-file")) \(path)"
        if revoked.contains(peer) { return "is revoked by \(list)" }
        var last = peer
        for _ in trusted.indices {
            let issuers = trusted.filter { last.isSigned(by: $0) || last.der == $0.der }
            guard let issuer = issuers.first else { break }
            if issuer.subject == issuer.issuer || issuer.der == last.der { return nil }
            if issuers.contains(where: revoked.contains) {
                return "has an issuer (\(issuer.subject)) that is revoked by \(list)"
            }
            last = issuer
        }
        return "has an issuer (\(last.issuer)) that cannot be checked against \(list): add its "
            + "certificate to \(files.flag("trusted-ca-file"))"
    }
}
