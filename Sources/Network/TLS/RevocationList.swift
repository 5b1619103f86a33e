import CCrypto
import CertificateRules

/// The serial numbers in a file of certificate revocation lists.
///
/// As in etcd, the file is trusted: its issuers, signatures and dates do not count.
struct RevocationList: Sendable {
    private let serialNumbers: Set<[UInt8]>

    /// Returns nil unless `bytes` are one or more well-formed lists in PEM or DER.
    init?(_ bytes: [UInt8]) {
        let file = PEMFile(bytes)
        // A list that is skipped would admit its certificates.
        guard !file.hasHiddenBlock else { return nil }
        let lists = file.blocks.filter { $0.label == "X509 CRL" }
        let bytes = lists.isEmpty ? bytes : lists.flatMap { $0.text(as: $0.label) }
        guard let count = CInt(exactly: bytes.count) else { return nil }
        var found: Set<[UInt8]> = []
        let isRead = withUnsafeMutablePointer(to: &found) { found in
            kvd_revocation_list_read(bytes, count, found) { context, serial, count in
                let serial = Array(UnsafeBufferPointer(start: serial, count: Int(count)))
                context?.assumingMemoryBound(to: Set<[UInt8]>.self).pointee
                    .insert(Array(serial.drop { $0 == 0 }))
            }
        }
        guard isRead == 1 else { return nil }
        serialNumbers = found
    }

    func contains(_ certificate: CertificateFacts) -> Bool {
        serialNumbers.contains(Array(certificate.serialNumber.drop { $0 == 0 }))
    }
}
