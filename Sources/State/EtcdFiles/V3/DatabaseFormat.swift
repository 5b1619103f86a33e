import V3Model

/// The buckets of etcd 3's database. Numbers are big-endian.
///
///     key         revision, with `t` for a deletion     KeyValue; of a deletion, the key alone
///     meta        consistent_index                      u64: the last entry that the file has
///                 term                                  u64: that entry's; from etcd 3.5 on
///                 scheduled…, finishedCompactRev        revision
///     lease       id i64                                1 id | 2 TTL | 3 remaining TTL
///     auth        authEnabled; authRevision             one byte; u64
///     authUsers   name                                  User
///     authRoles   name                                  Role
///     alarm       AlarmMember                           empty
///     members     id in hexadecimal                     JSON; `members_removed` has `removed`
///     cluster     clusterVersion; downgrade             text; JSON
///
/// A revision is main i64, `_`, sub i64. Source: `docs/reference/disk-format.md` §9.
enum DatabaseFormat {
    static let keys = "key"
    static let meta = "meta"
    static let leases = "lease"
    static let auth = "auth"
    static let users = "authUsers"
    static let roles = "authRoles"
    static let alarms = "alarm"
    static let members = "members"
    static let removedMembers = "members_removed"
    static let cluster = "cluster"

    static let consistentIndex = Array("consistent_index".utf8)
    static let clusterVersion = Array("clusterVersion".utf8)
    static let downgrade = Array("downgrade".utf8)
    static let term = Array("term".utf8)
    static let compactRevisions = ["scheduledCompactRev", "finishedCompactRev"].map {
        Array($0.utf8)
    }
    static let isAuthEnabled = Array("authEnabled".utf8)
    static let authRevision = Array("authRevision".utf8)

    /// A snapshot file ends with the SHA-256 of its pages, which have multiples of this size.
    static let sectorBytes = 512

    static func number(_ bytes: UnsafeRawBufferPointer) -> UInt64? {
        bytes.count == 8 ? UInt64(bigEndian: bytes.loadUnaligned(as: UInt64.self)) : nil
    }

    static func bytes(_ number: UInt64) -> [UInt8] {
        withUnsafeBytes(of: number.bigEndian) { Array($0) }
    }
}

/// The key of a record in the bucket `key`.
struct StoredRevision {
    var main: Int64
    var sub: Int64 = 0
    var isDeletion = false

    /// Returns nil unless the bytes are a revision.
    static func decode(_ bytes: UnsafeRawBufferPointer) -> StoredRevision? {
        let isDeletion = bytes.count == 18 && bytes[17] == UInt8(ascii: "t")
        guard bytes.count == 17 || isDeletion, bytes[8] == UInt8(ascii: "_") else { return nil }
        let main = Int64(bigEndian: bytes.loadUnaligned(as: Int64.self))
        let sub = Int64(bigEndian: bytes.loadUnaligned(fromByteOffset: 9, as: Int64.self))
        guard main >= 0, sub >= 0 else { return nil }
        return StoredRevision(main: main, sub: sub, isDeletion: isDeletion)
    }

    var encoded: [UInt8] { withEncoding { Array($0) } }

    func withEncoding<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        withUnsafeTemporaryAllocation(byteCount: 18, alignment: 8) { bytes in
            bytes.storeBytes(of: main.bigEndian, as: Int64.self)
            bytes.storeBytes(of: sub.bigEndian, toByteOffset: 9, as: Int64.self)
            (bytes[8], bytes[17]) = (UInt8(ascii: "_"), UInt8(ascii: "t"))
            return body(.init(rebasing: bytes.prefix(isDeletion ? 18 : 17)))
        }
    }
}

/// A value of the bucket `lease`.
struct StoredLease: WireMessage {
    var id: Int64 = 0
    var ttl: Int64 = 0
    var remainingTTL: Int64 = 0

    mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "ID", &id)
        fields.field(2, "TTL", &ttl)
        fields.field(3, "RemainingTTL", &remainingTTL)
    }
}
