/// Text helpers without Foundation, and Go's text rules that etcd's formats depend on.

extension UInt8 {
    package var isASCIIDigit: Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(self) }

    /// The value of a hexadecimal digit in either case, or nil for any other byte.
    package var hexDigitValue: UInt8? {
        if isASCIIDigit { return self & 15 }
        return (UInt8(ascii: "a")...UInt8(ascii: "f")).contains(self | 0x20) ? self & 15 + 9 : nil
    }

    package var isASCIIAlphanumeric: Bool {
        isASCIIDigit || (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(self | 0x20)
    }
}

extension String {
    /// The text without leading and trailing white space.
    package func trimmingSpaces() -> String {
        let start = drop { $0.isWhitespace }
        guard let last = start.lastIndex(where: { !$0.isWhitespace }) else { return "" }
        return String(start[...last])
    }

    /// The text as a sentence, which ends with one full stop.
    package var withFullStop: String { hasSuffix(".") ? self : self + "." }

    /// The address without the prefix `::ffff:`, which a dual-stack socket adds to IPv4 addresses.
    package var withoutIPv4Mapping: String {
        let prefix = "::ffff:"
        return hasPrefix(prefix) && contains(".") ? String(dropFirst(prefix.count)) : self
    }

    /// The beginning of the text. A character that is split becomes U+FFFD.
    ///
    /// A client's text must be cut before it is compared or hashed. Swift normalizes Unicode for
    /// that, in a time that grows with the square of a run of combining marks. `prefix` does not
    /// help, because such a run is one character.
    package func cut(toBytes bytesMax: Int) -> String {
        utf8.count <= bytesMax ? self : String(decoding: utf8.prefix(bytesMax), as: UTF8.self)
    }

    /// Compares UTF-8 bytes, as Go does. Swift's own comparison normalizes Unicode.
    package func precedesBytewise(_ other: String) -> Bool {
        utf8.lexicographicallyPrecedes(other.utf8)
    }

    /// The text in double quotes, as Go's `%q` prints it.
    package var quotedAsGo: String {
        var result = "\""
        for scalar in unicodeScalars {
            switch scalar {
            case "\"": result += "\\\""
            case "\\": result += "\\\\"
            case "\n": result += "\\n"
            case "\r": result += "\\r"
            case "\t": result += "\\t"
            case "\u{7}": result += "\\a"
            case "\u{8}": result += "\\b"
            case "\u{b}": result += "\\v"
            case "\u{c}": result += "\\f"
            case "\0"..<" ", "\u{7f}":
                let digits = String(scalar.value, radix: 16)
                result += "\\x" + (digits.count == 1 ? "0" : "") + digits
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result + "\""
    }
}
