package import Cluster

/// What a state knows about the etcds 3 with which it shares the log. It is in snapshots, so that a
/// replay applies entries as the member did, and in no hash. `LogMode` says when it counts.
package struct SharedLog: Equatable, Sendable {
    /// The flags of a member that etcd consults when it applies an entry.
    package struct Flags: Equatable, Sendable {
        /// See `StateOptions.etcdLeaseTTLMin`.
        let leaseTTLMin: Int64
        let learnersMax: Int
    }

    /// The lowest release among the etcds. nil until this member has met one, or a kvd that has.
    package var release: EtcdRelease?
    /// Set while etcd's downgrade runs.
    package var downgradeTarget: SemanticVersion?
    /// Set with the release. A tool that replays the log does not have them otherwise.
    package internal(set) var flags: Flags?
    package var alarmEffect = EtcdAlarmEffect.raised

    package init(release: EtcdRelease? = nil, downgradeTarget: SemanticVersion? = nil) {
        (self.release, self.downgradeTarget) = (release, downgradeTarget)
    }
}
