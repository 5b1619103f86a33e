package import Cluster
package import RaftModel

/// A member's response to `GET /members`.
package struct MemberListing: Sendable {
    package let cluster: ClusterID
    package let members: [Member]
    /// nil for an etcd, and for a kvd before 0.4.0.
    package let mode: EtcdMode.Report?

    package var guessesMode: Bool { mode != nil && mode?.record == nil }
}

extension PeerHeader {
    /// Carries `MemberListing.mode`. etcd neither sends nor reads it.
    static let mode = "X-Kvd-Mode"
}
