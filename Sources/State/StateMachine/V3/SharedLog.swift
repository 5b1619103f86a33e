package import Cluster

/// What a state knows about the etcds 3 with which it shares the log. It is in snapshots, so that a
/// replay applies entries as the member did, and in no hash.
///
/// The gate is `MemberState.sharesLog`. While it holds, entries and their effects are etcd's, also
/// if all members are kvds. The `EtcdAdoption` ends it.
package struct SharedLog: Equatable, Sendable {
    /// The lowest release among the etcds. nil until this member has met one, or a kvd that has.
    package var release: EtcdRelease?
    /// Set while etcd's downgrade runs.
    package var downgradeTarget: SemanticVersion?

    package init(release: EtcdRelease? = nil, downgradeTarget: SemanticVersion? = nil) {
        (self.release, self.downgradeTarget) = (release, downgradeTarget)
    }
}
