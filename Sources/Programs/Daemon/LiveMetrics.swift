import Monitoring
import Cluster
import MemberDriver
import MemberEngine
import Metrics
import NIOCore
import RaftModel
import StateMachine
import Storage
import StorageIO
import PeerTransport

/// Figures of disk, snapshots and peers for `/metrics` and `/v2/stats/leader`. Used on the engine's
/// event loop. Each figure takes a lock for a short time.
final class LiveMetrics: MemberReporter {
    private let engine: Engine
    private let writer: LogWriter<PosixStorage>
    private let snapshots: SnapshotStatistics
    private let turns: TurnTimes
    private let peers: PeerTransport
    /// Set when the integrity checks begin.
    var scrubber: IntegrityChecker?
    let archive: LiveArchive?
    let calls: LiveTraffic
    private weak var driver: MemberDriver<ServerIO>?
    private var live: LiveProblems
    /// The directories of log and snapshots.
    private let storagePaths: [String]

    init(
        _ node: RunningMember, _ writer: LogWriter<PosixStorage>, _ peers: PeerTransport,
        _ problems: LiveProblems, calls: LiveTraffic, archive: LiveArchive?
    ) {
        (live, self.calls, self.archive) = (problems, calls, archive)
        storagePaths = [node.files.directory.walPath, node.files.directory.snapPath]
        (engine, self.writer, self.peers) = (node.engine, writer, peers)
        (snapshots, turns) = (node.io.statistics, node.io.turnTimes)
        driver = node.driver
    }

    var localID: MemberID { engine.configuration.member }

    var others: [(id: MemberID, statistics: PeerStatistics)] {
        engine.membership.ids.filter { $0 != localID }.compactMap { id in
            peers.statistics(of: id).map { (id, $0) }
        }
    }

    func sentMessages(to member: MemberID) -> SentMessages? { peers.sentMessages(to: member) }

    func peerLatencies() -> [PeerLatency] {
        others.map { id, statistics in
            let health = statistics.health
            var latency = PeerLatency(member: id)
            latency.current = (health.lastRoundTrip ?? .zero) / .milliseconds(1)
            latency.sum = health.sum
            latency.sumOfSquares = health.sumOfSquares
            latency.minimum = health.shortest
            latency.maximum = health.longest
            latency.successCount = health.probeCount - health.lossCount
            latency.failCount = health.lossCount + statistics.failedPostCount
            return latency
        }
    }

    func problems() -> [Problem] {
        let named = others.map { id, statistics in
            let name = engine.membership[id]?.name ?? ""
            let hosts = engine.membership[id].map { [$0].peerHosts } ?? []
            return (
                id: id, name: name.isEmpty ? "\(id)" : name, hosts: hosts, statistics: statistics
            )
        }
        let former = driver?.formerMember.map {
            Problem("former-cluster", "\($0)", help: FormerMember.help)
        }
        return live.disk(writer.metrics, snapshots, scrubber?.statistics)
            + live.peers(named, driver?.historyConflicts ?? []) + (archive?.problems ?? [])
            + [former, calls.board.audit?.problem].compactMap(\.self) + keyCheck.problems
    }

    var keyCheck: KeyCheck { driver?.keyCheck ?? KeyCheck() }

    var syncMilliseconds: Double? {
        guard let syncs = live.recentSyncs, syncs.count > 0 else { return nil }
        return Double(syncs.sumNanoseconds) / Double(syncs.count) / 1e6
    }

    func report(of member: MemberID) -> PeerReport? {
        peers.statistics(of: member)?.status.map { PeerReport(json: $0.json, age: $0.age) }
    }

    func traffic() -> EventLoopFuture<[UInt8]>? { calls.ofAllMembers() }

    func write(into page: inout MetricsPage) {
        turns.write(into: &page)
        writeLog(&page)
        writeArchive(&page)
        writeSnapshots(&page)
        if let scrubber { write(scrubber.statistics, &page) }
        writePeers(&page)
        guard let audit = calls.board.audit else { return }
        page.counter(
            "kvd_audit_dropped_total", "Lines that the audit log lost.", audit.droppedCount)
    }

