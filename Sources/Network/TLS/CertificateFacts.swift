import CCrypto
import CertificateRules
import NIOCore
import NIOSSL
import TextFormats

/// The fields of a certificate, for checks and messages.
struct CertificateFacts: Sendable {
    /// A purpose that a certificate may be used for.
    enum Use {
        case server, client
    }

    struct UnreadableError: Error, CustomStringConvertible {
        var description: String { "OpenSSL cannot read it as a certificate" }
    }

    let der: [UInt8]
    let subject: String
    let issuer: String
    let dnsNames: [String]
    let addresses: [String]
    /// The subject's last common name. It counts as the host name if the certificate has no other
    /// names.
    let commonName: String?
    /// Whether it has the field subjectAltName.
    let hasNames: Bool
    let serialNumber: [UInt8]
    /// The signature's algorithm.
    let signature: String
    /// Unix seconds.
    let notBefore: Int64
    let notAfter: Int64
    private let keyUsage: UInt32
    private let extendedKeyUsage: UInt32

    init(_ certificate: NIOSSLCertificate) throws {
        der = try certificate.toDERBytes()
        guard let facts = kvd_certificate_read(der, der.count) else { throw UnreadableError() }
        defer { kvd_certificate_free(facts) }
        subject = Self.bounded(String(cString: facts.pointee.subject))
        issuer = Self.bounded(String(cString: facts.pointee.issuer))
        commonName = facts.pointee.common_name.map { Self.bounded(String(cString: $0)) }
        (dnsNames, addresses) = Self.names(facts)
        serialNumber = certificate.serialNumber
        hasNames = facts.pointee.names_count > 0
        signature = facts.pointee.signature.map { String(cString: $0) } ?? "unknown"
        notBefore = Int64(certificate.notValidBefore)
        notAfter = Int64(certificate.notValidAfter)
        (keyUsage, extendedKeyUsage) = (facts.pointee.key_usage, facts.pointee.extended_key_usage)
    }

    /// Reads the certificate of a connection's other side. Returns nil if it is missing or
    /// unreadable. Call it on the channel's loop.
    init?(peerOf channel: any Channel) {
        guard let certificate = try? channel.pipeline.syncOperations.nioSSL_peerCertificate(),
            let facts = try? CertificateFacts(certificate)
        else { return nil }
        self = facts
    }

    private static func names(
        _ facts: UnsafePointer<kvd_certificate>
    ) -> (dns: [String], addresses: [String]) {
        var names: (dns: [String], addresses: [String]) = ([], [])
        for index in 0..<facts.pointee.names_count {
            var (isAddress, count): (CInt, CInt) = (0, 0)
            guard let start = kvd_certificate_name(facts, index, &isAddress, &count) else {
                continue
            }
            let bytes = UnsafeBufferPointer(start: start, count: Int(count))
            if isAddress == 0 {
                names.dns.append(bounded(String(decoding: bytes, as: UTF8.self)))
            } else if let address = try? SocketAddress(
                packedIPAddress: ByteBuffer(bytes: bytes), port: 0
            ).ipAddress {
                names.addresses.append(address)
            }
        }
        return names
    }

    /// Truncates text from foreign certificates, to keep log lines readable.
    private static func bounded(_ text: String) -> String {
        text.utf8.count <= 200 ? text : text.cut(toBytes: 200) + "…"
    }

    /// All names in one line.
    var names: String {
        let all = dnsNames + addresses
        guard !all.isEmpty else { return commonName.map { "\($0) (by its subject)" } ?? "no name" }
        let shown = all.prefix(8).joined(separator: ", ")
        return all.count > 8 ? "\(shown) and \(all.count - 8) more" : shown
    }

    var description: String { "subject \(subject); names \(names); issuer \(issuer)" }

    /// Whether the certificate is valid for `host`, a name or an address.
    ///
    /// Follows swift-nio-ssl: an address must be listed as an address, `*` matches one whole first
    /// label, and the common name counts only if there are no other names. `HandshakeHandler`
    /// relies on this check for host names that swift-nio-ssl refuses to compare.
    func isFor(_ host: String) -> Bool {
        if let address = try? SocketAddress(ipAddress: host, port: 0).ipAddress {
            return addresses.contains(address)
        }
        let names = hasNames ? dnsNames : [commonName ?? ""]
        return names.contains { HostPattern.matches($0, host: host) }
    }

    /// Whether the signature's hash is broken, so that it can be forged. BoringSSL refuses these.
    var hasForgeableSignature: Bool {
        let name = signature.lowercased()
        return ["md2", "md4", "md5"].contains { name.hasPrefix($0) }
    }

    func allows(_ use: Use) -> Bool {
        let bit = use == .server ? kvd_usage_server : kvd_usage_client
        return extendedKeyUsage & UInt32(bit | kvd_usage_any) != 0
    }

    /// Whether the key may be used for signatures, which TLS needs.
    var allowsSignatures: Bool {
        keyUsage & UInt32(kvd_usage_digital_signature) != 0
    }

    /// Whether `authority` signed this certificate. Does not check dates and constraints.
    func isSigned(by authority: CertificateFacts) -> Bool {
        kvd_certificate_is_signed_by(der, der.count, authority.der, authority.der.count) == 1
    }
}
