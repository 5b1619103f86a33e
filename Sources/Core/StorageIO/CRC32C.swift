import CKvd

/// A rolling CRC-32C, as etcd's log and snapshots use it.
///
/// It starts at 0. Its value does not depend on how the bytes are split into updates.
public struct CRC32C: Hashable, Sendable {
    public var value: UInt32

    public init(_ value: UInt32 = 0) { self.value = value }

    public mutating func update(_ bytes: UnsafeRawBufferPointer) {
        value = kvd_crc32c(value, bytes.baseAddress, bytes.count)
    }

    public mutating func update(_ bytes: [UInt8]) {
        bytes.withUnsafeBytes { update($0) }
    }

    /// Adds `count` bytes without reading them. `before` and `after` are the values of another crc
    /// before and after the same bytes.
    package mutating func update(count: Int, likeFrom before: CRC32C, to after: CRC32C) {
        value = after.value ^ kvd_crc32c_shift(value ^ before.value, count)
    }

    public static func of(_ bytes: UnsafeRawBufferPointer) -> UInt32 {
        kvd_crc32c(0, bytes.baseAddress, bytes.count)
    }

    public static func of(_ bytes: [UInt8]) -> UInt32 {
        bytes.withUnsafeBytes { of($0) }
    }
}
