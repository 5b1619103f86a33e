/// Reads the tokens of JSON. `JSONParser` builds a tree from them, and `JSONPull` hands them to its
/// caller one by one.
///
/// The bytes must stay valid while the scanner is used.
struct JSONScanner {
    /// Why a string is invalid. `offset` is then at the invalid byte.
    enum StringError: Error {
        /// The document ends in the string.
        case end
        case controlCharacter
        case unknownEscape
        case badHexDigit
    }

    let bytes: UnsafeRawBufferPointer
    var offset = 0

    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    /// The byte at `offset`, or nil at the end.
    var next: UInt8? { offset < bytes.count ? bytes[offset] : nil }

    mutating func skipSpace() { skip { $0 == 0x20 || $0 == 0x0A || $0 == 0x0D || $0 == 0x09 } }

    /// Skips the bytes that match, and returns them.
    @discardableResult @inline(__always)
    mutating func skip(while matches: (UInt8) -> Bool) -> Slice<UnsafeRawBufferPointer> {
        let start = min(offset, bytes.count)
        while let byte = next, matches(byte) { offset += 1 }
        return bytes[start..<min(offset, bytes.count)]
    }

    /// Skips `byte` if it is next, and returns whether it was.
    mutating func skip(_ byte: UInt8) -> Bool {
        guard next == byte else { return false }
        offset += 1
        return true
    }

    /// Skips `word`. Returns false and stops at the first byte that differs, if there is one.
    mutating func skip(word: StaticString) -> Bool {
        word.withUTF8Buffer { $0.allSatisfy { skip($0) } }
    }

    /// Reads a string from after its opening quote, and appends it to `text` without escapes.
    ///
    /// - Parameter isStrict: if true, control characters are refused, and each byte that is not
    ///   UTF-8 becomes U+FFFD. Otherwise both are copied.
    mutating func string(into text: inout [UInt8], isStrict: Bool) throws(StringError) {
        let (quote, backslash) = (UInt8(ascii: "\""), UInt8(ascii: "\\"))
        while true {
            text += skip { $0 != quote && $0 != backslash && (!isStrict || 0x20..<0x80 ~= $0) }
            if skip(quote) { return }
            guard let byte = next else { throw .end }
            guard byte >= 0x20 else { throw .controlCharacter }
            if skip(backslash) { try escape(into: &text) } else { multibyte(into: &text) }
        }
    }

    private mutating func multibyte(into text: inout [UInt8]) {
        let length = UTF8Scan.scalarLength(bytes, at: offset)
        if length > 0 { text += bytes[offset..<offset + length] } else { text += "\u{FFFD}".utf8 }
        offset += max(length, 1)
    }

    /// Reads an escape from after its backslash.
    private mutating func escape(into text: inout [UInt8]) throws(StringError) {
        guard let letter = next else { throw .end }
        switch letter {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): text.append(letter)
        case UInt8(ascii: "b"): text.append(0x08)
        case UInt8(ascii: "f"): text.append(0x0C)
        case UInt8(ascii: "n"): text.append(0x0A)
        case UInt8(ascii: "r"): text.append(0x0D)
        case UInt8(ascii: "t"): text.append(0x09)
        case UInt8(ascii: "u"):
            offset += 1
            return text += String(try escapedScalar()).utf8
        default: throw .unknownEscape
        }
        offset += 1
    }

    /// Reads the digits after `\u`. Two surrogates make one character, and an unpaired one becomes
    /// U+FFFD.
    private mutating func escapedScalar() throws(StringError) -> Unicode.Scalar {
        var value = try hexDigits()
        let end = offset
        if (0xD800..<0xDC00).contains(value), skip(word: "\\u"), case let low = try hexDigits(),
            (0xDC00..<0xE000).contains(low)
        {
            value = 0x10000 + (value - 0xD800) << 10 + (low - 0xDC00)
        } else {
            offset = end
        }
        return Unicode.Scalar(value) ?? "\u{FFFD}"
    }

    private mutating func hexDigits() throws(StringError) -> UInt32 {
        var value: UInt32 = 0
        for _ in 0..<4 {
            guard let byte = next else { throw .end }
            guard let digit = byte.hexDigitValue else { throw .badHexDigit }
            value = value << 4 | UInt32(digit)
            offset += 1
        }
        return value
    }
}
