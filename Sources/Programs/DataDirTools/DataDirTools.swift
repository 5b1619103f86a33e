// The commands take its `RestorePoint` and `Lineage`.
@_exported public import BackupArchive

/// The commands of `kvd-dump`: they read, check, copy and restore a member's files.
///
///     LogDump          `wal`: a line for each record, and a summary
///     Verification     `verify`: for each file, ok or what is wrong and where
///     MemberReport     `stat`: whose files they are, how far they go, what a start would do
///     SnapshotDump     `snap`: a snapshot's header, figures and keys
///     StoreDump        `store`: the store at the end of the committed log, or at a point before
///     Backup           `backup`: that store as one snapshot file
///     Restoration      `restore`: the data dir of a new cluster's member, from a backup or a log
///     Survivor         a member's files after the loss of its quorum, for `kvctl recover`
///     Moment           the forms in which the tools take a time
///     PastKeys         the keys of an earlier time, for `kvctl undo`
///     Archive/         an archive as their source, which `BackupArchive` reads
///     EtcdExport       `export`: a data dir that etcd 2.3 opens
///
/// They show both key spaces. On the dir of an etcd 3 they import its v3 data as a start would.
///
///
/// Data flow: `MemberFiles` finds the files. `LogScan` visits the log's records, `DecodedRecord`
/// decodes them, and `LogDump` writes them to an `Output`. `LogCheck` asks the start's reader
/// about the log. For a store, `StateSource` loads the newest suitable snapshot, and `LogFollower`
/// applies the committed entries after it.
///
/// The commands only read a member's files and take no lock, so a server may be running on them.
/// `Backup`, `Restoration` and `EtcdExport` write elsewhere. A file gets its name once it is
/// durable.
///
/// Every command returns false if it found damage (exit status 1), or throws `DumpError`.
package enum DataDirTools {}
