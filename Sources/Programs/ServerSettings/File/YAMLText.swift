/// A mistake in a configuration file.
struct FileError: Error, Equatable {
    /// nil if the mistake concerns the whole file.
    var line: Int?
    let reason: String
    let advice: String?

    init(line: Int? = nil, _ reason: String, advice: String? = nil) {
        (self.line, self.reason, self.advice) = (line, reason, advice)
    }
}

/// The text of a YAML file, prepared for the parser.
struct YAMLText {
    static let bytesMax = 128 << 10

    /// The lines without their ends, indented by spaces.
    private let lines: [[Unicode.Scalar]]

    /// Takes UTF-8, or UTF-16 after a byte order mark. Other bytes become U+FFFD, so that they do
    /// no harm in comments.
    init(_ bytes: [UInt8]) throws(FileError) {
        guard bytes.count <= Self.bytesMax else {
            throw FileError(
                "the file has more than \(Self.bytesMax >> 10) KiB",
                advice: "Check that this is the configuration file.")
        }
        var text = Self.decode(bytes).unicodeScalars[...]
        while text.first == "\u{FEFF}" { text.removeFirst() }
        lines = Self.split(text).map(Self.indentedBySpaces).map(Self.withSpaceAfterKey)
    }

    var string: String { String(String.UnicodeScalarView(lines.joined(separator: ["\n"]))) }

    private static func decode(_ bytes: [UInt8]) -> String {
        let isLittleEndian = bytes.starts(with: [0xFF, 0xFE])
        guard isLittleEndian || bytes.starts(with: [0xFE, 0xFF]) else {
            return String(decoding: bytes, as: UTF8.self)
        }
        let units = stride(from: 0, to: bytes.count - 1, by: 2).map { offset in
            let unit = UInt16(bytes[offset]) << 8 | UInt16(bytes[offset + 1])
            return isLittleEndian ? unit.byteSwapped : unit
        }
        return String(decoding: units, as: UTF16.self)
    }

    /// Splits at the line ends of YAML 1.1.
    private static func split(_ text: Substring.UnicodeScalarView) -> [[Unicode.Scalar]] {
        var lines: [[Unicode.Scalar]] = [[]]
        var previous: Unicode.Scalar?
        for scalar in text {
            switch scalar {
            case "\n" where previous == "\r": break
            case "\n", "\r", "\u{85}", "\u{2028}", "\u{2029}": lines.append([])
            default: lines[lines.count - 1].append(scalar)
            }
            previous = scalar
        }
        return lines
    }

    /// Editors indent by tabs, and web pages by no-break spaces. YAML refuses the first, and takes
    /// the second for a part of the key, which would drop a section's settings.
    private static func indentedBySpaces(_ line: [Unicode.Scalar]) -> [Unicode.Scalar] {
        let indentation = line.prefix { $0 == " " || $0 == "\t" || $0 == "\u{A0}" }
        let width = indentation.reduce(0) { $1 == "\t" ? $0 / 8 * 8 + 8 : $0 + 1 }
        return Array(repeating: " ", count: width) + line.dropFirst(indentation.count)
    }

    /// Replaces a no-break space between a key and its value.
    private static func withSpaceAfterKey(_ line: [Unicode.Scalar]) -> [Unicode.Scalar] {
        var line = line
        let rest = line.drop { $0 == " " }.drop(while: isOfName)
        if rest.starts(with: [":", "\u{A0}"]) { line[rest.startIndex + 1] = " " }
        return line
    }

    private static func isOfName(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar {
        case "a"..."z", "A"..."Z", "0"..."9", "-", "_": true
        default: false
        }
    }
}
