internal import ProtoWire

/// The entry that switches v3 on. A member proposes it before the cluster's first v3 write.
///
///     2 method "V3"    1 request id
///
/// It has the form of a v2 request with a method that no other program knows, so an older kvd stops
/// there. Entries of v3 before it are etcd's, and are skipped.
package enum V3Switch {
    private static let prefix: [UInt8] = [0x12, 2, UInt8(ascii: "V"), UInt8(ascii: "3"), 0x08]

    static func entryData(id: UInt64) -> [UInt8] {
        let size = WireSize.varint(id)
        return prefix
            + [UInt8](unsafeUninitializedCapacity: size) { memory, count in
                var writer = WireWriter(UnsafeMutableRawBufferPointer(memory))
                writer.varint(id)
                count = size
            }
    }

    /// Returns the request id, or nil if the data are another entry's.
    package static func id(in data: [UInt8]) -> UInt64? {
        guard data.first == 0x12, data.starts(with: prefix) else { return nil }
        return data.withUnsafeBytes { bytes in
            var reader = WireReader(UnsafeRawBufferPointer(rebasing: bytes[prefix.count...]))
            return try? reader.varint()
        }
    }
}
