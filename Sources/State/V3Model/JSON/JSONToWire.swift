import TextFormats

/// Why JSON is not a message.
package struct JSONMessageError: Error, Equatable, Sendable, CustomStringConvertible {
    package let description: String
}

/// Translates JSON objects, one after the other, into protobuf.
///
/// The length of an inner message is a varint that is padded to five bytes, so that it can be set
/// afterwards without moving the message. The bytes must stay valid while this is used.
package struct JSONToWire {
    /// Bounds the stack. It is above the depth that a decoded message may have.
    private static let depthMax = 280
    private static let lengthSize = 5

    private let bytes: UnsafeRawBufferPointer
    private let schema: JSONSchema
    private var json: JSONPull
    private var wire: [UInt8] = []
    /// The string or the number that was read last.
    private var text: [UInt8] = []
    /// The field that is being read, for errors.
    private var fieldName: [UInt8] = []

    package init(_ bytes: UnsafeRawBufferPointer, _ schema: JSONSchema) {
        (self.bytes, self.schema, json) = (bytes, schema, JSONPull(bytes))
    }

    /// Returns the next object as protobuf; nil if only white space is left.
    package mutating func next() throws(JSONMessageError) -> [UInt8]? {
        guard json.peek() != 0 || json.offset < bytes.count else { return nil }
        (wire, fieldName) = ([], [])
        try object(schema.messages[0], depth: 0)
        return wire
    }

    // MARK: - Structure

    private mutating func object(_ fields: [JSONSchema.Field], depth: Int) throws(JSONMessageError)
    {
        guard depth < Self.depthMax else { throw failure("less nesting") }
        guard json.take("{") else { throw failure("an object") }
        if json.take("}") { return }
        var lists: [Int] = []
        repeat {
            fieldName = []
            try string()
            guard json.take(":") else { throw failure("a colon") }
            guard let field = fields.first(where: { $0.name == text || $0.camelCaseName == text })
            else {
                try skip(depth: depth + 1)
                continue
            }
            fieldName = field.name
            if json.takeNull() { continue }
            // Of two plain values the last one counts. Protobuf would join two lists.
            if field.occurrence == .repeated {
                guard !lists.contains(field.number) else { throw failure("only one list") }
                lists.append(field.number)
                try list { (reader) throws(JSONMessageError) in
                    try reader.value(field, depth: depth)
                }
            } else {
                try value(field, depth: depth)
            }
        } while json.take(",")
        fieldName = []
        guard json.take("}") else { throw failure("a comma or the end of the object") }
    }

    private mutating func list(
        _ element: (inout Self) throws(JSONMessageError) -> Void
    ) throws(JSONMessageError) {
        guard json.take("[") else { throw failure("a list") }
        if json.take("]") { return }
        repeat { try element(&self) } while json.take(",")
        guard json.take("]") else { throw failure("a comma or the end of the list") }
    }

    /// Skips the value of an unknown field, which has to be JSON nevertheless.
    private mutating func skip(depth: Int) throws(JSONMessageError) {
        guard depth < Self.depthMax else { throw failure("less nesting") }
        switch Unicode.Scalar(json.peek()) {
        case "{": try object([], depth: depth)
        case "[":
            try list { (reader) throws(JSONMessageError) in try reader.skip(depth: depth + 1) }
        case "\"": try string()
        case "-", "0"..."9": json.skip()
        default: if !json.takeNull() { _ = try bool(expected: "a value") }
        }
    }

    // MARK: - Values

    private mutating func value(_ field: JSONSchema.Field, depth: Int) throws(JSONMessageError) {
        append(varint: UInt64(field.number << 3 | (field.kind.isVarint ? 0 : 2)))
        switch field.kind {
        case .int64: append(varint: try number(Int64.self))
        case .uint64: append(varint: try number(UInt64.self))
        case .uint32: append(varint: try number(UInt32.self))
        case .bool: append(varint: try bool(expected: "true or false") ? 1 : 0)
        case .enumeration(let names): append(varint: try enumeration(names))
        case .string:
            try string()
            appendText()
        case .bytes:
            try string()
            guard Base64.decode(&text) else { throw failure("base64") }
            appendText()
        case .message(let index): try message(schema.messages[index], depth: depth + 1)
        }
    }

    private mutating func message(_ fields: [JSONSchema.Field], depth: Int) throws(JSONMessageError)
    {
        let start = wire.count
        wire += repeatElement(0, count: Self.lengthSize)
        try object(fields, depth: depth)
        let length = wire.count - start - Self.lengthSize
        for index in 0..<Self.lengthSize {
            let continues: UInt8 = index + 1 < Self.lengthSize ? 0x80 : 0
            wire[start + index] = UInt8(length >> (7 * index) & 0x7f) | continues
        }
    }

    private mutating func string() throws(JSONMessageError) {
        json.string(into: &text)
        if let fault = json.fault { throw failure("\(fault.expected)") }
    }

    private mutating func bool(expected: String) throws(JSONMessageError) -> Bool {
        let value = json.bool()
        guard json.isFine else { throw failure(expected) }
        return value
    }

    private mutating func number<Number: FixedWidthInteger>(_ type: Number.Type)
        throws(JSONMessageError) -> UInt64
    {
        if json.peek() == UInt8(ascii: "\"") {
            try string()
        } else {
            let start = json.offset
            json.skip()
            text = json.isFine ? Array(bytes[start..<json.offset]) : []
        }
        guard let varint = WholeNumber(text)?.varint(as: type) else {
            throw failure("a whole number from \(Number.min) to \(Number.max)")
        }
        return varint
    }

    private mutating func enumeration(_ names: [[UInt8]]) throws(JSONMessageError) -> UInt64 {
        guard json.peek() == UInt8(ascii: "\"") else { return try number(Int32.self) }
        try string()
        if let value = names.firstIndex(of: text) { return UInt64(value) }
        let words = names.map { String(decoding: $0, as: UTF8.self) }
        throw failure("one of \(words.joined(separator: ", "))")
    }

    private mutating func append(varint: UInt64) {
        var rest = varint
        while rest >= 0x80 {
            wire.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        wire.append(UInt8(rest))
    }

    private mutating func appendText() {
        append(varint: UInt64(text.count))
        wire += text
    }

    private func failure(_ expected: String) -> JSONMessageError {
        let field = fieldName.isEmpty ? "" : " for \(String(decoding: fieldName, as: UTF8.self))"
        return JSONMessageError(
            description: "expected \(expected)\(field) near byte \(min(json.offset, bytes.count))")
    }
}
