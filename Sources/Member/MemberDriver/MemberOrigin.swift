package import Cluster
package import StateRecovery
package import Storage

/// Answers what the data dir of a new member does not say: from flags, discovery, or other members.
package protocol MemberOrigin {
    associatedtype Failure: Error

    /// Returns the identity for a new log.
    mutating func newMember() throws(Failure) -> NewMember

    /// Returns the members that form the new cluster of `identity`. Called while the log is empty:
    /// at the first start, or at a later one if that was interrupted.
    mutating func firstMembers(of identity: WALMetadata) throws(Failure) -> [Member]

    static func failure(_ error: RecoveryError) -> Failure
}

/// A member that has no log yet.
package struct NewMember: Sendable {
    package var identity: WALMetadata
    /// It joins a running cluster, so the leader sends its first entries.
    package var isJoining: Bool

    package init(_ identity: WALMetadata, isJoining: Bool) {
        (self.identity, self.isJoining) = (identity, isJoining)
    }
}
