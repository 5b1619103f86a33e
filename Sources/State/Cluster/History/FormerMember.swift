package import RaftModel

/// A member that runs although `kvctl recover` has counted it as lost. That tool cannot tell a dead
/// host from one behind a network partition.
package struct FormerMember: Sendable, CustomStringConvertible {
    private let id: MemberID

    /// Returns nil unless the recovery that began `history` has counted the caller as lost.
    package init?(_ id: MemberID, of history: ClusterHistory) {
        guard history.lost.contains(id) else { return nil }
        self.id = id
    }

    package var description: String {
        """
        member \(id) of the cluster from before the recovery is running. It may have writes that \
        this cluster lacks
        """
    }

    package static let help = """
        stop the old members, and keep their data dirs: kvd-dump wal DIR lists their writes. To \
        continue with the old cluster instead, stop the new one and keep its data dirs. Then \
        remove member/FENCED from the old data dirs, and restart their members
        """

    /// For a member that the old cluster contests.
    package static let contestHelp = """
        stop the old cluster's members, and writes resume. To continue with that cluster instead, \
        stop this member, remove it there, and add it again with an empty data dir. Keep the data \
        dirs of the cluster that you stop
        """
}
