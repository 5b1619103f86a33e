internal import CertificateRules
internal import Foundation
internal import NIOCore
internal import NIOSSL

/// The certificates of a CA file that are valid at one time. As in Go, each is trusted by itself.
struct TrustAnchors: Sendable {
    private let valid: [NIOSSLCertificate]
    /// Whether the file also has certificates that have expired or are not valid yet.
    let omitsSome: Bool
    /// The time at which the next certificate expires or becomes valid. BoringSSL does not check
    /// the dates of an anchor that is no root, so the owner has to make new anchors then.
    let changesAt: time_t

    /// OBJECT IDENTIFIER 1.3.6.1.5.5.7.3.1 in DER.
    fileprivate static let serverAuth: [UInt8] = [6, 8, 0x2B, 6, 1, 5, 5, 7, 3, 1]

    init(_ certificates: [NIOSSLCertificate], now: time_t) {
        valid = certificates.filter { $0.notValidBefore <= now && now < $0.notValidAfter }
        omitsSome = valid.count < certificates.count
        let dates = certificates.flatMap { [$0.notValidBefore, $0.notValidAfter] }
        changesAt = dates.filter { $0 > now }.min() ?? .max
    }

    /// AsyncHTTPClient takes no verification callback. BoringSSL ends a chain at an intermediate
    /// authority only if that has trust settings, as `openssl x509 -addtrust serverAuth` adds them.
    var roots: NIOSSLTrustRoots {
        // SEQUENCE { SEQUENCE { serverAuth } }
        let settings = [0x30, 12, 0x30, 10] + Self.serverAuth
        let marked = valid.compactMap { certificate -> NIOSSLCertificate? in
            // A certificate of version 1 may sign only if it is a root, which needs no settings.
            guard !certificate._extensions.isEmpty else { return certificate }
            guard certificate.maySignForServers, let der = try? certificate.toDERBytes() else {
                return nil
            }
            let body = Data(der + settings).base64EncodedString(
                options: [.lineLength64Characters, .endLineWithLineFeed])
            let label = "TRUSTED CERTIFICATE"
            let text = "-----BEGIN \(label)-----\n\(body)\n-----END \(label)-----\n"
            return try? NIOSSLCertificate.fromPEMBytes(Array(text.utf8)).first
        }
        return .certificates(marked)
    }

    /// Returns the anchors that the server `host` may show as its own certificate.
    func leaves(for host: String) -> [NIOSSLCertificate] { valid.filter { $0.isFor(host) } }
}

extension NIOSSLCertificate {
    /// BoringSSL reads neither basicConstraints nor extendedKeyUsage of an anchor.
    fileprivate var maySignForServers: Bool {
        func value(_ identifier: String) -> [UInt8]? {
            _extensions.first { $0.objectIdentifier.description == identifier }.map {
                Array($0.data)
            }
        }
        // SEQUENCE { BOOLEAN TRUE, ... }
        guard value("2.5.29.19")?.dropFirst(2).starts(with: [1, 1, 0xFF]) == true else {
            return false
        }
        guard let usages = value("2.5.29.37") else { return true }
        let anyUsage: [UInt8] = [6, 4, 0x55, 0x1D, 0x25, 0]
        return usages.contains(TrustAnchors.serverAuth) || usages.contains(anyUsage)
    }

    /// Whether subjectAltName covers `host`, a name or an address.
    func isFor(_ host: String) -> Bool {
        let address = try? SocketAddress(ipAddress: host, port: 0)
        return _subjectAlternativeNames().contains { name in
            guard let address else {
                let pattern = String(decoding: name.contents, as: UTF8.self)
                return name.nameType == .dnsName && HostPattern.matches(pattern, host: host)
            }
            let own = try? SocketAddress(packedIPAddress: ByteBuffer(bytes: name.contents), port: 0)
            return name.nameType == .ipAddress && own == address
        }
    }
}
