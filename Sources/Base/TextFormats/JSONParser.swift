/// A recursive descent parser over bytes, used by `JSONValue` only.
struct JSONParser {
    static let depthMax = 64

    private let bytes: [UInt8]
    private var position = 0

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    mutating func document() throws(JSONError) -> JSONValue {
        let value = try first()
        skipSpace()
        guard position == bytes.count else { throw JSONError(.trailingBytes, at: position) }
        return value
    }

    mutating func first() throws(JSONError) -> JSONValue { try value(depth: 0) }

    private var next: UInt8? { position < bytes.count ? bytes[position] : nil }

    private mutating func skipSpace() {
        while let byte = next, byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09 {
            position += 1
        }
    }

    /// The error for the byte at the current position.
    private var unexpected: JSONError {
        guard let byte = next else { return JSONError(.unexpectedEnd, at: position) }
        return JSONError(.unexpectedByte(byte), at: position)
    }

    private mutating func take(_ expected: UInt8) throws(JSONError) {
        guard next == expected else { throw unexpected }
        position += 1
    }

    private mutating func takeIf(_ expected: UInt8) -> Bool {
        guard next == expected else { return false }
        position += 1
        return true
    }

    private mutating func word(
        _ word: StaticString, _ value: JSONValue
    ) throws(JSONError) -> JSONValue {
        for byte in word.description.utf8 { try take(byte) }
        return value
    }

    private mutating func value(depth: Int) throws(JSONError) -> JSONValue {
        guard depth < Self.depthMax else {
            throw JSONError(.tooDeep(limit: Self.depthMax), at: position)
        }
        skipSpace()
        switch next {
        case UInt8(ascii: "{"): return try object(depth: depth)
        case UInt8(ascii: "["): return try array(depth: depth)
        case UInt8(ascii: "\""): return .string(try string())
        case UInt8(ascii: "t"): return try word("true", .bool(true))
        case UInt8(ascii: "f"): return try word("false", .bool(false))
        case UInt8(ascii: "n"): return try word("null", .null)
        default: return try number()
        }
    }

    private mutating func object(depth: Int) throws(JSONError) -> JSONValue {
        try take(UInt8(ascii: "{"))
        var fields: [JSONValue.Field] = []
        skipSpace()
        if takeIf(UInt8(ascii: "}")) { return .object(fields) }
        repeat {
            skipSpace()
            let key = try string()
            skipSpace()
            try take(UInt8(ascii: ":"))
            fields.append(JSONValue.Field(key: key, value: try value(depth: depth + 1)))
            skipSpace()
        } while takeIf(UInt8(ascii: ","))
        try take(UInt8(ascii: "}"))
        return .object(fields)
    }

    private mutating func array(depth: Int) throws(JSONError) -> JSONValue {
        try take(UInt8(ascii: "["))
        var elements: [JSONValue] = []
        skipSpace()
        if takeIf(UInt8(ascii: "]")) { return .array(elements) }
        repeat {
            elements.append(try value(depth: depth + 1))
            skipSpace()
        } while takeIf(UInt8(ascii: ","))
        try take(UInt8(ascii: "]"))
        return .array(elements)
    }

    private mutating func number() throws(JSONError) -> JSONValue {
        let start = position
        _ = takeIf(UInt8(ascii: "-"))
        if !takeIf(UInt8(ascii: "0")) { try digits() }
        if takeIf(UInt8(ascii: ".")) { try digits() }
        if takeIf(UInt8(ascii: "e")) || takeIf(UInt8(ascii: "E")) {
            if !takeIf(UInt8(ascii: "+")) { _ = takeIf(UInt8(ascii: "-")) }
            try digits()
        }
        return .number(String(decoding: bytes[start..<position], as: UTF8.self))
    }

    /// Skips one or more digits.
    private mutating func digits() throws(JSONError) {
        let start = position
        while let byte = next, byte.isASCIIDigit { position += 1 }
        guard position > start else { throw unexpected }
    }

    private mutating func string() throws(JSONError) -> String {
        try take(UInt8(ascii: "\""))
        var text: [UInt8] = []
        while let byte = next {
            switch byte {
            case UInt8(ascii: "\""):
                position += 1
                return String(decoding: text, as: UTF8.self)
            case UInt8(ascii: "\\"):
                try escape(into: &text)
            case 0..<0x20:
                throw unexpected
            default:
                appendCharacter(to: &text)
            }
        }
        throw JSONError(.unexpectedEnd, at: position)
    }

    /// Copies one UTF-8 character. Replaces an invalid byte by U+FFFD.
    private mutating func appendCharacter(to text: inout [UInt8]) {
        let count = UTF8Scan.characterLength(bytes[position...])
        if count == 0 {
            text.append(contentsOf: UTF8Scan.replacement)
            position += 1
        } else {
            text.append(contentsOf: bytes[position..<position + count])
            position += count
        }
    }

    private mutating func escape(into text: inout [UInt8]) throws(JSONError) {
        var offset = position + 1
        let fault = bytes.withUnsafeBytes { JSONEscape.decode($0, &offset, into: &text) }
        position = offset
        switch fault {
        case nil: return
        case .end: throw JSONError(.unexpectedEnd, at: position)
        case .unknownLetter, .badDigit: throw JSONError(.badEscape, at: position)
        }
    }
}
