/// A member's data dir: locks, the write-ahead log, snapshots, and a few small files.
///
///     DataDirectory       locks and creates the directory
///     WAL                 appends to the log; not thread-safe
///     LogWriter           a thread with a WAL, for group commits
///     LogReader           reads and verifies a whole log
///     LogScan             visits the records of a log, after damage, too
///     LogArchive          compresses closed segments; ArchivedLog reads them
///     SnapshotDirectory   writes, receives, reads and removes snapshots
///     VoteRecord          the last term and vote, apart from the log
///     CommitMark          the applied index, apart from the log
///     KnownKvdPeers       which peers run kvd
///
/// Writing: the engine submits `LogBatch`es. The writer's thread takes all that wait, encodes them
/// into one buffer (`BatchBuffer`), writes it and syncs once. Then it reports the last durable
/// batch.
///
/// Segments: `SegmentWorker` threads prepare the next segment, release old ones and archive closed
/// ones. `WAL` hands out these jobs (`SegmentPreparation`, `SegmentRelease`, `SegmentArchiving`)
/// and takes their results, so a simulator can run them, too.
///
///     prepared ──▶ written ──▶ closed ──▶ archived ──▶ released ──▶ recycled ──▶ prepared
///                                                              └──▶ removed
///
/// Starting: `DataDirectory.open` locks the directory. `WAL.verify` reads the log after a snapshot
/// into a `RecoveredLog`, and `WAL.open` opens it for appending. `WAL.recover` does both.
///
/// All access to files goes through `StorageIO.FileStorage`.
public enum StorageDefaults {
    /// The size of a full segment, as in etcd.
    public static let segmentBytes = 64_000_000
}
