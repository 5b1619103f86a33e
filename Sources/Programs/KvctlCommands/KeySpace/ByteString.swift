internal import KVClient

/// A key or a value. A `String` would take different spellings of one character as equal.
typealias ByteString = KVClient.V3.Bytes

extension ByteString {
    static let slash = UInt8(ascii: "/")

    /// The part after the last slash.
    var name: ByteString { ByteString(bytes.split(separator: Self.slash).last ?? []) }

    /// The part before the last slash; nil if that is empty.
    var parent: ByteString? {
        guard let end = bytes.lastIndex(of: Self.slash), end > 0 else { return nil }
        return ByteString(bytes[..<end])
    }

    /// The directories that it is in, the nearest first.
    var parents: [[UInt8]] { sequence(first: self, next: \.parent).dropFirst().map(\.bytes) }

    /// The prefix of the keys below this one.
    var asDirectory: ByteString {
        bytes.last == Self.slash ? self : ByteString(bytes + [Self.slash])
    }

    func starts(with prefix: ByteString) -> Bool { bytes.starts(with: prefix.bytes) }
}
