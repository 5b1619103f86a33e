internal import ClientPort
internal import Cluster
internal import MemberEngine
internal import Metrics
internal import Raft
internal import RaftModel
internal import StateMachine
internal import V2Store

/// `/metrics`: etcd 2.3's metrics under their names, and kvd's own as `kvd_…`.
/// Source: `reference/client-api.md` §10.
struct MemberMetrics {
    let engine: Engine
    let meter: RequestCounts
    let connections: ConnectionCounts
    let compatibility: Compatibility
    let additions: [(inout MetricsPage) -> Void]

    /// - Parameter startedAt: in Unix nanoseconds.
    func document(
        _ problems: ProblemBoard, _ probes: ProbeResponder, _ reporter: (any MemberReporter)?,
        lateHeartbeats: UInt64,
        startedAt: Int64
    ) -> Document {
        var page = MetricsPage()
        writeRequests(&page)
        writeStore(&page)
        writeRenamed(&page)
        writeWatches(&page)
        writeEngine(&page)
        MemoryReport(engine: engine).write(into: &page)
        StoragePreviewMetrics.write(&page)
        Etcd3Metrics(
            engine: engine, lateHeartbeats: lateHeartbeats,
            versions: compatibility.versions(cluster: engine.clusterVersion)
        ).write(&page)
        KeySpaceMetrics(engine: engine).write(&page)
        for write in additions { write(&page) }
        probes.write(into: &page)
        page.family("kvd_problem", .gauge, "1 for each problem that /v2/status reports.")
        for entry in problems.entries { page.sample([("name", entry.problem.name)], UInt64(1)) }
        reporter?.write(into: &page)
        ProcessFigures.read().write(into: &page, startedAtUnixSeconds: Double(startedAt) / 1e9)
        return Document(.ok, .metrics, page.bytes)
    }

    private func writeRequests(_ page: inout MetricsPage) {
        page.family("etcd_http_received_total", .counter, "Valid requests of /v2/keys.")
        for (kind, method) in RequestKind.ofKeys {
            let count = meter.received(kind) + (kind == .get ? meter.received(.watch) : 0)
            page.sample([("method", method)], count)
        }
        page.family(
            "etcd_http_failed_total", .counter, "Requests of /v2/keys answered with an error.")
        for (kind, method) in RequestKind.ofKeys {
            for (status, count) in meter.failures(of: kind) {
                page.sample([("method", method), ("code", "\(status)")], count)
            }
        }
        writeDurations(&page, as: "etcd_http_successful_duration_second")
        page.family(
            "kvd_http_duration_seconds", .histogram,
            "Time of successful requests by route, in seconds.")
        for kind in RequestKind.ofRoutes {
            page.sample([("route", "\(kind)")], of: meter.durations(of: kind))
        }
        page.family("kvd_http_failed_total", .counter, "Requests answered with an error, by route.")
        for kind in RequestKind.ofRoutes {
            for (status, count) in meter.failures(of: kind) {
                page.sample([("route", "\(kind)"), ("code", "\(status)")], count)
            }
        }
        page.gauge(
            "kvd_client_connections", "Open client connections.", UInt64(connections.open))
    }

    private func writeDurations(_ page: inout MetricsPage, as name: StaticString) {
        page.family(name, .histogram, "Time of successful requests of /v2/keys, in seconds.")
        for (kind, method) in RequestKind.ofKeys {
            page.sample([("method", method)], of: meter.durations(of: kind))
        }
    }

    /// Writes the figures that etcd 3 has under other names than etcd 2.3.
    private func writeRenamed(_ page: inout MetricsPage) {
        writeDurations(&page, as: "etcd_http_successful_duration_seconds")
        StoreMetrics(counts: engine.state.v2Store.statistics, meter: meter)
            .write(&page, as: .etcd3)
    }

