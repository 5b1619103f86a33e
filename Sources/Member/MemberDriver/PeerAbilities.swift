/// The abilities that another member has told.
package struct PeerAbilities: Equatable, Sendable {
    /// Has the features of every released kvd. False for an etcd.
    package var isKvd: Bool
    /// False for an older kvd, which sets its clock by the time up to which a SYNC removes keys.
    package var toleratesExpirySteps = true
    /// Accepts snapshots as files. Others get them as etcd's JSON, inside the message.
    package var takesSnapshotFiles: Bool
    /// Takes ordered proposals when it leads.
    package var ordersProposals: Bool

    package init(isKvd: Bool, takesSnapshotFiles: Bool, ordersProposals: Bool) {
        self.ordersProposals = ordersProposals
        (self.isKvd, self.takesSnapshotFiles) = (isKvd, takesSnapshotFiles)
    }
}
