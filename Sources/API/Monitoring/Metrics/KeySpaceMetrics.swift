internal import Cluster
package import MemberEngine
internal import Metrics
internal import StateMachine
internal import V3Store

extension Engine {
    /// False in a cluster that tells the version of etcd 2 and has no v3 data. The size of the
    /// database is then that of the data dir, which no quota limits.
    package var hasV3Metrics: Bool {
        state.v3.isOn || configuration.mode.versionForm(usesV3: false) == .etcd3
    }
}

/// The metrics of the v3 key space and its leases, with etcd's names where it has them.
struct KeySpaceMetrics {
    let engine: Engine

    func write(_ page: inout MetricsPage) {
        guard engine.hasV3Metrics else { return }
        let (keys, counts) = (engine.state.v3.view.keys, engine.state.v3.counts)
        writeSize(keys, &page)
        page.counter("etcd_mvcc_put_total", "Puts, also in transactions.", counts.puts)
        page.counter("etcd_mvcc_delete_total", "Deletions, also in transactions.", counts.deletions)
        page.counter("etcd_mvcc_txn_total", "Transactions that can write.", counts.transactions)
        page.gauge("kvd_v3_leases", "Leases.", UInt64(keys.leaseCount))
        page.counter("etcd_debugging_lease_granted_total", "Leases granted.", counts.grants)
        page.counter(
            "etcd_debugging_lease_revoked_total", "Leases revoked or expired.", counts.revocations)
        page.counter(
            "etcd_debugging_lease_renewed_total", "Keepalives that this member answered as leader.",
            engine.v3.renewedCount)
        page.counter(
            "etcd_debugging_server_lease_expired_total",
            "Leases that expired while this member was leader.", engine.v3.expiredCount)
    }

    private func writeSize(_ keys: RevisionView, _ page: inout MetricsPage) {
        for name in [
            "etcd_mvcc_db_total_size_in_bytes", "etcd_debugging_mvcc_db_total_size_in_bytes",
            "etcd_mvcc_db_total_size_in_use_in_bytes",
        ] as [StaticString] {
            page.gauge(name, "Size of the v3 keys, history and leases.", UInt64(keys.quotaBytes))
        }
        if let quota = engine.configuration.v3.quotaBytes {
            page.gauge("etcd_server_quota_backend_bytes", "Quota of the v3 store.", UInt64(quota))
        }
        page.gauge("etcd_debugging_mvcc_keys_total", "v3 keys.", UInt64(keys.keyCount))
        page.gauge(
            "kvd_v3_history_events", "Changes since the compaction.", UInt64(keys.eventCount))
        page.gauge(
            "etcd_debugging_mvcc_current_revision", "Revision.", UInt64(clamping: keys.revision))
        page.gauge(
            "etcd_debugging_mvcc_compact_revision", "Revision of the last compaction, or 0.",
            UInt64(clamping: keys.compactRevision))
    }
}
