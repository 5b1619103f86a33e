/// Builds a JSON document in an array, with the escapes of `JSONEscaping`.
package struct JSONText: Sendable {
    private struct Buffer: JSONBuffer {
        var bytes: [UInt8] = []

        mutating func append(_ byte: UInt8) { bytes.append(byte) }
        mutating func append(_ text: StaticString) { text.withUTF8Buffer { bytes += $0 } }
        mutating func append(_ more: UnsafeRawBufferPointer) { bytes += more }
    }

    private var buffer = Buffer()

    package init() {}

    package var bytes: [UInt8] { buffer.bytes }

    /// Returns `text` as a JSON string, in quotes.
    package static func quoted(_ text: String) -> String {
        var json = JSONText()
        json.string(text)
        return String(decoding: json.bytes, as: UTF8.self)
    }

    /// Appends punctuation, keys and numbers, which need no escaping.
    package mutating func raw(_ text: String) { buffer.bytes += text.utf8 }

    package mutating func raw(_ json: [UInt8]) { buffer.bytes += json }

    package mutating func string(_ text: String) {
        var text = text
        buffer.append(UInt8(ascii: "\""))
        text.withUTF8 { JSONEscaping.write(UnsafeRawBufferPointer($0), to: &buffer) }
        buffer.append(UInt8(ascii: "\""))
    }

    package mutating func strings(_ texts: [String]) {
        raw("[")
        for (index, text) in texts.enumerated() {
            if index > 0 { raw(",") }
            string(text)
        }
        raw("]")
    }
}
