import ProtoWire
import TextFormats

/// Translates one protobuf message into JSON while its bytes arrive, in pieces that may end
/// anywhere. It holds at most one number or string, and never a whole byte string.
///
/// The elements of a list must follow each other and not be packed, as `WireMessage` writes them.
package struct WireToJSON {
    package enum Style: Sendable {
        /// Protobuf's own mapping, which etcd's gateway serves.
        case gateway
        /// Go's `encoding/json` on etcd's structs, as etcdctl prints them. Numbers and enumerations
        /// are bare numbers, and the answer to an operation is within `Response`.
        case goStructs
        /// As `gateway`, but a text keeps bytes that are not UTF-8, which kvd's gateway passes on.
        case request
    }

    private struct OpenMessage {
        let fields: [JSONSchema.Field]
        /// The offset of its end in the outermost message.
        let end: Int
        var lastNumber: Int?
        /// Ends the last field's list or wrapper.
        var closer: UInt8?
    }

    private let schema: JSONSchema
    private let style: Style
    private var open: [OpenMessage]
    private var hasBegun = false
    /// The number of translated bytes.
    private var offset = 0
    /// The beginning of a field whose end has not arrived.
    private var pending: [UInt8] = []
    /// The bytes that are left of the byte string that is being written; nil outside of one.
    private var stringBytesLeft: Int?

    /// - Parameter size: the number of bytes of the message.
    package init(_ schema: JSONSchema, size: Int, style: Style = .gateway) {
        (self.schema, self.style) = (schema, style)
        open = [OpenMessage(fields: schema.messages[0], end: size)]
    }

    /// Whether all bytes have arrived and were a message. Malformed bytes stop the translation.
    package var isComplete: Bool { open.isEmpty && pending.isEmpty }

    /// Appends the JSON of the message's next bytes to `json`.
    package mutating func add(_ bytes: UnsafeRawBufferPointer, to json: inout [UInt8]) {
        if !exchange(&hasBegun, with: true) { json.append("{") }
        guard !pending.isEmpty else {
            let count = translate(bytes, to: &json)
            return pending += bytes[count...]
        }
        var joined = exchange(&pending, with: [])
        joined += bytes
        let count = joined.withUnsafeBytes { translate($0, to: &json) }
        joined.removeFirst(count)
        pending = joined
    }

    /// Returns the number of bytes that it has used.
    private mutating func translate(_ bytes: UnsafeRawBufferPointer, to json: inout [UInt8]) -> Int
    {
        let start = offset
        while let end = open.last?.end {
            if stringBytesLeft != nil {
                let rest = UnsafeRawBufferPointer(rebasing: bytes[(offset - start)...])
                guard continueByteString(with: rest, to: &json) else { break }
            }
            if offset == end {
                if let closer = open.removeLast().closer { json.append(closer) }
                json.append("}")
                continue
            }
            let rest = bytes[(offset - start)..<min(bytes.count, end - start)]
            var reader = WireReader(UnsafeRawBufferPointer(rebasing: rest))
            guard (try? translateField(&reader, within: end, to: &json)) == true else { break }
            offset += reader.offset
        }
        return offset - start
    }

    /// Returns whether the string has ended. Before that, base64 takes three bytes at a time.
    private mutating func continueByteString(
        with bytes: UnsafeRawBufferPointer, to json: inout [UInt8]
    ) -> Bool {
        let left = stringBytesLeft ?? 0
        let count = left <= bytes.count ? left : bytes.count / 3 * 3
        Base64.encode(UnsafeRawBufferPointer(rebasing: bytes[..<count]), to: &json)
        offset += count
        stringBytesLeft = count < left ? left - count : nil
        if count == left { json.append("\"") }
        return count == left
    }

    /// Writes nothing unless it returns true. It reads only the length of an inner message or a
    /// byte string.
    private mutating func translateField(
        _ reader: inout WireReader, within end: Int, to json: inout [UInt8]
    ) throws(WireError) -> Bool {
        guard let tag = try reader.nextField() else { return false }
        guard let field = open[open.count - 1].fields.first(where: { $0.number == tag.number })
        else {
            try reader.skip(tag)
            return true
        }
        switch field.kind {
        case .message(let index):
            let length = try reader.varint()
            let start = offset + reader.offset
            guard tag.wireType == 2, length <= end - start else { return false }
            begin(field, in: &json)
            json.append("{")
            open.append(OpenMessage(fields: schema.messages[index], end: start + Int(length)))
        case .bytes:
            let length = try reader.varint()
            guard tag.wireType == 2, length <= end - offset - reader.offset else { return false }
            begin(field, in: &json)
            json.append("\"")
            stringBytesLeft = Int(length)
        case .string:
            let text = try reader.bytes(of: tag)
            begin(field, in: &json)
            if style == .request {
                json.append(exactJSONString: text)
            } else {
                json.append(jsonString: text)
            }
        default:
            let value = try reader.varint(of: tag)
            begin(field, in: &json)
            append(value, as: field.kind, to: &json)
        }
        return true
    }

    /// Writes what precedes a value: a comma, the field's name, or the bracket of a list.
    private mutating func begin(_ field: JSONSchema.Field, in json: inout [UInt8]) {
        let top = open.count - 1
        if let last = exchange(&open[top].lastNumber, with: field.number) {
            if last == field.number, field.occurrence == .repeated { return json.append(",") }
            if let closer = open[top].closer.take() { json.append(closer) }
            json.append(",")
        }
        if field.occurrence == .choice, style == .goStructs {
            json += "\"Response\":{".utf8
            open[top].closer = UInt8(ascii: "}")
        }
        json.append("\"")
        json += field.name
        json += "\":".utf8
        guard field.occurrence == .repeated else { return }
        json.append("[")
        open[top].closer = UInt8(ascii: "]")
    }

    private func append(_ value: UInt64, as kind: JSONSchema.Kind, to json: inout [UInt8]) {
        func quoted(_ text: some Sequence<UInt8>) {
            if style != .goStructs { json.append("\"") }
            json += text
            if style != .goStructs { json.append("\"") }
        }
        switch kind {
        case .bool: json += (value == 0 ? "false" : "true").utf8
        case .int64: quoted(String(Int64(bitPattern: value)).utf8)
        case .uint64: quoted(String(value).utf8)
        case .enumeration(let names) where value < names.count && style != .goStructs:
            quoted(names[Int(value)])
        case .enumeration: json += String(Int32(truncatingIfNeeded: value)).utf8
        default: json += String(UInt32(truncatingIfNeeded: value)).utf8
        }
    }
}

