import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

extension Progress {
    /// Reads a log record by record.
    ///
    /// - Parameter totalBytes: the size of all its segments, or 0 if it is unknown.
    func readLog(
        _ directory: String, _ storage: some FileStorage, from index: UInt64? = nil,
        totalBytes: Int = 0, _ visit: (LogRecord) -> Bool
    ) throws(DumpError) -> LogScanSummary {
        begin("reading \(directory)", totalBytes: totalBytes)
        return try DumpError.catching { () throws(WALError) in
            try LogScan.run(directory, storage: storage, from: index) { record in
                add(record.frameBytes)
                return visit(record)
            }
        }
    }

    func readSnapshot(
        _ path: String, _ storage: some FileStorage
    ) throws(DumpError) -> LoadedSnapshot {
        begin("reading \(path)", totalBytes: 0)
        return try DumpError.catching { () throws(SnapshotLoadError) in
            try LoadedSnapshot.read(path, storage: storage) { add($0) }
        }
    }

    /// Returns the newest intact snapshot, or nil if there is none.
    func readNewestSnapshot(
        _ files: MemberFiles, _ storage: some FileStorage
    ) throws(DumpError) -> LoadedSnapshot? {
        let (directory, names) = try files.snapshots(storage)
        return directory.newestIntact(
            among: names, willRead: { begin("reading \($0)", totalBytes: 0) }, progress: { add($0) }
        )?.loaded
    }

    /// See `CopiedLog.read`.
    func readCopiedLog(
        _ files: MemberFiles, after snapshot: LoadedSnapshot?, mark: CommitMarkContents?,
        _ storage: some FileStorage
    ) throws(DumpError) -> CopiedLog? {
        begin("reading \(files.walPath)", totalBytes: 0)
        let record = WALSnapshotRecord(
            index: snapshot?.image.index ?? 0, term: snapshot?.image.term ?? 0)
        return try DumpError.catching { () throws(WALError) in
            try CopiedLog.read(
                files.walPath, storage: storage, after: record, of: snapshot?.header?.cluster,
                mark: mark, progress: { add($0) })
        }
    }
}
