/// The name of a file in `member/snap` with the first part of a snapshot from a leader:
/// `<term>-<index>.ksnap.<identity>.part`.
///
/// The name includes the identity of the sender's file (`SnapshotReader.identity`), so the transfer
/// can continue after a restart of the receiver.
public struct PartialSnapshot: Hashable, Sendable {
    public var name: SnapshotName
    public var identity: String

    static let suffix = ".part"
    /// Four hex numbers with separators.
    private static let identityBytesMax = 80

    /// Returns nil if the name cannot hold this identity.
    public init?(_ name: SnapshotName, identity: String) {
        let isPlain = identity.utf8.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "a")...UInt8(ascii: "f"),
                UInt8(ascii: "-"):
                true
            default: false
            }
        }
        guard isPlain, (1...Self.identityBytesMax).contains(identity.utf8.count),
            name.format == .kvd
        else { return nil }
        (self.name, self.identity) = (name, identity)
    }

    init?(fileName: String) {
        let parts = fileName.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 4, parts[3] == Self.suffix.dropFirst(),
            let name = SnapshotName("\(parts[0]).\(parts[1])")
        else { return nil }
        self.init(name, identity: String(parts[2]))
    }

    var fileName: String { "\(name).\(identity)\(Self.suffix)" }
}
