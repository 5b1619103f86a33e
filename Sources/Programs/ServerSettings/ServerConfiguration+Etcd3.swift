internal import Addresses

/// etcd 3 keeps out callers that etcd 2.3 lets in with the same flags. With a sign that kvd
/// replaces an etcd 3, its rules apply:
///
///     --trusted-ca-file, --peer-trusted-ca-file    demand a certificate from every caller
///     the peer port, the client port of a proxy    compare a caller's address with its certificate
///     --client-cert-auth                           takes a certificate's common name as the user
extension ServerConfiguration {
    /// Applies the rules of etcd 3. The first sign counts.
    ///
    /// - Parameters:
    ///   - sign: the flag or file that only an etcd 3 has.
    ///   - isInherited: the sign comes from another member. It then only keeps callers out, and
    ///     gives no certificate the rights of a user.
    package mutating func followEtcd3(sign: String, isInherited: Bool = false) {
        if !isInherited { hasCommonNamesForV2 = true }
        guard etcd3Sign == nil else { return }
        etcd3Sign = sign
        clientTLS.isCertificateDemandedByCA = true
        peerTLS.isCertificateDemandedByCA = true
    }

    /// Whether the certificate of a caller on the peer port must be for its address.
    package var checksPeerAddresses: Bool { etcd3Sign != nil && !skipsPeerAddressCheck }

    /// As `checksPeerAddresses`, for the client port.
    package var checksClientAddresses: Bool { etcd3Sign != nil && proxy.mode != .off }

    /// Whether a port with TLS has a trusted CA, so that a sign would change who may connect.
    package var dependsOnEtcd3Sign: Bool {
        etcd3Sign == nil
            && [clientTLS, peerTLS].contains {
                $0.certificateFile != nil && !$0.trustedCAFiles.isEmpty
            }
    }

    /// The first flag that is set and that etcd 2.3 does not have, but etcd 3 has.
    var flagOfEtcd3: String? {
        FlagTable.all.first { $0.isOfEtcd3 && setFlags.contains($0.name) }.map { spelling($0.name) }
    }

    /// Returns a fault if the v2 API is off in a role that has no other.
    func v2SwitchFaults() -> [ConfigurationError] {
        guard !servesV2, proxy.mode != .off || discoveryService != nil else { return [] }
        return [
            ConfigurationError(
                .check,
                "\(spelling("enable-v2")) or \(spelling("v2-deprecation")) switches the v2 API "
                    + "off, which a proxy and a discovery service are for",
                advice: "Remove the flag, or let v3 clients call the members.")
        ]
    }

    /// Returns a line for each port with a trusted CA alone, as its meaning depends on the sign.
    package var trustedCANotes: [ConfigurationNote] {
        let peerURLs = proxy.mode == .off ? listenPeerURLs : []
        return [("", clientTLS, listenClientURLs), ("peer-", peerTLS, peerURLs)].compactMap {
            prefix, tls, urls in
            guard urls.contains(where: { $0.scheme == .https }), tls.certificateFile != nil,
                !tls.trustedCAFiles.isEmpty
            else { return nil }
            let authority = spelling("\(prefix)trusted-ca-file")
            let demand = spelling("\(prefix)client-cert-auth")
            guard tls.requiresClientCertificate else {
                return ConfigurationNote(
                    .warning,
                    "\(authority) without \(demand) lets callers in without a certificate, as in "
                        + "etcd 2.3. etcd 3.4 and later demand one: set \(demand) for that")
            }
            guard let etcd3Sign, !tls.isCertificateDemandedByFlag else { return nil }
            return ConfigurationNote(
                .notice,
                "\(authority) demands a certificate from every caller, as in etcd 3.4 and later, "
                    + "because \(etcd3Sign) is a sign of etcd 3")
        }
    }
}
