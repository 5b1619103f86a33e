public import RaftModel
public import StorageIO

/// The peers that run kvd, as far as this member knows, in `member/kvds`.
///
/// With this hint a restarted member can use kvd's extensions at once, even if some peers are down.
/// The hint may be out of date, so the member still asks each peer before it relies on it.
///
/// Each write replaces the file by a rename. Integers are little-endian:
///
///     0       8          16        24      32              32+8n
///     +-------+----------+---------+-------+---------------+-----+
///     | magic | memberID | cluster | n     | n ids, rising | crc |
///     | u64   | u64      | u64     | u64   | u64 each      | u32 |
///     +-------+----------+---------+-------+---------------+-----+
///
/// - `memberID`, `cluster`: the member that wrote the file.
/// - `crc`: CRC-32C of everything before it.
public struct KnownKvdPeers: Equatable, Sendable {
    public var owner: WALMetadata
    public var members: Set<MemberID>

    public init(owner: WALMetadata, members: Set<MemberID>) {
        (self.owner, self.members) = (owner, members)
    }

    /// "kvd kvds" as bytes.
    private static let magic: UInt64 = 0x7364_766b_2064_766b
    private static let headBytes = 32
    /// A larger count means that the file is damaged.
    static let membersMax = 1024

    /// Returns nil if the bytes are damaged.
    public init?(_ bytes: [UInt8]) {
        let idsEnd = bytes.count - 4
        guard (Self.headBytes...Self.headBytes + 8 * Self.membersMax).contains(idsEnd),
            idsEnd % 8 == 0
        else { return nil }
        self = bytes.withUnsafeBytes { bytes in
            let ids = stride(from: Self.headBytes, to: idsEnd, by: 8).map { bytes.u64($0) }
            return KnownKvdPeers(
                owner: WALMetadata(
                    memberID: MemberID(bytes.u64(8)), clusterID: ClusterID(bytes.u64(16))),
                members: Set(ids.map { MemberID($0) }))
        }
        // This compares the magic number, the count and the crc, too.
        guard encoded == bytes else { return nil }
    }

    public var encoded: [UInt8] {
        var bytes = ByteList()
        for word in [
            Self.magic, owner.memberID.rawValue, owner.clusterID.rawValue, UInt64(members.count),
        ] { bytes.add(word) }
        for id in members.sorted() { bytes.add(id.rawValue) }
        bytes.add(CRC32C.of(bytes.all))
        return bytes.all
    }
}

/// The result of reading the file.
public enum KnownKvdPeersLookup: Equatable, Sendable {
    case none
    case damaged
    case note(KnownKvdPeers)
}

extension DataDirectory {
    public var knownKvdPeersPath: String { "\(memberPath)/kvds" }

    public func knownKvdPeers() throws(StorageError) -> KnownKvdPeersLookup {
        try KnownKvdPeers.look(at: knownKvdPeersPath, storage: storage)
    }

    /// Replaces the file, durably. A crash leaves either the old or the new file.
    public func save(_ peers: KnownKvdPeers) throws(StorageError) {
        let temporary = "\(knownKvdPeersPath).tmp"
        let file = try storage.open(temporary, for: .replacing)
        try file.write(peers.encoded, at: 0)
        try file.sync()
        try storage.rename(temporary, to: knownKvdPeersPath)
        try storage.syncDirectory(memberPath)
    }
}

extension KnownKvdPeers {
    /// Reads the file of any member.
    package static func look(
        at path: String, storage: some FileStorage
    ) throws(StorageError) -> KnownKvdPeersLookup {
        guard try storage.kind(of: path) != nil else { return .none }
        let bytes = try storage.open(path, for: .reading).readAll()
        return KnownKvdPeers(bytes).map { .note($0) } ?? .damaged
    }
}
