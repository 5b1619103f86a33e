/// Makes keys and values harmless on a terminal, which would take some characters as commands.
enum TerminalText {
    /// Returns the text with escapes for control characters, and for bytes that are not UTF-8.
    ///
    /// - Parameter keepsLines: whether newlines and tabs stay as they are.
    static func escaped(_ bytes: [UInt8], keepsLines: Bool = false) -> String {
        var (text, offset) = (String.UnicodeScalarView(), 0)
        var (parser, input) = (UTF8.ForwardParser(), bytes.makeIterator())
        while true {
            switch parser.parseScalar(from: &input) {
            case .emptyInput: return String(text)
            case .error(let length):
                for byte in bytes[offset..<offset + length] {
                    text += "\\x\(hex(UInt32(byte), digits: 2))".unicodeScalars
                }
                offset += length
            case .valid(let encoded):
                let scalar = UTF8.decode(encoded)
                offset += encoded.count
                if isHarmless(scalar) || keepsLines && (scalar == "\n" || scalar == "\t") {
                    text.append(scalar)
                } else {
                    text += escape(scalar).unicodeScalars
                }
            }
        }
    }

    /// Escapes the characters that JSON allows in strings and a terminal interprets. The document
    /// keeps its meaning.
    static func escaped(json: String) -> String {
        var text = ""
        for scalar in json.unicodeScalars {
            if isHarmless(scalar) {
                text.unicodeScalars.append(scalar)
            } else {
                for unit in scalar.utf16 { text += "\\u\(hex(UInt32(unit), digits: 4))" }
            }
        }
        return text
    }

    private static func isHarmless(_ scalar: Unicode.Scalar) -> Bool {
        if scalar.isASCII { return (0x20..<0x7f).contains(scalar.value) }
        switch scalar.properties.generalCategory {
        case .control, .lineSeparator, .paragraphSeparator: return false
        // Some format characters reorder a line. Emoji and several scripts need the two joiners.
        case .format: return scalar.properties.isJoinControl
        default: return true
        }
    }

    private static func escape(_ scalar: Unicode.Scalar) -> String {
        switch scalar {
        case "\n": "\\n"
        case "\r": "\\r"
        case "\t": "\\t"
        case _ where scalar.isASCII: "\\x\(hex(scalar.value, digits: 2))"
        default: "\\u{\(hex(scalar.value, digits: 1))}"
        }
    }

    private static func hex(_ value: UInt32, digits: Int) -> String {
        let text = String(value, radix: 16)
        return String(repeating: "0", count: max(0, digits - text.count)) + text
    }
}
