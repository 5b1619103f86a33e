/// The abilities that another member has told.
package struct PeerAbilities: Equatable, Sendable {
    /// Has the features of every released kvd. False for an etcd.
    package var isKvd: Bool
    /// False for an older kvd, which sets its clock by the time up to which a SYNC removes keys.
    package var toleratesExpirySteps = true
    /// False for an older kvd and for an etcd.
    package var supportsV3: Bool
    /// Accepts snapshots as files. Others get them as etcd's JSON, inside the message.
    package var takesSnapshotFiles: Bool
    /// Takes ordered proposals when it leads.
    package var ordersProposals: Bool

    package init(isKvd: Bool, takesSnapshotFiles: Bool, ordersProposals: Bool) {
        (self.ordersProposals, supportsV3) = (ordersProposals, isKvd)
        (self.isKvd, self.takesSnapshotFiles) = (isKvd, takesSnapshotFiles)
    }
}
