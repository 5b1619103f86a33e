import RaftModel

/// A running member of the cluster that `kvctl recover` has replaced, with entries that the
/// recovery lacks. That tool cannot tell a dead host from one behind a network partition.
package struct FormerMember: Sendable, CustomStringConvertible {
    private let id: MemberID
    private let forkIndex: UInt64

    /// Returns nil unless `claim` has applied the parent of `history` beyond the recovery.
    package init?(_ claim: HistoryClaim, of history: ClusterHistory) {
        guard history.origin == .recovered, let parent = history.fork.parent,
            claim.history.name == parent, claim.marks.end.index > history.fork.index
        else { return nil }
        (id, forkIndex) = (claim.member, history.fork.index)
    }

    package var description: String {
        """
        member \(id) of the cluster from before the recovery is running, and has entries after \
        index \(forkIndex) that this cluster lacks. Clients may be writing to both
        """
    }

    package static let help = """
        stop the old members, and keep their data dirs: kvd-dump wal DIR lists their writes. To \
        continue with the old cluster instead, stop this one, and keep its data dirs
        """
}
