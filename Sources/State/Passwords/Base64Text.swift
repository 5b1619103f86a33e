/// Base64 as credentials and tokens use it. Decoding is strict: it skips no character.
///
/// The `Base64` of v3's JSON must take line ends, both alphabets and missing padding. A token must
/// not, so the two stay apart.
package enum Base64Text {
    /// RFC 4648, section 4, with padding.
    case standard
    /// RFC 4648, section 5, without padding.
    case url

    private static let letters = Array(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789".utf8)
    private static let padding = UInt8(ascii: "=")

    /// The digits for 62 and 63.
    private var signs: (UInt8, UInt8) {
        self == .url
            ? (UInt8(ascii: "-"), UInt8(ascii: "_")) : (UInt8(ascii: "+"), UInt8(ascii: "/"))
    }

    package func encode(_ bytes: [UInt8]) -> String {
        let alphabet = Self.letters + [signs.0, signs.1]
        var text: [UInt8] = []
        var (bits, bitsCount) = (UInt32(0), 0)
        for byte in bytes {
            bits = bits << 8 | UInt32(byte)
            bitsCount += 8
            while bitsCount >= 6 {
                bitsCount -= 6
                text.append(alphabet[Int(bits >> UInt32(bitsCount)) & 63])
            }
        }
        if bitsCount > 0 { text.append(alphabet[Int(bits << UInt32(6 - bitsCount)) & 63]) }
        while self == .standard, text.count % 4 != 0 { text.append(Self.padding) }
        return String(decoding: text, as: UTF8.self)
    }

    /// nil if `text` is malformed.
    package func decode(_ text: some BidirectionalCollection<UInt8>) -> [UInt8]? {
        guard self == .url ? text.count % 4 != 1 : text.count % 4 == 0 else { return nil }
        var digits = text[...]
        for _ in 0..<2 where self == .standard && digits.last == Self.padding {
            digits = digits.dropLast()
        }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count / 4 * 3)
        var (bits, bitsCount) = (UInt32(0), 0)
        for digit in digits {
            guard let value = value(of: digit) else { return nil }
            bits = bits << 6 | UInt32(value)
            bitsCount += 6
            guard bitsCount >= 8 else { continue }
            bitsCount -= 8
            bytes.append(UInt8(truncatingIfNeeded: bits >> UInt32(bitsCount)))
        }
        return bytes
    }

    private func value(of digit: UInt8) -> UInt8? {
        switch digit {
        case UInt8(ascii: "A")...UInt8(ascii: "Z"): digit - UInt8(ascii: "A")
        case UInt8(ascii: "a")...UInt8(ascii: "z"): digit - UInt8(ascii: "a") + 26
        case UInt8(ascii: "0")...UInt8(ascii: "9"): digit - UInt8(ascii: "0") + 52
        case signs.0: 62
        case signs.1: 63
        default: nil
        }
    }
}
