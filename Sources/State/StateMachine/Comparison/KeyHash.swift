package import V3Model
internal import V3Store

/// etcd's hash of the v3 keys up to a revision. Two of one revision can be compared if they have
/// the same `compactRevision`.
package struct KeyHash: Sendable {
    package let hash: UInt32
    package let compactRevision: Int64
    /// The revision that the member has reached.
    package let newestRevision: Int64
    package var auth: AuthDigest?
    package var members: MembersDigest?

    package init(_ hash: UInt32, compactRevision: Int64, newestRevision: Int64) {
        (self.hash, self.compactRevision) = (hash, compactRevision)
        self.newestRevision = newestRevision
    }

    /// Returns nil if the two cannot be compared.
    package func matches(_ other: KeyHash) -> Bool? {
        if otherSettings(than: other) != nil { return false }
        return compactRevision == other.compactRevision ? hash == other.hash : nil
    }

    /// Names what differs apart from the keys.
    package func otherSettings(than other: KeyHash) -> String? {
        if let auth, other.auth?.contradicts(auth) == true { return "other users or roles" }
        guard let members, other.members?.contradicts(members) == true else { return nil }
        return "another member list"
    }
}

/// A version of the v3 keys that any thread can hash.
package struct HashedKeys: Sendable {
    let keys: RevisionView
    /// The revision of the compaction that follows this version.
    package internal(set) var nextCompaction: Int64?

    package var revision: Int64 { keys.revision }

    /// Returns the hash that etcd takes while it compacts at `revision`, and tells for it later.
    package func hashOfCompaction(at revision: Int64) throws(V3Error) -> KeyHash {
        try HashedKeys(keys: keys, nextCompaction: revision).hash(at: revision)
    }

    /// Reads all records, so it blocks.
    ///
    /// - Parameter compaction: the result is that of a member which has compacted at least so far.
    package func hash(at revision: Int64, after compaction: Int64 = -1) throws(V3Error) -> KeyHash {
        var keys = keys
        if compaction > keys.compactRevision { keys = try keys.compacted(at: compaction) }
        return KeyHash(
            try keys.hashKV(at: revision, isOfCompaction: revision == nextCompaction),
            compactRevision: keys.compactRevision, newestRevision: keys.revision)
    }
}
