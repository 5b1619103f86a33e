public import Metrics
import Platform

/// Statistics of a `LogWriter`.
public struct LogWriterMetrics: Equatable, Sendable {
    /// Slower syncs are counted and reported.
    public static let slowSync = Duration.milliseconds(100)

    /// Syncs for batches.
    public var syncCount: UInt64 = 0
    /// Submitted batches, and entries in them.
    public var batchCount: UInt64 = 0
    public var entryCount: UInt64 = 0
    /// Batches that were saved together count as one group.
    public var groupCount: UInt64 = 0
    public var groupBatchesMax = 0
    public var segmentCount: UInt64 = 0
    /// Durations of a write with its sync. The bounds include those of etcd's
    /// `wal_fsync_durations_seconds`, which double from 1 ms to 8 s.
    public var syncDurations = DurationHistogram(firstNanoseconds: 62_500, boundsCount: 18)
    public var lastSync = Duration.zero
    public var slowestSync = Duration.zero
    public var slowSyncCount: UInt64 = 0
    /// Released segments, kept for reuse or removed.
    public var recycledCount: UInt64 = 0
    public var removedCount: UInt64 = 0
    /// Archived segments, and failed attempts.
    public var archivedCount: UInt64 = 0
    public var archiveFailureCount: UInt64 = 0
    /// Whether the disk is full.
    public var isOutOfSpace = false

    public init() {}

    mutating func recordSync(_ duration: Duration) {
        syncCount += 1
        lastSync = duration
        slowestSync = max(slowestSync, duration)
        syncDurations.record(nanoseconds: duration.inNanoseconds)
    }
}
