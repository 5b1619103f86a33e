package import Cluster

/// The abilities that another member has told.
package struct PeerAbilities: Equatable, Sendable {
    /// Has the features of every released kvd. False for an etcd.
    package var isKvd: Bool
    /// False for a kvd before 0.3: it sets its clock by the time up to which a SYNC removes keys.
    package var toleratesExpirySteps = true
    /// False for a kvd before 0.3 and for an etcd.
    package var supportsV3: Bool
    /// Keeps the bytes of v3 names that are not UTF-8. False for a kvd before 0.4.
    package var keepsByteNames = false
    /// Accepts snapshots as files. Others get them as etcd's JSON, inside the message.
    package var takesSnapshotFiles: Bool
    /// Takes ordered proposals when it leads.
    package var ordersProposals: Bool
    /// Can share a log with etcd 3. False for a kvd before 0.4.
    package var sharesLogs = false
    /// See `EtcdRelease.isExact`.
    package var hasExactRules = false
    /// The version in its headers, which a response to a POST lacks. A kvd names its
    /// `SharedLog.release` there.
    package var version: SemanticVersion?

    var release: EtcdRelease? { version.flatMap(EtcdRelease.init) }

    /// Whether it can be a member while the log is shared with etcd 3.
    var canShareLog: Bool { isKvd ? sharesLogs : version == nil || release != nil }

    package init(isKvd: Bool, takesSnapshotFiles: Bool, ordersProposals: Bool) {
        (self.ordersProposals, supportsV3) = (ordersProposals, isKvd)
        (self.isKvd, self.takesSnapshotFiles) = (isKvd, takesSnapshotFiles)
    }
}
