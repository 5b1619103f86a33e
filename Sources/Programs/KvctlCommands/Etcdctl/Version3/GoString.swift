internal import TextFormats

/// Go's string literals, for bytes that may not be UTF-8.
enum GoString {
    /// Returns `%q` of the bytes.
    static func quoted(_ bytes: [UInt8]) -> String {
        var (result, text, offset) = ("", "", 0)
        func endText() {
            result += GoText.quoted(exchange(&text, with: "")).utf8.dropFirst().dropLast().text
        }
        while offset < bytes.count {
            let length = max(1, (~bytes[offset]).leadingZeroBitCount)
            if let character = String(validating: bytes[offset...].prefix(length), as: UTF8.self) {
                text += character
                offset += length
            } else {
                endText()
                result += escape(bytes[offset])
                offset += 1
            }
        }
        endText()
        return "\"\(result)\""
    }

    /// Returns the byte as `\x0a`.
    static func escape(_ byte: UInt8) -> String {
        (byte < 16 ? "\\x0" : "\\x") + String(byte, radix: 16)
    }

    /// Removes a literal in double quotes or backquotes from the start of `text`, and returns its
    /// bytes. Returns nil if there is no valid one.
    static func take(from text: inout ArraySlice<UInt8>) -> [UInt8]? {
        guard let quote = text.popFirst(), "\"`".utf8.contains(quote) else { return nil }
        var bytes: [UInt8] = []
        while let byte = text.popFirst() {
            if byte == quote { return bytes }
            let isEscape = byte == UInt8(ascii: "\\") && quote == UInt8(ascii: "\"")
            guard let more = isEscape ? takeEscape(from: &text) : [byte] else { return nil }
            bytes += more
        }
        return nil
    }

    private static func takeEscape(from text: inout ArraySlice<UInt8>) -> [UInt8]? {
        func number(digits: Int, radix: Int) -> UInt32? {
            defer { text = text.dropFirst(digits) }
            let written = text.prefix(digits)
            guard written.count == digits, written.allSatisfy(\.isASCIIAlphanumeric) else {
                return nil
            }
            return UInt32(written.text, radix: radix)
        }
        func byte(_ value: UInt32?) -> [UInt8]? { value.flatMap(UInt8.init(exactly:)).map { [$0] } }
        guard let letter = text.first else { return nil }
        if letter.isASCIIDigit { return byte(number(digits: 3, radix: 8)) }
        text.removeFirst()
        switch Unicode.Scalar(letter) {
        case "x": return byte(number(digits: 2, radix: 16))
        case "u", "U":
            let value = number(digits: letter == UInt8(ascii: "u") ? 4 : 8, radix: 16)
            return value.flatMap { Unicode.Scalar($0) }.map { Array(String($0).utf8) }
        default:
            let pairs = zip(#"abfnrtv\""#.utf8, [7, 8, 12, 10, 13, 9, 11, 92, 34] as [UInt8])
            return pairs.first { $0.0 == letter }.map { [$0.1] }
        }
    }
}

extension Collection<UInt8> {
    fileprivate var text: String { String(decoding: self, as: UTF8.self) }
}
