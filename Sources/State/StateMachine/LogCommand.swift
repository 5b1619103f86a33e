internal import ProtoWire

/// The grammar of the data of a normal entry.
///
///     no bytes                          empty      a new leader's first entry
///     12 05 "ADOPT"                     adoption   see `EtcdAdoption`
///     12 02 "V3" 08 request id          v3Switch
///     08 … or 12 …                      v2         `RequestView`: field 1, or wrapped in field 2
///     anything else                     v3         `V3Entry`, or an `EtcdAnnouncement`
///
/// kvd's two entries have the form of a v2 request with a method that no other program knows, so a
/// kvd without v3 stops there.
package enum LogCommand: Equatable, Sendable {
    case empty
    case adoption
    /// Switches v3 on. A member proposes it before the cluster's first v3 write. Entries of v3
    /// before it are etcd's, and are skipped.
    case v3Switch(id: UInt64)
    case v2
    case v3

    private static let switchPrefix: [UInt8] = [0x12, 2] + "V3".utf8 + [0x08]

    /// Reads only the first bytes.
    package init(_ data: [UInt8]) {
        switch data.first {
        case nil: self = .empty
        case 0x08?: self = .v2
        case 0x12?: self = Self.ownEntry(data) ?? .v2
        default: self = .v3
        }
    }

    package var isV3Switch: Bool { if case .v3Switch = self { true } else { false } }

    static func switchData(id: UInt64) -> [UInt8] {
        switchPrefix + [UInt8](size: WireSize.varint(id)) { $0.varint(id) }
    }

    private static func ownEntry(_ data: [UInt8]) -> LogCommand? {
        if data == EtcdAdoption.entryData { return .adoption }
        guard data.starts(with: switchPrefix) else { return nil }
        return data.withUnsafeBytes { bytes in
            var reader = WireReader(UnsafeRawBufferPointer(rebasing: bytes[switchPrefix.count...]))
            return (try? reader.varint()).map { .v3Switch(id: $0) }
        }
    }
}
