internal import Cluster
internal import MemberEngine
internal import Metrics
internal import RaftModel

/// Metrics that dashboards read from an etcd 3, with its names, types and labels. Most of them are
/// on the page under etcd 2.3's names, too.
struct Etcd3Metrics {
    let engine: Engine
    let lateHeartbeats: UInt64
    let versions: MemberVersions

    func write(_ page: inout MetricsPage) {
        page.gauge(
            "etcd_server_has_leader", "1 if this member knows a leader.",
            UInt64(engine.leadership.leader == .none ? 0 : 1))
        page.gauge(
            "etcd_server_is_leader", "1 on the leader.",
            UInt64(engine.leadership.role == .leader ? 1 : 0))
        page.gauge(
            "etcd_server_is_learner", "1 while this member does not vote.",
            UInt64(engine.isLearner ? 1 : 0))
        page.counter(
            "etcd_server_leader_changes_seen_total", "Leader changes seen by this member.",
            engine.counters.leaderChanges)
        page.counter(
            "etcd_server_heartbeat_send_failures_total", "Heartbeats that a leader sent too late.",
            lateHeartbeats)
        page.gauge(
            "etcd_server_proposals_committed_total", "Last committed entry known here.",
            engine.commitIndex)
        page.gauge(
            "etcd_server_proposals_applied_total", "Last entry applied here.", engine.appliedIndex)
        page.gauge(
            "etcd_server_proposals_pending", "Writes that wait to be applied.",
            UInt64(engine.pendingCount))
        page.counter(
            "etcd_server_proposals_failed_total",
            "Writes abandoned without a result from the store.",
            engine.counters.failedProposals)
        page.family("etcd_server_id", .gauge, "The id of this member.")
        page.sample([("server_id", "\(engine.configuration.member)")], UInt64(1))
        page.family("etcd_server_version", .gauge, "The version whose API this member serves.")
        page.sample([("server_version", "\(versions.server)")], UInt64(1))
        page.family("etcd_cluster_version", .gauge, "The version that all members can serve.")
        if let version = versions.cluster {
            page.sample([("cluster_version", version.majorMinor)], UInt64(1))
        }
    }
}
