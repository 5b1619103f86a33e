/// The value of a field: a number, bytes, text, an enumeration or a message.
package protocol WireValue {
    static var kind: MessageSchema.Kind { get }
    /// Whether a list of these may be packed.
    static var isVarint: Bool { get }
    /// Returns nil after it has reported malformed bytes to `coder`.
    static func read(from coder: inout FieldCoder) -> Self?
    /// Reads a further occurrence of the field. A message takes up its fields, and any other value
    /// is replaced.
    mutating func merge(from coder: inout FieldCoder)
    /// The value without fields; nil unless this is a message.
    static var emptyMessage: Self? { get }

    /// Whether a plain field with this value is left out.
    var isOmitted: Bool { get }
    func add(to coder: inout FieldCoder, number: Int)
}

extension WireValue {
    package static var emptyMessage: Self? { nil }

    package mutating func merge(from coder: inout FieldCoder) {
        if let read = Self.read(from: &coder) { self = read }
    }
}

/// A value that is written as a varint.
package protocol WireNumber: WireValue {
    init(varint: UInt64)
    var varint: UInt64 { get }
}

extension WireNumber {
    package static var isVarint: Bool { true }
    package static func read(from coder: inout FieldCoder) -> Self? {
        coder.readVarint().map(Self.init(varint:))
    }

    package var isOmitted: Bool { varint == 0 }
    package func add(to coder: inout FieldCoder, number: Int) { coder.addVarint(number, varint) }
}

extension WireNumber where Self: FixedWidthInteger {
    package init(varint: UInt64) { self.init(truncatingIfNeeded: varint) }
    package var varint: UInt64 { UInt64(truncatingIfNeeded: self) }
}

extension Int64: WireNumber { package static var kind: MessageSchema.Kind { .int64 } }
extension UInt64: WireNumber { package static var kind: MessageSchema.Kind { .uint64 } }
extension UInt32: WireNumber { package static var kind: MessageSchema.Kind { .uint32 } }

extension Bool: WireNumber {
    package static var kind: MessageSchema.Kind { .bool }
    package init(varint: UInt64) { self = varint != 0 }
    package var varint: UInt64 { self ? 1 : 0 }
}

extension WireEnum {
    package static var kind: MessageSchema.Kind { .enumeration(names) }
    package init(varint: UInt64) {
        self = Self(rawValue: Int32(truncatingIfNeeded: varint)) ?? .unknown
    }
    package var varint: UInt64 { UInt64(truncatingIfNeeded: rawValue) }
}

extension [UInt8]: WireValue {
    package static var kind: MessageSchema.Kind { .bytes }
    package static var isVarint: Bool { false }
    package static func read(from coder: inout FieldCoder) -> [UInt8]? {
        coder.readBytes().map { [UInt8]($0) }
    }

    package var isOmitted: Bool { isEmpty }
    package func add(to coder: inout FieldCoder, number: Int) {
        withUnsafeBytes { coder.addBytes(number, $0) }
    }
}

extension String: WireValue {
    package static var kind: MessageSchema.Kind { .string }
    package static var isVarint: Bool { false }
    package static func read(from coder: inout FieldCoder) -> String? {
        coder.readBytes().map { String(exactBytes: $0) }
    }

    package var isOmitted: Bool { isEmpty }
    package func add(to coder: inout FieldCoder, number: Int) {
        guard !utf8.contains(Self.standInLead) else {
            return exactBytes.add(to: &coder, number: number)
        }
        var text = self
        text.withUTF8 { coder.addBytes(number, UnsafeRawBufferPointer($0)) }
    }
}

extension WireMessage {
    package static var kind: MessageSchema.Kind { .message(Self.self) }
    package static var isVarint: Bool { false }
    package static func read(from coder: inout FieldCoder) -> Self? { coder.readMessage() }
    package static var emptyMessage: Self? { Self() }
    package mutating func merge(from coder: inout FieldCoder) { coder.mergeMessage(into: &self) }

    package var isOmitted: Bool { false }
    package func add(to coder: inout FieldCoder, number: Int) { coder.addMessage(number, self) }
}
