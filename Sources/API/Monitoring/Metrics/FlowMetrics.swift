import MemberEngine
import Metrics

extension Engine {
    /// Writes how much of the log waits in memory, what followers got from the disk, and how
    /// long snapshots held writes back.
    func writeFlowMetrics(_ page: inout MetricsPage) {
        page.gauge(
            "kvd_engine_queue_bytes", "Bytes of writes that no leader has accepted yet.",
            UInt64(queuedBytes))
        page.gauge("kvd_raft_log_memory_bytes", "Bytes of the log in memory.", UInt64(logBytes))
        page.gauge(
            "kvd_raft_unapplied_bytes", "Bytes of entries that are not applied yet.",
            UInt64(unappliedBytes))
        page.counter(
            "kvd_catch_up_entries_total", "Entries that followers were sent from the log on disk.",
            counters.entriesFromDisk)
        page.counter(
            "kvd_catch_up_bytes_total", "Bytes sent to followers from the log on disk.",
            counters.bytesFromDisk)
        page.counter(
            "kvd_catch_up_failures_total", "Reads for followers that found the log damaged.",
            counters.failedLogReads)
        page.counter(
            "kvd_snapshot_write_waits_total", "Snapshots that writes had to wait for.",
            snapshotWaits.snapshotCount)
        page.family(
            "kvd_snapshot_write_wait_seconds_total", .counter,
            "Time in which writes waited for a snapshot, in seconds.")
        page.sample([], Double(snapshotWaits.nanoseconds) / 1e9)
    }
}
