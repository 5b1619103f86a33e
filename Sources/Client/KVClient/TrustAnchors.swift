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
            guard !certificate.isUnmarked else {
                return certificate.isSelfIssued ? certificate : nil
            }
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
    private func value(_ identifier: String) -> [UInt8]? {
        _extensions.first { $0.objectIdentifier.description == identifier }.map { Array($0.data) }
    }

    /// It has neither basicConstraints nor subjectAltName. It may sign only if it is a root.
    fileprivate var isUnmarked: Bool { value("2.5.29.19") == nil && value("2.5.29.17") == nil }

    /// Whether the issuer is the subject, which swift-nio-ssl does not tell.
    ///
    ///     SEQUENCE { SEQUENCE { [0] version (optional), serial, algorithm, issuer, dates, subject
    fileprivate var isSelfIssued: Bool {
        guard let der = try? toDERBytes(), let whole = Self.contents(of: der[...]).first,
            let signed = Self.contents(of: whole).first
        else { return false }
        let fields = Self.contents(of: signed).dropFirst(signed.first == 0xA0 ? 3 : 2).prefix(3)
        return fields.count == 3 && fields.first == fields.last
    }

    /// Returns the content of each DER element in `bytes`.
    private static func contents(of bytes: ArraySlice<UInt8>) -> [ArraySlice<UInt8>] {
        var (rest, found) = (bytes, [ArraySlice<UInt8>]())
        while rest.popFirst() != nil, let first = rest.popFirst() {
            let digits = rest.prefix(first < 0x80 ? 0 : min(Int(first - 0x80), 3))
            let count = first < 0x80 ? Int(first) : digits.reduce(0) { $0 << 8 | Int($1) }
            found.append(rest.dropFirst(digits.count).prefix(count))
            rest = rest.dropFirst(digits.count + count)
        }
        return found
    }

    /// BoringSSL reads neither basicConstraints nor extendedKeyUsage of an anchor.
    fileprivate var maySignForServers: Bool {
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
