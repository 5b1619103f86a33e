/// The directory of `--wal-archive`: a continuous backup that restores any point of a history.
///
///     ARCHIVE/TIME-CLUSTER-MEMBER/    `ArchiveFolder`: one member's copy of one history
///         ….ksnap, ….klog             `ArchiveFile`: a state, or entries with an `ArchiveLabel`
///     ARCHIVE/….wal.lz4               `SegmentSeries`: closed segments, if kvd 0.3 began them
///
///     state ─▶ ArchiveMark ─▶ ArchiveRounds ─┬─▶ ArchiveWriter ─▶ .klog, the first .ksnap
///                                            ├─▶ SnapshotJob ─▶ later .ksnap files
///                                            └─▶ ArchiveRetention
///
///     folders ─▶ FolderContents ─▶ ArchivedHistory ─▶ HistoryTree
///     RestorePoint, Lineage ─▶ Archive ─▶ ArchiveStretch ─▶ RestoredState, or a BackupError
///
/// A reader returns the state that was asked for, or refuses. It never guesses between histories,
/// and never substitutes a nearby point. `TimeSearch` finds the entry of a time.
///
/// Everything here blocks, and works on any `FileStorage`. The server adds threads and the
/// operator's command.
package enum BackupArchive {}