    private func writeStore(_ page: inout MetricsPage) {
        let store = engine.state.v2Store
        StoreMetrics(counts: store.statistics, meter: meter).write(&page, as: .etcd2)
        page.gauge(
            "kvd_store_index", "Index of the last change (X-Etcd-Index).", store.currentIndex)
        page.gauge(
            "kvd_store_history_events", "Events kept for watches that begin in the past.",
            UInt64(store.history.count))
        page.gauge(
            "kvd_store_history_bytes", "Memory used by the event history.",
            UInt64(store.history.bytesCount))
        page.gauge(
            "kvd_store_history_oldest_index", "The earliest waitIndex that can be served.",
            store.history.oldestIndex)
    }

    private func writeWatches(_ page: inout MetricsPage) {
        page.counter(
            "kvd_watch_cut_total", "Streams closed because they fell behind the history.",
            meter.cutStreams)
        page.counter(
            "kvd_client_connections_refused_total",
            "Connections refused at the connection limit.", connections.refused)
        page.counter(
            "kvd_client_connections_evicted_total",
            "Idle connections closed to make room for others.", connections.evicted)
        page.counter(
            "kvd_client_answers_cut_total",
            "Responses aborted because the client stopped reading.",
            connections.stalled)
        page.counter(
            "kvd_watch_cleared_total",
            "Watches refused (401) because the history has dropped what they missed.",
            meter.clearedWatches)
        page.counter(
            "kvd_watch_ended_total", "Watches closed because a snapshot replaced the state.",
            meter.endedWatches)
    }

    private func writeEngine(_ page: inout MetricsPage) {
        page.histogram(
            "etcd_server_proposal_durations_seconds",
            "Time from a write's proposal to its being applied, in seconds.", meter.proposals)
        page.gauge(
            "etcd_server_pending_proposal_total", "Writes that wait to be applied.",
            UInt64(engine.pendingCount))
        page.counter(
            "etcd_server_proposal_failed_total",
            "Writes abandoned without a result from the store.",
            meter.refusedProposals)
        page.gauge(
            "kvd_engine_queue", "Writes that no leader has accepted yet.",
            UInt64(engine.queuedCount))
        page.gauge("kvd_raft_term", "Term.", engine.term)
        page.gauge("kvd_raft_commit_index", "Last committed entry known here.", engine.commitIndex)
        page.gauge("kvd_raft_applied_index", "Last entry applied here.", engine.appliedIndex)
        page.gauge("kvd_raft_last_index", "Last entry of the log here.", engine.lastLogIndex)
        page.gauge(
            "kvd_raft_first_index", "First entry that is still in memory.", engine.firstLogIndex)
        page.gauge(
            "kvd_raft_is_leader", "1 on the leader.",
            UInt64(engine.leadership.role == .leader ? 1 : 0))
        page.gauge(
            "kvd_raft_has_leader", "1 if this member knows a leader.",
            UInt64(engine.leadership.leader == .none ? 0 : 1))
        page.gauge(
            "kvd_raft_all_members_are_kvd",
            "1 while all members are known to run kvd.",
            UInt64(engine.allMembersAreKvd ? 1 : 0))
        page.gauge(
            "kvd_snapshot_index", "Index of the newest durable snapshot.", engine.snapshotIndex)
        page.gauge(
            "kvd_disk_full", "1 while this member's disk is full.",
            UInt64(engine.isDiskFull ? 1 : 0))
        page.counter(
            "kvd_disk_stalls_total", "Syncs of the log that outlasted an election timeout.",
            engine.counters.diskStalls)
        page.family(
            "kvd_follower_lag", .gauge, "Entries that a follower lacks; on the leader only.")
        let id = engine.configuration.member
        for follower in engine.raftStatus.progress where follower.id != id {
            let lag = engine.lastLogIndex - min(follower.match, engine.lastLogIndex)
            page.sample([("peer", "\(follower.id)")], lag)
        }
        engine.writeFlowMetrics(&page)
    }
}
