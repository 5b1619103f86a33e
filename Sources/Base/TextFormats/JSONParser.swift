/// Builds a `JSONValue` by recursive descent. Accepts exactly RFC 8259.
struct JSONParser {
    static let depthMax = 64

    private var scanner: JSONScanner

    /// Parses the first value in `bytes`.
    ///
    /// - Parameter isWhole: whether only white space may follow the value.
    static func parse(_ bytes: [UInt8], isWhole: Bool) throws(JSONError) -> JSONValue {
        try bytes.withUnsafeBufferPointer { bytes throws(JSONError) in
            var parser = JSONParser(scanner: JSONScanner(UnsafeRawBufferPointer(bytes)))
            let value = try parser.value(depth: 0)
            parser.scanner.skipSpace()
            guard !isWhole || parser.scanner.next == nil else {
                throw JSONError(.trailingBytes, at: parser.scanner.offset)
            }
            return value
        }
    }

    /// The error for the byte at the current position.
    private var unexpected: JSONError {
        JSONError(scanner.next.map { .unexpectedByte($0) } ?? .unexpectedEnd, at: scanner.offset)
    }

    private mutating func expect(_ byte: UInt8) throws(JSONError) {
        guard scanner.skip(byte) else { throw unexpected }
    }

    private mutating func word(
        _ word: StaticString, _ value: JSONValue
    ) throws(JSONError) -> JSONValue {
        guard scanner.skip(word: word) else { throw unexpected }
        return value
    }

    private mutating func value(depth: Int) throws(JSONError) -> JSONValue {
        guard depth < Self.depthMax else {
            throw JSONError(.tooDeep(limit: Self.depthMax), at: scanner.offset)
        }
        scanner.skipSpace()
        switch scanner.next {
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
        try expect(UInt8(ascii: "{"))
        var fields: [JSONValue.Field] = []
        scanner.skipSpace()
        if scanner.skip(UInt8(ascii: "}")) { return .object(fields) }
        repeat {
            scanner.skipSpace()
            let key = try string()
            scanner.skipSpace()
            try expect(UInt8(ascii: ":"))
            fields.append(JSONValue.Field(key: key, value: try value(depth: depth + 1)))
            scanner.skipSpace()
        } while scanner.skip(UInt8(ascii: ","))
        try expect(UInt8(ascii: "}"))
        return .object(fields)
    }

    private mutating func array(depth: Int) throws(JSONError) -> JSONValue {
        try expect(UInt8(ascii: "["))
        var elements: [JSONValue] = []
        scanner.skipSpace()
        if scanner.skip(UInt8(ascii: "]")) { return .array(elements) }
        repeat {
            elements.append(try value(depth: depth + 1))
            scanner.skipSpace()
        } while scanner.skip(UInt8(ascii: ","))
        try expect(UInt8(ascii: "]"))
        return .array(elements)
    }

    private mutating func number() throws(JSONError) -> JSONValue {
        let start = scanner.offset
        _ = scanner.skip(UInt8(ascii: "-"))
        if !scanner.skip(UInt8(ascii: "0")) { try digits() }
        if scanner.skip(UInt8(ascii: ".")) { try digits() }
        if scanner.skip(UInt8(ascii: "e")) || scanner.skip(UInt8(ascii: "E")) {
            if !scanner.skip(UInt8(ascii: "+")) { _ = scanner.skip(UInt8(ascii: "-")) }
            try digits()
        }
        return .number(String(decoding: scanner.bytes[start..<scanner.offset], as: UTF8.self))
    }

    /// Skips one or more digits.
    private mutating func digits() throws(JSONError) {
        guard !scanner.skip(while: \.isASCIIDigit).isEmpty else { throw unexpected }
    }

    private mutating func string() throws(JSONError) -> String {
        try expect(UInt8(ascii: "\""))
        var text: [UInt8] = []
        do { try scanner.string(into: &text, isStrict: true) } catch {
            switch error {
            case .end, .controlCharacter: throw unexpected
            case .unknownEscape, .badHexDigit: throw JSONError(.badEscape, at: scanner.offset)
            }
        }
        return String(decoding: text, as: UTF8.self)
    }
}
