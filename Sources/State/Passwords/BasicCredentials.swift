/// The name and password of an `Authorization: Basic …` header.
package struct BasicCredentials: Equatable, Sendable {
    package var name: [UInt8]
    /// May contain colons.
    package var password: [UInt8]

    package init(name: [UInt8], password: [UInt8]) {
        (self.name, self.password) = (name, password)
    }

    /// Returns nil if the scheme is not Basic or the header is malformed.
    package init?(header: String) {
        var header = header
        let decoded = header.withUTF8 { Self.decoded($0) }
        guard let decoded, let colon = decoded.firstIndex(of: UInt8(ascii: ":")) else {
            return nil
        }
        name = Array(decoded[..<colon])
        password = Array(decoded[(colon + 1)...])
    }

    /// The value of the header.
    package var header: String {
        "Basic " + Base64Text.standard.encode(name + [UInt8(ascii: ":")] + password)
    }

    private static func decoded(_ header: UnsafeBufferPointer<UInt8>) -> [UInt8]? {
        let scheme: StaticString = "basic "
        guard header.count > scheme.utf8CodeUnitCount else { return nil }
        for offset in 0..<scheme.utf8CodeUnitCount {
            guard header[offset] | 0x20 == scheme.utf8Start[offset] else { return nil }
        }
        return Base64Text.standard.decode(header[scheme.utf8CodeUnitCount...])
    }
}
