/// A JSON document, for member records, version answers and request bodies of the members API.
///
/// Accepts exactly RFC 8259. Numbers keep their text, so a 64-bit id stays exact. Nesting is
/// bounded, and no input traps. Like Go's decoder, it replaces each byte that is not UTF-8 by
/// U+FFFD, takes the last of several equal keys and ignores their letter case.
package enum JSONValue: Equatable, Sendable {
    case null
    case bool(Bool)
    /// The number's text as written.
    case number(String)
    case string(String)
    case array([JSONValue])
    case object([Field])

    package struct Field: Equatable, Sendable {
        package let key: String
        package let value: JSONValue
    }

    /// Parses a whole document. Only white space may surround it.
    package init(parsing bytes: [UInt8]) throws(JSONError) {
        self = try JSONParser.parse(bytes, isWhole: true)
    }

    /// Parses the first document in `bytes` and ignores the rest.
    package init(parsingFirstOf bytes: [UInt8]) throws(JSONError) {
        self = try JSONParser.parse(bytes, isWhole: false)
    }

    /// Returns an object's value for `key`, or nil if it is absent or null, or if this is no
    /// object.
    package subscript(key: String) -> JSONValue? {
        guard case .object(let fields) = self else { return nil }
        let wanted = key.lowercased()
        // A long key can be slow to compare: see `cut(toBytes:)`.
        let field = fields.last {
            $0.key.utf8.count <= 4 * key.utf8.count
                && ($0.key == key || $0.key.lowercased() == wanted)
        }
        guard let field, field.value != .null else { return nil }
        return field.value
    }

    /// Returns a field's text, or an empty one if the field is absent or null, as in Go.
    package func string(_ key: String) throws(JSONError) -> String {
        switch self[key] {
        case nil: return ""
        case .string(let text): return text
        default: throw JSONError(.wrongType(expected: "a string", field: key), at: 0)
        }
    }

    /// Returns a field's list of texts, or an empty one if the field is absent or null.
    package func strings(_ key: String) throws(JSONError) -> [String] {
        guard let value = self[key] else { return [] }
        let wrong = JSONError(.wrongType(expected: "a list of strings", field: key), at: 0)
        guard case .array(let elements) = value else { throw wrong }
        var texts: [String] = []
        for element in elements {
            guard case .string(let text) = element else { throw wrong }
            texts.append(text)
        }
        return texts
    }

    /// Returns a field's unsigned number, exact to 2^64 - 1, or zero if the field is absent or
    /// null.
    package func unsigned(_ key: String) throws(JSONError) -> UInt64 {
        guard let value = self[key] else { return 0 }
        guard case .number(let text) = value, let number = UInt64(text) else {
            throw JSONError(.wrongType(expected: "a number from 0 to 2^64-1", field: key), at: 0)
        }
        return number
    }
}

package struct JSONError: Error, Equatable, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        case unexpectedEnd
        case unexpectedByte(UInt8)
        case badEscape
        case tooDeep(limit: Int)
        case trailingBytes
        case wrongType(expected: String, field: String)
    }

    package let code: Code
    /// The offset in the document, or 0 if the error concerns a whole field.
    package let offset: Int

    package init(_ code: Code, at offset: Int) {
        self.code = code
        self.offset = offset
    }

    package var description: String {
        switch code {
        case .unexpectedEnd: "the JSON ends in the middle of a value, at byte \(offset)"
        case .unexpectedByte(let byte):
            "byte \(offset) of the JSON, 0x\(String(byte, radix: 16)), is unexpected"
        case .badEscape: "byte \(offset) of the JSON is part of an invalid string escape"
        case .tooDeep(let limit): "the JSON is nested deeper than \(limit) levels"
        case .trailingBytes: "something follows the JSON document, at byte \(offset)"
        case .wrongType(let expected, let field): "the JSON field \"\(field)\" is not \(expected)"
        }
    }
}
