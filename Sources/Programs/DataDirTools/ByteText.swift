import TextFormats

/// Formats bytes and numbers for the terminal.
package enum ByteText {
    /// How much of a value to show.
    package enum Limit: Equatable, Sendable {
        case bytes(Int)
        case full
        /// As `bytes`, but an object of Kubernetes is named.
        case names(Int)
    }

    /// Returns the value in quotes, with escapes. A value over the limit ends in `…` and its size.
    static func quoted(_ bytes: [UInt8], _ limit: Limit = .full) -> String {
        if case .names(let max) = limit {
            return KubernetesValue(bytes).map { "<\($0.summary)>" } ?? quoted(bytes, .bytes(max))
        }
        guard case .bytes(let max) = limit, bytes.count > max else {
            return "\"\(escaped(bytes))\""
        }
        let start = Array(bytes.prefix(wholeCharacters(bytes, max)))
        return "\"\(escaped(start))\"… (\(bytes.count) bytes)"
    }

    /// Returns the largest length up to `count` that does not split a character. Returns `count` if
    /// the bytes are no UTF-8.
    static func wholeCharacters(_ bytes: [UInt8], _ count: Int) -> Int {
        var end = count
        while end > 0, count - end < 3, bytes[end] & 0xc0 == 0x80 { end -= 1 }
        return bytes[end] & 0xc0 == 0x80 ? count : end
    }

    /// Escapes line breaks, control characters and everything else that a terminal might interpret.
    static func escaped(_ bytes: [UInt8]) -> String {
        guard let text = String(validating: bytes, as: UTF8.self) else {
            return bytes.map { byte in
                byte < 0x80 ? escaped(Unicode.Scalar(byte)) : "\\x" + hex(UInt64(byte), digits: 2)
            }.joined()
        }
        var result = ""
        for scalar in text.unicodeScalars { result += escaped(scalar) }
        return result
    }

    private static func escaped(_ scalar: Unicode.Scalar) -> String {
        switch scalar {
        case "\"": return "\\\""
        case "\\": return "\\\\"
        case "\n": return "\\n"
        case "\r": return "\\r"
        case "\t": return "\\t"
        default: break
        }
        switch scalar.properties.generalCategory {
        case .control, .format, .lineSeparator, .paragraphSeparator, .surrogate, .unassigned,
            .privateUse:
            return "\\u{\(String(scalar.value, radix: 16))}"
        default: return String(scalar)
        }
    }

    static func hex(_ value: UInt64, digits: Int) -> String {
        padded(String(value, radix: 16), digits, with: "0")
    }

    static func hex(_ bytes: some Sequence<UInt8>) -> String {
        bytes.map { hex(UInt64($0), digits: 2) }.joined()
    }

    /// Quotes a word for a shell, if it needs that.
    package static func shellWord(_ word: String) -> String {
        let plain = word.utf8.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"):
                true
            default: "-_./:=,@%+".utf8.contains(byte)
            }
        }
        guard !plain || word.isEmpty else { return word }
        return "'" + word.replacing("'", with: "'\\''") + "'"
    }

    /// Returns the text aligned to the right.
    static func padded(_ text: String, _ width: Int, with pad: Character = " ") -> String {
        String(repeating: pad, count: max(0, width - text.utf8.count)) + text
    }

    /// Returns the text aligned to the left.
    static func filled(_ text: String, _ width: Int) -> String {
        text + String(repeating: " ", count: max(0, width - text.utf8.count))
    }

    /// Returns a size in decimal units, such as `17 B` or `1.4 MB`.
    package static func size(_ bytes: Int) -> String {
        let units = ["kB", "MB", "GB", "TB"]
        guard bytes >= 1000 else { return "\(bytes) B" }
        var tenths = bytes / 100
        var unit = 0
        while tenths >= 10_000, unit < units.count - 1 {
            tenths /= 1000
            unit += 1
        }
        return "\(tenths / 10).\(tenths % 10) \(units[unit])"
    }
}

extension JSONObject {
    /// Adds a value up to the limit, and its full size.
    mutating func value(_ name: String, _ value: [UInt8], _ limit: ByteText.Limit) {
        if case .bytes(let max) = limit, value.count > max {
            bytes(name, Array(value.prefix(ByteText.wholeCharacters(value, max))))
        } else {
            bytes(name, value)
        }
        number("\(name)Bytes", value.count)
    }

    /// Adds UTF-8 as a string. Adds other bytes in hex, under the name with `Hex` appended.
    mutating func bytes(_ name: String, _ value: [UInt8]) {
        if let string = String(validating: value, as: UTF8.self) {
            self.string(name, string)
        } else {
            string("\(name)Hex", ByteText.hex(value))
        }
    }
}
