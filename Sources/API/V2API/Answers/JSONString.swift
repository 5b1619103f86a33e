internal import TextFormats

extension ByteWriter: JSONBuffer {
    /// Appends `text` as a JSON string, in quotes.
    mutating func append(jsonString text: UnsafeRawBufferPointer) {
        append(UInt8(ascii: "\""))
        append(jsonEscaped: text)
        append(UInt8(ascii: "\""))
    }

    mutating func append(jsonString text: String) {
        var text = text
        text.withUTF8 { append(jsonString: UnsafeRawBufferPointer($0)) }
    }

    /// Appends `text` escaped for JSON, without quotes. It may be appended in parts if they are
    /// split at ASCII characters.
    mutating func append(jsonEscaped text: UnsafeRawBufferPointer) {
        JSONEscaping.write(text, to: &self)
    }
}
