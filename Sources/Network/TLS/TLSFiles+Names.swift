extension TLSFiles {
    /// Returns why the names in the other side's verified certificate are not allowed, or nil.
    func objection(toNamesOf peer: CertificateFacts) -> String? {
        let (names, hosts) = (allowedCommonNames, allowedHosts)
        let own = peer.commonName ?? ""
        if !names.isEmpty, !names.contains(where: { $0.utf8.elementsEqual(own.utf8) }) {
            return "has none of the common names of \(admissionFlag("cert-allowed-cn"))"
        }
        // Go does not treat the common name as a host name.
        if !hosts.isEmpty, !peer.hasNames || !hosts.contains(where: peer.isFor) {
            return "is for none of the hosts of \(admissionFlag("cert-allowed-hostname"))"
        }
        return nil
    }
}
