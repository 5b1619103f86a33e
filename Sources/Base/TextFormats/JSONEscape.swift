/// Decodes the escapes in JSON strings, for `JSONParser` and `JSONPull`.
enum JSONEscape {
    enum Fault {
        /// The document ends in the escape.
        case end
        case unknownLetter
        case badDigit
    }

    /// Decodes the escape whose backslash is before `offset`, and appends its character to `text`.
    ///
    /// Moves `offset` to the end of the escape, or to the byte that is wrong. An unpaired surrogate
    /// becomes U+FFFD.
    static func decode(
        _ bytes: UnsafeRawBufferPointer, _ offset: inout Int, into text: inout [UInt8]
    ) -> Fault? {
        guard offset < bytes.count else { return .end }
        switch bytes[offset] {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): text.append(bytes[offset])
        case UInt8(ascii: "b"): text.append(0x08)
        case UInt8(ascii: "f"): text.append(0x0C)
        case UInt8(ascii: "n"): text.append(0x0A)
        case UInt8(ascii: "r"): text.append(0x0D)
        case UInt8(ascii: "t"): text.append(0x09)
        case UInt8(ascii: "u"):
            offset += 1
            return scalar(bytes, &offset, into: &text)
        default: return .unknownLetter
        }
        offset += 1
        return nil
    }

    private static func scalar(
        _ bytes: UnsafeRawBufferPointer, _ offset: inout Int, into text: inout [UInt8]
    ) -> Fault? {
        var value: UInt32 = 0
        if let fault = digits(bytes, &offset, &value) { return fault }
        // Two surrogates make one character.
        if (0xD800..<0xDC00).contains(value), bytes[offset...].starts(with: "\\u".utf8) {
            var (next, second) = (offset + 2, UInt32(0))
            if let fault = digits(bytes, &next, &second) {
                offset = next
                return fault
            }
            if (0xDC00..<0xE000).contains(second) {
                value = 0x10000 + (value - 0xD800) << 10 + (second - 0xDC00)
                offset = next
            }
        }
        text.append(contentsOf: String(Unicode.Scalar(value) ?? "\u{FFFD}").utf8)
        return nil
    }

    private static func digits(
        _ bytes: UnsafeRawBufferPointer, _ offset: inout Int, _ value: inout UInt32
    ) -> Fault? {
        for _ in 0..<4 {
            guard offset < bytes.count else { return .end }
            let byte = bytes[offset]
            switch byte {
            case UInt8(ascii: "0")...UInt8(ascii: "9"): value = value << 4 | UInt32(byte & 15)
            case UInt8(ascii: "a")...UInt8(ascii: "f"), UInt8(ascii: "A")...UInt8(ascii: "F"):
                value = value << 4 | UInt32(byte & 15 + 9)
            default: return .badDigit
            }
            offset += 1
        }
        return nil
    }
}
