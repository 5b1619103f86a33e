package import Cluster
import RaftModel
package import StateMachine
import V3Model
package import V3Store

/// Encodes a v3 state as a snapshot of etcd 3, piece by piece: a bbolt file, then its SHA-256.
///
/// The file has neither members nor versions, so that every etcd from 3.4 on restores it. It
/// copies no key before its page is due. To be used by one thread at a time.
package struct DatabaseStream {
    private var writer: BoltWriter
    /// nil after the last piece.
    private var hash: SHA256? = SHA256()

    /// Walks all records once, so it blocks.
    ///
    /// - Parameter index: the last log entry that the state has.
    package init(keys: RevisionView, users: UserTable, index: UInt64) {
        let empty = [DatabaseFormat.members, DatabaseFormat.removedMembers, DatabaseFormat.cluster]
        writer = BoltWriter(
            Self.buckets(of: keys, index: index) + Self.buckets(of: users)
                + empty.map { BoltBucket($0, []) })
    }

    /// Makes the database that a leader sends to an etcd. It has the members, and no checksum.
    package init(forPeer image: StateImage, _ membership: Membership, version: SemanticVersion?) {
        func key(_ id: MemberID) -> [UInt8] { Array("\(id)".utf8) }
        let (v3, target) = (image.v3, image.v3.sharedLog.downgradeTarget)
        let cluster = [
            version.map { (DatabaseFormat.clusterVersion, Array("\($0)".utf8)) },
            target.map { (DatabaseFormat.downgrade, MemberJSON.downgrade(to: $0)) },
        ]
        let members = membership.listed.map { (key($0.id), MemberJSON.record($0)) }
        let removed = membership.removed.map { (key($0), Array("removed".utf8)) }
        let ofCluster = [
            BoltBucket(DatabaseFormat.members, members),
            BoltBucket(DatabaseFormat.removedMembers, removed),
            BoltBucket(DatabaseFormat.cluster, cluster.compactMap(\.self)),
        ]
        let index = max(image.index, v3.skipsThrough)
        writer = BoltWriter(
            Self.buckets(of: v3.keys, index: index, term: image.term) + Self.buckets(of: v3.users)
                + ofCluster)
        hash = nil
    }

    /// The size of the file without its checksum.
    package var databaseBytes: Int { writer.sizeBytes }

    /// Returns the next piece, or nil at the end. The checksum is a piece of its own.
    package mutating func next(bytesMin: Int) -> [UInt8]? {
        guard let piece = writer.next(bytesMin: bytesMin) else { return hash.take()?.digest }
        hash?.add(piece)
        return piece
    }

    private static func buckets(of keys: RevisionView, index: UInt64, term: UInt64? = nil)
        -> [BoltBucket]
    {
        // The compact revision also keeps the store's revision when its last record is gone.
        let compaction = DatabaseFormat.compactRevisions.map {
            ($0, StoredRevision(main: keys.compactRevision).encoded)
        }
        var applied = [(DatabaseFormat.consistentIndex, DatabaseFormat.bytes(index))]
        if let term { applied.append((DatabaseFormat.term, DatabaseFormat.bytes(term))) }
        let leases = keys.leases.map { lease in
            (
                DatabaseFormat.bytes(UInt64(bitPattern: lease.id)),
                StoredLease(id: lease.id, ttl: lease.ttl, remainingTTL: lease.remainingTTL)
                    .encoded()
            )
        }
        return [
            BoltBucket(DatabaseFormat.keys) { records(of: keys) },
            BoltBucket(
                DatabaseFormat.meta, keys.compactRevision < 0 ? applied : compaction + applied),
            BoltBucket(DatabaseFormat.leases, leases),
            BoltBucket(DatabaseFormat.alarms, keys.alarms.map { ($0.encoded(), []) }),
        ]
    }

    private static func records(of keys: RevisionView) -> BoltBucket.Cursor {
        var cursor = keys.records()
        return { visit in
            guard let record = cursor.next() else { return false }
            let revision = StoredRevision(
                main: record.main, sub: record.sub, isDeletion: record.isDeletion)
            revision.withEncoding { visit($0, record.kv.bytes) }
            return true
        }
    }

    private static func buckets(of users: UserTable) -> [BoltBucket] {
        let settings = [
            (DatabaseFormat.isAuthEnabled, [UInt8(users.isEnabled ? 1 : 0)]),
            (DatabaseFormat.authRevision, DatabaseFormat.bytes(users.revision)),
        ]
        return [
            BoltBucket(DatabaseFormat.auth, settings),
            BoltBucket(DatabaseFormat.users, users.users.map { ($0.name, $0.encoded()) }),
            BoltBucket(DatabaseFormat.roles, users.roles.map { ($0.name, $0.encoded()) }),
        ]
    }
}
