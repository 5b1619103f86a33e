package import ProtoWire

/// A protobuf message. Zeros and empty values are not written, and unknown fields are skipped.
package protocol WireMessage: WireValue, Equatable, Sendable {
    init()

    /// `describe` provides this initializer, unless a message has a faster way.
    init(_ bytes: UnsafeRawBufferPointer, limits: inout DecodingLimits) throws(MessageError)

    /// Adds the fields in `bytes`, as if they had followed those that the message was read from.
    /// `describe` provides it, unless a message keeps its fields in another way.
    mutating func merge(
        _ bytes: UnsafeRawBufferPointer, limits: inout DecodingLimits) throws(MessageError)

    /// Passes each field to `fields`, in the order of their numbers.
    mutating func describe(to fields: inout FieldCoder)

    // `describe` provides these, too. As requirements they are compiled for each message, so that
    // other modules run no generic code.
    var encodedSize: Int { get }
    func encode(to writer: inout WireWriter)
}

extension WireMessage {
    package init(
        _ bytes: UnsafeRawBufferPointer, limits: inout DecodingLimits
    ) throws(MessageError) {
        self.init()
        try FieldCoder.read(bytes, into: &self, limits: &limits)
    }

    package mutating func merge(
        _ bytes: UnsafeRawBufferPointer, limits: inout DecodingLimits
    ) throws(MessageError) {
        try FieldCoder.read(bytes, into: &self, limits: &limits)
    }

    /// - Parameter partsMax: the most elements that all its lists may have together.
    package static func decode(
        _ bytes: UnsafeRawBufferPointer, partsMax: Int = .max
    ) throws(MessageError) -> Self {
        var limits = DecodingLimits(partsLeft: partsMax)
        return try Self(bytes, limits: &limits)
    }

    package static func decode(_ bytes: [UInt8]) throws(MessageError) -> Self {
        let result = bytes.withUnsafeBytes { bytes in
            Result { () throws(MessageError) in try decode(bytes) }
        }
        return try result.get()
    }

    package var encodedSize: Int { FieldCoder.measure(self) }

    /// The writer must have room for `encodedSize` bytes.
    package func encode(to writer: inout WireWriter) { FieldCoder.write(self, to: &writer) }

    package func encoded() -> [UInt8] { [UInt8](size: encodedSize) { encode(to: &$0) } }

    package static var schema: MessageSchema { FieldCoder.schema(of: Self()) }
}

/// A protobuf enumeration whose values count from 0.
package protocol WireEnum: WireNumber, RawRepresentable<Int32>, Equatable, Sendable {
    /// The names in etcd's schema, in the order of their values.
    static var names: [String] { get }
    /// Stands for each number that has no name.
    static var unknown: Self { get }
}

/// Bounds the stack and the memory that a small message can claim.
package struct DecodingLimits {
    /// Each nested transaction takes two levels, and etcd allows 128 of them by default.
    static let depthMax = 264

    var depthLeft = depthMax
    var partsLeft: Int
}

package enum MessageError: Error, Equatable, Sendable, CustomStringConvertible {
    case malformed(WireError)
    case tooDeep
    case tooManyParts

    package var description: String {
        switch self {
        case .malformed(let error): "\(error)"
        case .tooDeep: "messages are nested more than \(DecodingLimits.depthMax) deep"
        case .tooManyParts: "the message's lists have too many elements"
        }
    }
}
