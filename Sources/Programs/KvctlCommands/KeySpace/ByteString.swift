/// A key or a value. A `String` would take different spellings of one character as equal.
struct ByteString: Hashable, Comparable, Sendable {
    var bytes: [UInt8]

    init(_ bytes: some Sequence<UInt8>) { self.bytes = Array(bytes) }
    init(_ text: String) { bytes = Array(text.utf8) }

    static let slash = UInt8(ascii: "/")

    /// nil if the bytes are not UTF-8.
    var text: String? { String(validating: bytes, as: UTF8.self) }

    /// The part after the last slash.
    var name: ByteString { ByteString(bytes.split(separator: Self.slash).last ?? []) }

    /// The part before the last slash; nil if that is empty.
    var parent: ByteString? {
        guard let end = bytes.lastIndex(of: Self.slash), end > 0 else { return nil }
        return ByteString(bytes[..<end])
    }

    /// The prefix of the keys below this one.
    var asDirectory: ByteString {
        bytes.last == Self.slash ? self : ByteString(bytes + [Self.slash])
    }

    func starts(with prefix: ByteString) -> Bool { bytes.starts(with: prefix.bytes) }

    static func < (left: ByteString, right: ByteString) -> Bool {
        left.bytes.lexicographicallyPrecedes(right.bytes)
    }
}

extension ByteString: ExpressibleByStringLiteral, CustomStringConvertible {
    init(stringLiteral text: String) { self.init(text) }

    var description: String { String(decoding: bytes, as: UTF8.self) }
}
