package import Cluster
internal import ProtoWire
package import RaftModel

/// An entry in which etcd 3.6 publishes what its predecessors put into the v2 store.
///
///     1300  1 the cluster's version
///     1301  1 member id | 2 attributes: 1 name, 2 client URLs
package enum EtcdAnnouncement {
    case version(SemanticVersion)
    case attributes(MemberID, MemberAttributes)

    /// Returns nil for any other entry.
    package init?(_ data: [UInt8]) {
        guard let found = try? data.withUnsafeBytes(Self.decode) else { return nil }
        self = found
    }

    /// The command of kvd with the same effect.
    var command: ClusterCommand {
        switch self {
        case .version(let version): .setVersion(version)
        case .attributes(let member, let attributes): .publish(member, attributes)
        }
    }

    private static func decode(_ bytes: UnsafeRawBufferPointer) throws -> EtcdAnnouncement? {
        if let message = try fields(1300, of: bytes).last {
            return try texts(1, of: message).last.flatMap { SemanticVersion($0) }.map(version)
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
