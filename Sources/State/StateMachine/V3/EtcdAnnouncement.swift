package import Cluster
internal import ProtoWire
package import RaftModel
internal import V3Model

/// An entry in which etcd 3.6 publishes what its predecessors put into the v2 store.
///
///     1300  1 the cluster's version
///     1301  1 member id | 2 attributes: 1 name, 2 client URLs
///     1302  1 whether a downgrade runs | 2 its target
///
/// etcd 3.5 applies them, too, so a kvd writes no other form into a shared log.
package enum EtcdAnnouncement {
    case version(SemanticVersion)
    case attributes(MemberID, MemberAttributes)
    /// nil ends a downgrade.
    case downgrade(SemanticVersion?)

    /// Returns nil for any other entry.
    package init?(_ data: [UInt8]) {
        guard let found = try? data.withUnsafeBytes(Self.decode) else { return nil }
        self = found
    }

    /// The command of kvd with the same effect.
    var command: ClusterCommand? {
        switch self {
        case .version(let version): .setVersion(version)
        case .attributes(let member, let attributes): .publish(member, attributes)
        case .downgrade: nil
        }
    }

    func entryData(id: UInt64) -> [UInt8] {
        let header = Self.field(V3Entry.headerField, Self.field(1, number: id))
        switch self {
        case .version(let version): return header + Self.field(1300, Self.field(1, "\(version)"))
        case .attributes(let member, let attributes):
            let inner =
                Self.field(1, attributes.name) + attributes.clientURLs.flatMap { Self.field(2, $0) }
            let message = Self.field(1, number: member.rawValue) + Self.field(2, inner)
            return header + Self.field(1301, message)
        case .downgrade(let target):
            let message = target.map { Self.field(1, number: 1) + Self.field(2, "\($0)") }
            return header + Self.field(1302, message ?? [])
        }
    }

    private static func field(_ field: Int, number: UInt64) -> [UInt8] {
        [UInt8](size: WireSize.varintField(field, number)) { $0.varintField(field, number) }
    }

    private static func field(_ field: Int, _ bytes: [UInt8]) -> [UInt8] {
        [UInt8](size: WireSize.bytesField(field, count: bytes.count)) {
            $0.bytesField(field, bytes)
        }
    }

    private static func field(_ number: Int, _ text: String) -> [UInt8] {
        field(number, Array(text.utf8))
    }

    private static func decode(_ bytes: UnsafeRawBufferPointer) throws -> EtcdAnnouncement? {
        if let message = try fields(1300, of: bytes).last {
            return try texts(1, of: message).last.flatMap { SemanticVersion($0) }.map(version)
        }
        if let message = try fields(1302, of: bytes).last {
            var fields = OrderedFields(message)
            guard fields.varint(1) == 1 else { return .downgrade(nil) }
            return .downgrade(try texts(2, of: message).last.flatMap { SemanticVersion($0) })
        }
        guard let message = try fields(1301, of: bytes).last,
            let inner = try fields(2, of: message).last
        else { return nil }
        var reader = WireReader(message)
        guard let field = try reader.nextField(), field.number == 1 else { return nil }
        return .attributes(
            MemberID(try reader.varint(of: field)),
            MemberAttributes(
                name: try texts(1, of: inner).last ?? "", clientURLs: try texts(2, of: inner)))
    }

    private static func texts(_ number: Int, of message: UnsafeRawBufferPointer) throws -> [String]
    {
        try fields(number, of: message).map { String(decoding: $0, as: UTF8.self) }
    }

    private static func fields(
        _ number: Int, of message: UnsafeRawBufferPointer
    ) throws -> [UnsafeRawBufferPointer] {
        var (reader, found) = (WireReader(message), [UnsafeRawBufferPointer]())
        while let field = try reader.nextField() {
            if field.number == number {
                found.append(try reader.bytes(of: field))
            } else {
                try reader.skip(field)
            }
        }
        return found
    }
}
