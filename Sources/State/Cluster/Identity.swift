import CCrypto
package import RaftModel
import TextFormats

extension MemberID {
    /// Derives a member's id from its peer URLs in their printed form.
    ///
    ///     first 8 bytes, big-endian, of SHA-1( URLs sorted, joined || token || seconds )
    ///
    /// An initial member uses the cluster token and no time. A member added later uses an empty
    /// token and the current Unix seconds in decimal. Source: `reference/disk-format.md` §5.
    package init(peerURLs: [String], token: String, addedAtUnixSeconds: Int64? = nil) {
        var text = peerURLs.sorted { $0.precedesBytewise($1) }.joined()
        text += token
        if let addedAtUnixSeconds { text += String(addedAtUnixSeconds) }
        self.init(firstBytesOfSHA1(Array(text.utf8)))
    }

    /// Parses an id from a path or header: hex digits of at most 64 bits.
    package init?(hex: some StringProtocol) {
        guard let value = UInt64(hexDigits: hex) else { return nil }
        self.init(value)
    }
}

extension ClusterID {
    /// Derives a cluster's id from the ids of its initial members.
    ///
    ///     first 8 bytes, big-endian, of SHA-1( member ids ascending, 8 bytes big-endian each )
    package init(members: [MemberID]) {
        precondition(!members.isEmpty, "a cluster begins with at least one member")
        var bytes: [UInt8] = []
        for member in members.sorted() {
            for shift in stride(from: 56, through: 0, by: -8) {
                bytes.append(UInt8(truncatingIfNeeded: member.rawValue >> UInt64(shift)))
            }
        }
        self.init(firstBytesOfSHA1(bytes))
    }

    /// Parses an id from a header: hex digits of at most 64 bits.
    package init?(hex: some StringProtocol) {
        guard let value = UInt64(hexDigits: hex) else { return nil }
        self.init(value)
    }
}

extension UInt64 {
    /// Parses hex digits only. Swift's own parser also accepts a sign.
    init?(hexDigits text: some StringProtocol) {
        let hasSign = text.utf8.first.map { $0 == UInt8(ascii: "+") || $0 == UInt8(ascii: "-") }
        guard hasSign == false, let value = UInt64(text, radix: 16) else { return nil }
        self = value
    }
}

private func firstBytesOfSHA1(_ bytes: [UInt8]) -> UInt64 {
    var digest = [UInt8](repeating: 0, count: 20)
    kvd_sha1(bytes, bytes.count, &digest)
    return digest.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
}
