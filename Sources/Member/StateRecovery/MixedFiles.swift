import Cluster
import Logging
package import Platform
import RaftModel
import StateMachine
package import Storage
package import StorageIO

/// Sorts out a data dir into which other files were copied, before `Recovery` reads it.
///
///     copied in               shown by                        what is left from before
///     a restored dir          `RestoredLog`                   mark and notes: removed
///                                                             segments: the start is refused
///     an earlier copy         `RunNote`                       later segments: set aside, if the
///                                                             member is alone
///     a copy of etcd's dir    etcd wrote the log's end        kvd's snapshots: set aside
///
/// `Recovery` sets aside each snapshot that the log does not contain. All steps can be repeated
/// after a crash.
package struct MixedFiles<IO: FileStorage> {
    private let directory: DataDirectory<IO>
    private let options: Recovery<IO>.Options
    private let snapshots: SnapshotDirectory<IO>

    package init(_ directory: DataDirectory<IO>, _ options: Recovery<IO>.Options) {
        (self.directory, self.options) = (directory, options)
        snapshots = SnapshotDirectory(directory.snapPath, storage: directory.storage)
    }

    /// Whether the dir may have files that `settle` takes away. Changes nothing.
    package static func maySettle(
        _ dataDirectory: String, walPath: String, storage: IO, within memory: MemoryCeiling
    ) -> Bool {
        RunNote(dataDirectory, storage: storage).showsEarlierCopy
            || (try? RestoredLog(walPath, storage: storage, within: memory))?.hasOtherSegments
                == false
    }

    /// Whether the log is a restore by etcd's tool on which no member has started. Changes nothing.
    package static func holdsRestoreByEtcd(
        walPath: String, storage: IO, within memory: MemoryCeiling
    ) -> Bool {
        guard let log = try? RestoredLog(walPath, storage: storage, within: memory) else {
            return false
        }
        return log.snapshot.format == .etcd && !log.wasStarted
    }

    /// Returns whether the log is from a restore, so that `settle` drops the mark and the notes.
    /// Throws if it refuses that restore. Changes nothing.
    package static func acceptsRestore(
        in memberPath: String, walPath: String, storage: IO, within memory: MemoryCeiling
    ) throws(RecoveryError) -> Bool {
        guard let log = try? RestoredLog(walPath, storage: storage, within: memory) else {
            return false
        }
        try log.checkIsWhole(in: memberPath, storage: storage)
        return try log.replacesMark(in: memberPath, storage: storage, within: memory)
    }

    private var storage: IO { directory.storage }

    /// Blocks. Changes nothing in a dir that only its member has written.
    package func settle() throws(RecoveryError) {
        if let log = try RestoredLog(directory.walPath, storage: storage, within: options.memory) {
            try settleRestore(log)
        }
        if let end = try endOfEtcdsLog() { return try settleEtcdsFiles(logEndingAt: end) }
        if RunNote(directory.path, storage: storage).showsEarlierCopy { try settleEarlierCopy() }
    }

    // MARK: A restore

    private func settleRestore(_ log: RestoredLog) throws(RecoveryError) {
        try log.checkIsWhole(in: directory.memberPath, storage: storage)
        guard
            try log.replacesMark(
                in: directory.memberPath, storage: storage, within: options.memory)
        else { return }
        options.logger.notice(
            "the log is from a restore, so the previous member's metadata is discarded")
        try setAside(
            try names().filter { $0 != log.snapshot }, because: "it is not part of the restore")
        // A mark at the snapshot is this restore's own, from a start without a quorum.
        if try appliedIndex() > log.snapshot.index { try dropHistory() }
        try RecoveryError.disk(SharedLogFile(in: directory.memberPath, storage: storage).remove)
        try dropEarlierRun(hasOwnDatabase: log.snapshot.format == .etcd)
    }

    /// The vote record stays, as a higher term is always safe. The mark is last, because it shows
    /// that something is left to drop.
    private func dropEarlierRun(hasOwnDatabase: Bool) throws(RecoveryError) {
        try RecoveryError.disk { () throws(StorageError) in
            for note in DataDirectoryNote.allCases { try directory.remove(note) }
            // A start could import a database under these names.
            for name in directory.etcdDatabases
            where name == .imported || (name == .current && !hasOwnDatabase) {
                try directory.renameEtcdDatabase(name, to: .unused)
            }
            for path in [directory.knownKvdPeersPath, directory.markPath]
            where try storage.kind(of: path) != nil { try storage.remove(path) }
            try storage.syncDirectory(directory.memberPath)
        }
    }

    private func dropHistory() throws(RecoveryError) {
        try RecoveryError.disk { () throws(StorageError) in
            try HistoryFile(in: directory.memberPath, storage: storage).remove()
        }
    }

    /// After a start with `--wal-dir`: renames a restored log that was copied from `member/wal`. A
    /// start without the flag would take it for a new restore, and drop all later writes.
    package func setAsideCopiedRestore() {
        let usual = "\(directory.memberPath)/wal"
        guard
            (try? RestoredLog(usual, storage: storage, within: options.memory))?.wasStarted == false
        else { return }
        let unused = "\(usual).copied-\(options.unixSeconds)"
        guard (try? storage.rename(usual, to: unused)) != nil else { return }
        try? storage.syncDirectory(directory.memberPath)
        options.logger.warning(
            """
            the restored log in \(usual) is not in use, and is now \(unused). Unless it was copied \
            to \(directory.walPath), the restore has had no effect
            """)
    }

    // MARK: etcd's files

    /// The index of the last entry, or nil if kvd has written to the last segment.
    private func endOfEtcdsLog() throws(RecoveryError) -> UInt64? {
        let scan = try LogScan.survey(
            directory.walPath, storage: storage, from: .max, within: options.memory
        ) { $0.marker == nil }
        guard let scan, !scan.isCutShort, scan.damage.isEmpty, let last = scan.segments.last,
            last.writer != .kvd
        else { return nil }
        return last.indices?.upperBound ?? last.name.firstIndex
    }

    /// etcd knows nothing of kvd's snapshots. Its log can reach their index and term by other
    /// entries.
    private func settleEtcdsFiles(logEndingAt end: UInt64) throws(RecoveryError) {
        let databases = directory.etcdDatabases
        // kvd renames the database, so one under etcd's name has come back since.
        let isPutBack = databases.count > 1 && databases.contains(.current)
        let mark = try appliedIndex()
        // Without that sign, the log may have lost all that kvd wrote. `Recovery` reports it.
        guard isPutBack || mark <= end else { return }
        // Where kvd has never started, its snapshot is from a restore. `Recovery` refuses that mix.
        guard isPutBack || !directory.hasNeverStarted else { return }
        let names = try names()
        let isWhole = try RecoveryError.disk { () throws(StorageError) in
            try storage.list(directory.walPath).contains { WALSegmentName($0)?.sequence == 0 }
        }
        guard isWhole || names.contains(where: { $0.format == .etcd }) else { return }
        try setAside(
            names.filter { $0.format == .kvd }, because: "etcd has written the last log entries")
        guard isPutBack else { return }
        options.logger.warning(
            """
            etcd's files were copied over \(directory.path). The member starts from them, without \
            the writes that kvd accepted here
            """)
        try dropHistory()
        try dropEarlierRun(hasOwnDatabase: true)
    }

    // MARK: An earlier copy

    /// A member with peers must not forget what it has acknowledged, so its files stay as they are.
    private func settleEarlierCopy() throws(RecoveryError) {
        let situation = "an earlier copy of \(directory.path) was copied over it"
        guard let (copy, snapshot, members) = try copiedLog(),
            members == [copy.metadata.memberID]
        else {
            return options.logger.warning(
                """
                \(situation). If its cluster has advanced since, remove this member and add it \
                again with an empty data dir. To roll back all members, restore each from one \
                backup
                """)
        }
        options.logger.warning(
            """
            \(situation). The member starts with the copy's log, which ends at index \
            \(copy.lastIndex). Later writes are lost
            """)
        try setAside(
            try names().filter { $0.index > copy.lastIndex }, because: "it is later than the copy")
        if copy.needsNewSegments {
            try Recovery.replaceLog(by: copy, after: snapshot, directory, options)
        }
        // The copier can have read the mark later than the log.
        try RecoveryError.disk { () throws(StorageError) in
            try AppliedIndexFile(directory, of: copy.metadata.memberID).reset()
        }
    }

    /// Returns nil if no snapshot and the log after it can be read.
    private func copiedLog() throws(RecoveryError) -> (CopiedLog, WALSnapshotRecord, [MemberID])? {
        // The mark is the copy's, and snapshots after it may not be.
        let (applied, names) = (try appliedIndex(), try names())
        let earlier: [SnapshotName?] = names.filter { $0.index <= applied }
        let later: [SnapshotName?] = names.filter { $0.index > applied }.reversed()
        for name in earlier + [nil] + later {
            var loaded: LoadedSnapshot?
            if let name { loaded = try snapshots.loadIfIntact(name, within: options.memory) }
            guard name == nil || loaded != nil else { continue }
            let record = name.map { WALSnapshotRecord(index: $0.index, term: $0.term) } ?? .none
            let copy = try CopiedLog.read(
                directory, after: record, of: loaded?.header?.cluster, mark: nil,
                within: options.memory)
            guard let copy else { continue }
            let members = loaded?.image.metadata.confState.members ?? []
            return (copy, record, ForcedCluster.members(members, after: copy.entries))
        }
        return nil
    }

    // MARK: Files

    private func names() throws(RecoveryError) -> [SnapshotName] {
        try RecoveryError.disk { () throws(StorageError) in try snapshots.list() }
    }

    private func appliedIndex() throws(RecoveryError) -> UInt64 {
        try RecoveryError.disk { () throws(StorageError) in
            try CommitMark.look(at: directory.markPath, storage: storage)?.values.commit ?? 0
        }
    }

    private func setAside(_ names: [SnapshotName], because reason: String) throws(RecoveryError) {
        try snapshots.setAside(names, because: reason, options.logger)
    }
}

extension SnapshotDirectory {
    /// Renames snapshots of another history, so that no later start takes them for this one's.
    func setAside(
        _ names: [SnapshotName], because reason: String, _ logger: Logger
    ) throws(RecoveryError) {
        for name in names {
            logger.warning("snapshot \(name) is set aside as \(name).broken: \(reason)")
            try RecoveryError.disk { () throws(StorageError) in try markBroken(name) }
        }
    }
}
