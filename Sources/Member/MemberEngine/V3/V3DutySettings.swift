import Cluster

/// The settings of the work that a member does by itself for the v3 key space.
package struct V3DutySettings: Sendable {
    /// The history that automatic compaction keeps.
    package enum Retention: Equatable, Sendable {
        case time(Duration)
        case revisions(Int64)
    }

    /// nil if only clients compact.
    package var retention: Retention?
    /// `--quota-backend-bytes`; nil for no limit.
    package var quotaBytes: Int? = Defaults.quotaBytes
    /// How often the leader writes the rest of long leases into the log; nil for never.
    package var checkpointInterval: Duration?
    /// `--max-learners`: the limit that this member's additions of learners name.
    package var learnersMax = Defaults.learnersMax
    /// `--enable-v2`. An etcd without it may end at a snapshot with v2 keys.
    package var asksForV2 = false
    /// etcd's database in the data dir has v3 auth.
    package var etcdHadAuth = false
    /// `--corrupt-check-time`, which also lets a leader raise CORRUPT for an etcd.
    package var corruptCheckInterval: Duration?

    package init() {}
}
