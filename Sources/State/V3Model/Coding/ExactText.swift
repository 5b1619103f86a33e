/// Text that keeps its bytes. In etcd, names and passwords are any bytes, and a `String` would turn
/// all that are not UTF-8 into one character.
///
/// Such a byte, 0x80 to 0xFF, stands as one of the last 128 code points, U+10FF80 to U+10FFFF. If
/// the bytes have one of those code points, its four bytes are replaced, too. So different bytes
/// never give the same text.
extension String {
    private static let standInBase: UInt32 = 0x10_FF00
    /// The first byte of each stand-in in UTF-8.
    static let standInLead: UInt8 = 0xF4

    private static func isStandIn(_ scalar: Unicode.Scalar) -> Bool {
        scalar.value >= standInBase + 0x80
    }

    package init(exactBytes bytes: some Collection<UInt8>) {
        if !bytes.contains(Self.standInLead), let text = String(validating: bytes, as: UTF8.self) {
            self = text
            return
        }
        self.init()
        var (parser, rest) = (UTF8.ForwardParser(), bytes.makeIterator())
        var position = bytes.startIndex
        while true {
            let length: Int
            switch parser.parseScalar(from: &rest) {
            case .emptyInput: return
            case .error(let count): length = count
            case .valid(let encoded):
                length = encoded.count
                guard !Self.isStandIn(UTF8.decode(encoded)) else { break }
                unicodeScalars.append(UTF8.decode(encoded))
                bytes.formIndex(&position, offsetBy: length)
                continue
            }
            for byte in bytes[position...].prefix(length) {
                unicodeScalars.append(Unicode.Scalar(Self.standInBase + UInt32(byte)) ?? "\u{FFFD}")
            }
            bytes.formIndex(&position, offsetBy: length)
        }
    }

    /// The bytes that the text was made of.
    package var exactBytes: [UInt8] {
        guard utf8.contains(Self.standInLead) else { return Array(utf8) }
        return unicodeScalars.flatMap {
            Self.isStandIn($0) ? [UInt8(truncatingIfNeeded: $0.value)] : Array($0.utf8)
        }
    }
}
