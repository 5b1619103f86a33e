public import TextFormats

extension ByteWriter: JSONBuffer {
    /// Appends `text` as a JSON string, in quotes.
    @inlinable package mutating func append(jsonString text: UnsafeRawBufferPointer) {
        append(UInt8(ascii: "\""))
        append(jsonEscaped: text)
        append(UInt8(ascii: "\""))
    }

    package mutating func append(jsonString text: String) {
        var text = text
        text.withUTF8 { append(jsonString: UnsafeRawBufferPointer($0)) }
    }

    /// Appends `text` escaped for JSON, without quotes. It may be appended in parts if they are
    /// split at ASCII characters.
    @usableFromInline package mutating func append(jsonEscaped text: UnsafeRawBufferPointer) {
        JSONEscaping.write(text, to: &self)
    }

    /// Appends `{"message":…}`, the form of most errors.
    package mutating func append(jsonMessage text: String) {
        append("{\"message\":")
        append(jsonString: text)
        append("}")
    }
}
