import Logging
import Platform
import RaftModel
import Storage
import StorageIO

extension Recovery {
    /// `--force-new-cluster`: prepares a copy of a running member's dir for `load`.
    ///
    /// Returns whether the dir is such a copy, whose log may end before the applied index. Leaves a
    /// damaged dir unchanged, so that `load` refuses it.
    static func adoptCopy(
        _ directory: DataDirectory<IO>, _ options: Options
    ) throws(RecoveryError) -> Bool {
        let mark = try RecoveryError.disk { () throws(StorageError) in
            try CommitMark.look(at: directory.markPath, storage: directory.storage)
        }
        let isJoining = try RecoveryError.disk { () throws(StorageError) in
            try directory.has(.joining)
        }
        // A member that has applied nothing can have its leader's snapshot before its log names it.
        if isJoining, mark?.values.commit ?? 0 == 0 { return false }
        let (snapshot, cluster) = try newestSnapshotAndCluster(directory, options)
        let copy = try CopiedLog.read(
            directory, after: snapshot, of: cluster, mark: mark, within: options.memory)
        guard let copy, !copy.notes.isEmpty else { return false }
        for note in copy.notes { options.logger.warning("--force-new-cluster: \(note)") }
        if copy.needsNewSegments { try replaceLog(by: copy, after: snapshot, directory, options) }
        return true
    }

    /// `adoptCopy` holds all entries after the snapshot, and this reads them as a stream. Returns
    /// nil unless the dir has no sign of a copy.
    static func loadIfWhole(_ directory: DataDirectory<IO>, _ options: Options) -> Recovery? {
        Heap.trim()
        guard let point = try? findStartingPoint(directory, options), point.passedOver.isEmpty,
            (try? point.verified.log.checkNothingIsMissing(in: directory)) != nil
        else { return nil }
        return try? load(from: point, directory, options)
    }

    /// `--rejoin` takes the term and the vote from the vote record. In a copy that record can be
    /// older than the log, so this brings it up to date.
    static func updateVoteRecord(
        _ directory: DataDirectory<IO>, within memory: MemoryCeiling
    ) throws(RecoveryError) {
        var (owner, saved) = (MemberID?.none, HardState.empty)
        try LogScan.survey(directory.walPath, storage: directory.storage, within: memory) {
            record in
            guard record.isIntact else { return true }
            if record.type == .metadata, owner == nil {
                owner = try? WALMetadata.decode(record.data).memberID
            }
            if record.type == .state, let state = try? HardState.decode(record.data),
                state.term > saved.term || (state.term == saved.term && state.vote != .none)
            {
                saved = state
            }
            return true
        }
        try RecoveryError.disk { [owner, saved] () throws(StorageError) in
            let (path, storage) = (directory.votePath, directory.storage)
            guard let owner, let found = try VoteRecord.look(at: path, storage: storage),
                found.member == owner,
                saved.term > found.term || (saved.term == found.term && found.vote == .none)
            else { return }
            var record = try VoteRecord.open(path, storage: storage, member: owner)
            try record.store(term: saved.term, vote: saved.vote)
        }
    }

    static func newestIntactSnapshot(
        _ directory: DataDirectory<IO>, _ options: Options
    ) throws(RecoveryError) -> (WALSnapshotRecord, LoadedSnapshot?) {
        let snapshots = SnapshotDirectory(directory.snapPath, storage: directory.storage)
        let names = try RecoveryError.disk { () throws(StorageError) in try snapshots.list() }
        for name in names {
            if let loaded = try snapshots.loadIfIntact(name, within: options.memory) {
                return (WALSnapshotRecord(index: name.index, term: name.term), loaded)
            }
        }
        return (.none, nil)
    }

    /// Frees the snapshot's state before the log is read.
    private static func newestSnapshotAndCluster(
        _ directory: DataDirectory<IO>, _ options: Options
    ) throws(RecoveryError) -> (WALSnapshotRecord, ClusterID?) {
        let (snapshot, loaded) = try newestIntactSnapshot(directory, options)
        return (snapshot, loaded?.header?.cluster)
    }

    static func replaceLog(
        by copy: CopiedLog, after snapshot: WALSnapshotRecord, _ directory: DataDirectory<IO>,
        _ options: Options
    ) throws(RecoveryError) {
        let storage = directory.storage
        let path = withoutTrailingSlashes(directory.walPath)
        let tag = "copied-\(options.unixSeconds)"
        let replacement = LogReplacement(in: path, tag: tag, storage: storage)
        try RecoveryError.disk { () throws(StorageError) in try replacement.prepare() }
        try replacement.commit(
            copy.metadata, snapshot, copy.hardState, copy.entries, in: directory,
            options: options.wal)
        let old = replacement.moveOldSegments(to: "\(path).\(tag)")
        options.logger.notice(
            "the copied log is kept in \(old). Remove it once the member is healthy")
    }
}

extension LogReplacement {
    /// Writes a log with these records after `prepare`, and puts it in the place of the old one.
    func commit(
        _ metadata: WALMetadata, _ snapshot: WALSnapshotRecord, _ hardState: HardState,
        _ entries: [Entry], in directory: DataDirectory<IO>, options: WALOptions
    ) throws(RecoveryError) {
        try RecoveryError.log { () throws(WALError) in
            let wal = try WAL.create(
                in: newLogPath, storage: directory.storage, metadata: metadata, options: options)
            if snapshot.index > 0 { try wal.append(snapshot) }
            try wal.append(hardState: hardState, entries: entries)
            try wal.close()
        }
        try RecoveryError.disk { () throws(StorageError) in try commit() }
        directory.releaseLog()
    }
}
