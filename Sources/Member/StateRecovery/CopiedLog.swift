import Glibc
package import Platform
package import RaftModel
package import Storage
package import StorageIO

/// The log in a data dir that may have been copied while its member ran.
///
/// A copier reads the files in any order, each from front to back, so they show different moments.
/// The segment that was open is complete up to the end that it had when the copier got there. That
/// prefix has every entry that the member had saved before the copying began.
///
/// A dir whose log lost its end can look the same. So a plain start does not use this, and callers
/// must show the `notes`.
package struct CopiedLog {
    package let metadata: WALMetadata
    /// The entries after the snapshot.
    package let entries: [Entry]
    package let hardState: HardState
    package let lastIndex: UInt64
    /// Whether a start cannot read these entries from the segments as they are.
    let needsNewSegments: Bool
    /// The signs of a copy, in sentences for the operator. Empty if there are none.
    package let notes: [String]

    /// Returns nil if the log is damaged, or if entries after the snapshot are missing at its
    /// start.
    ///
    /// - Parameters:
    ///   - snapshot: the newest intact snapshot in the dir, or `.none`.
    ///   - cluster: the cluster in that snapshot's header; nil if it has no header.
    ///   - mark: must be read before the log, because the member may be running.
    ///   - progress: is called with the size of each record.
    package static func read(
        _ directory: String, storage: some FileStorage, after snapshot: WALSnapshotRecord,
        of cluster: ClusterID?, mark: CommitMarkContents?,
        within memory: MemoryCeiling = .unlimited, progress: LoadProgress = { _ in }
    ) throws(WALError) -> CopiedLog? {
        var (replay, fits) = (LogReplay(from: snapshot), true)
        let scan = try LogScan.run(
            directory, storage: storage, from: snapshot.index, endsAtDamage: true, within: memory
        ) { record in
            progress(record.frameBytes)
            fits = memory.admitsCopy(of: record.frameBytes)
            return fits && replay.take(record.type, record.data) == nil
        }
        guard fits else {
            throw WALError(.storage(StorageError(.read, directory, code: ENOMEM)), file: directory)
        }
        guard scan.isReadable(after: snapshot), let metadata = replay.metadata,
            (cluster ?? metadata.clusterID) == metadata.clusterID
        else { return nil }
        guard replay.finish() == nil || (cluster != nil && replay.isBehindSnapshot) else {
            return nil
        }
        return CopiedLog(replay, metadata, scan, mark)
    }

    /// Reads the log for a start, which holds all of these entries.
    static func read(
        _ directory: DataDirectory<some FileStorage>, after snapshot: WALSnapshotRecord,
        of cluster: ClusterID?, mark: CommitMarkContents?, within memory: MemoryCeiling
    ) throws(RecoveryError) -> CopiedLog? {
        try RecoveryError.log(within: memory) { () throws(WALError) in
            try read(
                directory.walPath, storage: directory.storage, after: snapshot, of: cluster,
                mark: mark, within: memory)
        }
    }

    private init(
        _ replay: LogReplay, _ metadata: WALMetadata, _ scan: LogScanSummary,
        _ mark: CommitMarkContents?
    ) {
        let snapshot = replay.snapshot
        self.metadata = metadata
        entries = replay.hasSnapshot ? replay.entries : []
        lastIndex = entries.last?.index ?? snapshot.index
        var state = replay.hardState
        if state.term < snapshot.term { (state.term, state.vote) = (snapshot.term, .none) }
        state.commit = max(snapshot.index, min(state.commit, lastIndex))
        hardState = state
        needsNewSegments = !scan.gaps.isEmpty || !replay.hasSnapshot

        var signs: [String] = []
        if !scan.gaps.isEmpty { signs.append("later entries follow a gap and cannot be used") }
        if !replay.hasSnapshot { signs.append("the newest snapshot is later than the log") }
        if let applied = mark?.lostIndex(of: metadata.memberID, logEndingAt: lastIndex) {
            signs.append("the member had applied entries up to \(applied)")
        }
        if scan.gaps.isEmpty, scan.segments.last?.isClosed == true {
            signs.append("the last segment is closed and has no successor")
        }
        notes = Self.notes(signs, lastIndex: lastIndex)
    }

    private static func notes(_ signs: [String], lastIndex: UInt64) -> [String] {
        guard !signs.isEmpty else { return [] }
        return [
            "the data ends at index \(lastIndex); \(signs.joined(separator: "; "))",
            """
            a copy of a running member's data dir looks like this. It has everything the member \
            had saved before the copying began, unless the copy tool reported a .wal file as \
            vanished
            """,
            "if this is not such a copy, acknowledged writes after index \(lastIndex) may be lost",
        ]
    }
}

extension LogScanSummary {
    /// Whether the scan began early enough, and ended at the end of the log or at a gap.
    fileprivate func isReadable(after snapshot: WALSnapshotRecord) -> Bool {
        // A segment has its size before it is written, so a copier cannot find it too short.
        if case .cutShort? = cut?.reason { return false }
        guard let first = segments.first, first.name.firstIndex <= snapshot.index else {
            return false
        }
        return !isCutShort && damage == gaps
    }
}

extension LogReplay {
    /// Whether the snapshot is more up to date than the log, and so has all its committed entries.
    fileprivate var isBehindSnapshot: Bool {
        !hasSnapshot && (last?.term ?? 0, last?.index ?? 0) < (snapshot.term, snapshot.index)
    }
}
