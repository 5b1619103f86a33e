internal import Addresses
internal import Cluster

/// etcd 3 keeps out callers that etcd 2.3 lets in with the same flags. `EtcdMode` says whether its
/// rules apply:
///
///     --trusted-ca-file, --peer-trusted-ca-file    demand a certificate from every caller
///     the peer port, the client port of a proxy    compare a caller's address with its certificate
///     --client-cert-auth                           takes a certificate's common name as the user
extension ServerConfiguration {
    mutating func readMode(_ values: FlagValues) {
        let flags = FlagTable.all.filter { $0.isOfEtcd3 && setFlags.contains($0.name) }.map(\.name)
        var start = EtcdMode.Start()
        start.setting = Compatibility(rawValue: values.compatibility)
        (start.hasConfigurationFile, start.servesV3) = (configurationFile != nil, servesV3)
        start.flag = flags.first.map(spelling)
        start.decisiveFlag = flags.first { !LenientFlags.names.contains($0) }.map(spelling)
        mode = EtcdMode(start)
    }

    /// Whether the certificate of a caller on the peer port must be for its address.
    package var checksPeerAddresses: Bool { mode.followsEtcd3 && !skipsPeerAddressCheck }

    /// As `checksPeerAddresses`, for the client port.
    package var checksClientAddresses: Bool { mode.followsEtcd3 && proxy.mode != .off }

    /// Whether a port with TLS has a trusted CA, so that the mode decides who may connect.
    package var trustsAuthority: Bool { clientTLS.trustsAuthority || peerTLS.trustsAuthority }

    /// Whether the client port lets callers in that it would keep out under etcd 3's rules.
    package var mayAdmitCallersWithoutCertificate: Bool {
        clientTLS.trustsAuthority && !clientTLS.requiresClientCertificate
            && listenClientURLs.contains { $0.scheme == .https }
    }

    /// Returns a fault if the v2 API is off in a role that has no other.
    func v2SwitchFaults() -> [ConfigurationError] {
        guard !servesV2, proxy.mode != .off || discoveryService != nil else { return [] }
        return [
            ConfigurationError(
                .check,
                "\(spelling("enable-v2")) or \(spelling("v2-deprecation")) disables the v2 "
                    + "API, which a proxy or a discovery service needs",
                advice: "Remove the flag, or let v3 clients call the members.")
        ]
    }

    /// Returns a line for each port with a trusted CA alone, as its meaning depends on the mode.
    package var trustedCANotes: [ConfigurationNote] {
        let peerURLs = proxy.mode == .off ? listenPeerURLs : []
        return [("", clientTLS, listenClientURLs), ("peer-", peerTLS, peerURLs)].compactMap {
            prefix, tls, urls in
            guard urls.contains(where: { $0.scheme == .https }), tls.trustsAuthority else {
                return nil
            }
            let authority = spelling("\(prefix)trusted-ca-file")
            let demand = spelling("\(prefix)client-cert-auth")
            guard tls.requiresClientCertificate else {
                return ConfigurationNote(
                    .warning,
                    "\(authority) without \(demand) accepts clients without a certificate, as in "
                        + "etcd 2.3. etcd 3.4 and later require one: set \(demand) for that")
            }
            guard let reason = mode.reasonForEtcd3, !tls.isCertificateDemandedByFlag else {
                return nil
            }
            return ConfigurationNote(
                .notice,
                "\(authority) requires a certificate from every client, as in etcd 3.4 and later, "
                    + "because \(reason)")
        }
    }
}

extension TLSSettings {
    fileprivate var trustsAuthority: Bool { certificateFile != nil && !trustedCAFiles.isEmpty }
}