extension [UInt8] {
    fileprivate mutating func append(_ symbol: Unicode.Scalar) { append(UInt8(ascii: symbol)) }

    /// Appends `text` in quotes. All bytes beyond ASCII stand as they are.
    fileprivate mutating func append(exactJSONString text: UnsafeRawBufferPointer) {
        var buffer = EscapedText()
        for (offset, byte) in text.enumerated() {
            guard byte < 0x80 else {
                buffer.append(byte)
                continue
            }
            JSONEscaping.write(UnsafeRawBufferPointer(rebasing: text[offset...offset]), to: &buffer)
        }
        self += [UInt8(ascii: "\"")] + buffer.bytes + [UInt8(ascii: "\"")]
    }

    /// Appends `text` in quotes, with escapes.
    package mutating func append(jsonString text: UnsafeRawBufferPointer) {
        var buffer = EscapedText()
        JSONEscaping.write(text, to: &buffer)
        append("\"")
        self += buffer.bytes
        append("\"")
    }
}

private struct EscapedText: JSONBuffer {
    var bytes: [UInt8] = []

    mutating func append(_ byte: UInt8) { bytes.append(byte) }
    mutating func append(_ text: StaticString) { text.withUTF8Buffer { bytes += $0 } }
    mutating func append(_ more: UnsafeRawBufferPointer) { bytes += more }
}