    private func writeLog(_ page: inout MetricsPage) {
        let log = writer.metrics
        page.histogram(
            "etcd_wal_fsync_durations_seconds",
            "Time of a write and fdatasync of the log, in seconds.", log.syncDurations)
        page.histogram(
            "etcd_disk_wal_fsync_duration_seconds",
            "Log sync time, under etcd 3's name.", log.syncDurations)
        page.histogram(
            "etcd_disk_backend_commit_duration_seconds",
            "Log sync time, as that sync is the only commit that a write waits for.",
            log.syncDurations)
        writeDiskUsage(&page)
        page.gauge(
            "etcd_wal_last_index_saved", "Last entry handed to the log.", engine.lastLogIndex)
        page.counter(
            "kvd_wal_slow_syncs_total", "Syncs that took more than 100 ms.", log.slowSyncCount)
        page.gauge(
            "kvd_wal_slowest_sync_seconds", "The longest sync since the start.",
            log.slowestSync / .seconds(1))
        page.counter("kvd_wal_entries_total", "Entries saved.", log.entryCount)
        page.counter("kvd_wal_batches_total", "Batches submitted.", log.batchCount)
        page.counter(
            "kvd_wal_groups_total", "Group commits: batches written and synced as one.",
            log.groupCount)
        page.gauge(
            "kvd_wal_group_batches_max", "Largest number of batches in a group commit.",
            UInt64(log.groupBatchesMax))
        page.gauge(
            "kvd_wal_queued_bytes", "Submitted and not durable yet.", UInt64(writer.queuedBytes))
        page.counter("kvd_wal_segments_total", "Segments begun.", log.segmentCount)
        page.counter(
            "kvd_wal_segments_recycled_total", "Segments released for reuse.",
            log.recycledCount)
        page.counter("kvd_wal_segments_removed_total", "Segments removed.", log.removedCount)
    }

    private func writeArchive(_ page: inout MetricsPage) {
        page.counter(
            "kvd_wal_segments_archived_total", "Files written to the archive.",
            archive?.archiver.progress.fileCount ?? 0)
        page.counter(
            "kvd_wal_archive_failures_total", "Failed archiving attempts and failed commands.",
            archive?.archiver.failureCount ?? 0)
        page.gauge(
            "kvd_wal_archive_lag_seconds", "Age of the oldest write that is not archived or sent.",
            archive?.lagSeconds ?? 0)
    }

    private func writeDiskUsage(_ page: inout MetricsPage) {
        let bytes = DiskUsage.bytes(of: storagePaths)
        page.gauge("kvd_data_dir_bytes", "Disk space used by the log and snapshots.", bytes)
        // With v3 data, alerts compare etcd's names with the quota.
        guard !engine.hasV3Metrics else { return }
        page.gauge("etcd_mvcc_db_total_size_in_bytes", "Disk space used, under etcd's name.", bytes)
        page.gauge(
            "etcd_debugging_mvcc_db_total_size_in_bytes",
            "Disk space used, under its name up to etcd 3.4.",
            bytes)
    }

    private func writeSnapshots(_ page: inout MetricsPage) {
        page.histogram(
            "etcd_snapshot_save_total_durations_seconds", "Time of saving a snapshot, in seconds.",
            snapshots.saves)
        page.histogram(
            "etcd_snapshot_save_marshalling_durations_seconds",
            "Time spent serializing a snapshot, in seconds.", snapshots.marshallings)
        page.histogram(
            "etcd_debugging_snap_save_total_duration_seconds",
            "Time of saving a snapshot, under etcd 3's name.", snapshots.saves)
        page.histogram(
            "etcd_debugging_snap_save_marshalling_duration_seconds",
            "Time spent serializing a snapshot, under etcd 3's name.", snapshots.marshallings)
        page.counter(
            "kvd_snapshot_failures_total", "Snapshots that could not be saved.",
            snapshots.failureCount)
        page.counter(
            "kvd_snapshot_failed_read_backs_total",
            "Snapshots that failed read-back verification.",
            snapshots.failedReadBackCount)
        page.counter(
            "kvd_snapshot_written_bytes_total", "Bytes of all snapshots saved.",
            snapshots.writtenBytes)
        page.gauge(
            "kvd_snapshot_file_bytes", "Size of the last snapshot saved.", snapshots.lastFileBytes)
        page.gauge(
            "kvd_snapshot_state_bytes", "Uncompressed size of the last snapshot.",
            snapshots.lastStateBytes)
        page.counter("kvd_snapshot_purged_total", "Old snapshots removed.", snapshots.purgedCount)
    }

    private func write(_ scrub: IntegrityChecker.Statistics, _ page: inout MetricsPage) {
        page.counter("kvd_scrub_rounds_total", "Completed scrub rounds.", scrub.roundCount)
        page.counter("kvd_scrub_read_bytes_total", "Bytes scrubbed.", scrub.readBytes)
        page.counter("kvd_scrub_damage_total", "Damaged files found.", scrub.damageCount)
        page.gauge(
            "kvd_scrub_last_damage", "Damaged files found in the last round.",
            scrub.lastRoundDamageCount)
        page.gauge(
            "kvd_scrub_last_round_seconds", "End of the last round, in Unix seconds; 0: none.",
            Double(scrub.lastRoundAt) / 1e9)
    }
}
