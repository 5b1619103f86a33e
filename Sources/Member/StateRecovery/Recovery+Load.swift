import Logging
import RaftModel
import StateMachine
import Storage
import StorageIO

extension Recovery {
    /// Loads the newest snapshot that is intact and that the log contains, and the log after it.
    static func load(
        _ directory: DataDirectory<IO>, _ options: Options
    ) throws(RecoveryError) -> Recovery {
        let snapshots = SnapshotDirectory(directory.snapPath, storage: directory.storage)
        let names = try RecoveryError.disk { () throws(StorageError) in
            try snapshots.removeTemporaries()
            return try snapshots.list()
        }
        var passedOver: [SnapshotName] = []
        for name in names {
            let verification = LogVerification(
                of: directory, after: WALSnapshotRecord(index: name.index, term: name.term),
                snapshotBytes: fileBytes(of: name, snapshots), options.logger)
            let loaded: LoadedSnapshot
            do throws(SnapshotLoadError) { loaded = try snapshots.load(name) } catch {
                try setAside(name, error, snapshots, options.logger)
                continue
            }
            guard let (wal, log) = try openLog(verification, after: name, directory, options)
            else {
                passedOver.append(name)
                continue
            }
            try checkCluster(loaded, name, log, directory)
            options.logger.info(
                "loaded snapshot \(name): \(loaded.image.keyCounts) at index \(name.index)")
            var found = try Recovery(loaded, wal, log, directory, options)
            try found.checkRestoreIsWhole(name, directory)
            found.passedOver = passedOver
            return found
        }
        let (wal, log) = try RecoveryError.log { () throws(WALError) in
            let verification = LogVerification(
                of: directory, after: .none, snapshotBytes: 0, options.logger)
            return try WAL.open(verification.finish(), in: directory, options: options.wal)
        }
        var found = try Recovery(nil, wal, log, directory, options)
        found.passedOver = passedOver
        return found
    }

    private init(
        _ loaded: LoadedSnapshot?, _ wal: WAL<IO>, _ log: RecoveredLog,
        _ directory: DataDirectory<IO>, _ options: Options
    ) throws(RecoveryError) {
        state = MemberState(options: options.store)
        if let loaded { state.restore(loaded.image, monotonic: options.monotonic) }
        // Another member's wall clock can differ from this one's.
        if let header = loaded?.header, header.member == log.metadata.memberID {
            state.clock.snapshotWasWritten(atWall: header.createdAt)
        }
        state.logOrigin = LogOrigin(
            lastIndex: log.lastIndex, isEtcds: log.report.writer != .kvd,
            writtenAt: options.logWrittenAt)
        snapshot = loaded?.image.metadata ?? SnapshotMetadata()
        replayed = ReplayedLog(after: snapshot, state, member: log.metadata.memberID)
        snapshotStateBytes = loaded?.stateBytes ?? 0
        hasOwnSnapshot = loaded?.header != nil
        (self.wal, self.log) = (wal, log)
        let storage = directory.storage
        (vote, isRejoining, isFounding) = try RecoveryError.disk { () throws(StorageError) in
            let isJoining = try directory.has(.joining)
            if isJoining, log.lastIndex > 0 { try directory.remove(.joining) }
            let isRejoining = try directory.has(.rejoining)
            let vote = try VoteRecord.open(
                directory.votePath, storage: storage, member: log.metadata.memberID)
            return (vote, isRejoining, log.lastIndex == 0 && !isRejoining && !isJoining)
        }
    }

    /// Returns nil if the log does not contain the snapshot. The member stopped while it took the
    /// snapshot over from a leader, so an older one and the log are all that it ever acknowledged.
    private static func openLog(
        _ verification: LogVerification<IO>, after name: SnapshotName,
        _ directory: DataDirectory<IO>, _ options: Options
    ) throws(RecoveryError) -> (WAL<IO>, RecoveredLog)? {
        do throws(WALError) {
            let (wal, log) = try WAL.open(
                verification.finish(), in: directory, options: options.wal)
            return (wal, log)
        } catch {
            guard error.concernsOnlyTheSnapshot else { throw RecoveryError(error) }
            options.logger.warning("snapshot \(name) is passed over: \(error.problem)")
            return nil
        }
    }

    /// The snapshot may be another member's, because leaders send theirs, but not another
    /// cluster's.
    private static func checkCluster(
        _ loaded: LoadedSnapshot, _ name: SnapshotName, _ log: RecoveredLog,
        _ directory: DataDirectory<IO>
    ) throws(RecoveryError) {
        guard let cluster = loaded.header?.cluster, cluster != log.metadata.clusterID else {
            return
        }
        throw RecoveryError(
            "etcdserver",
            """
            \(directory.snapPath)/\(name) is of cluster \(cluster), but the log in \
            \(directory.walPath) of cluster \(log.metadata.clusterID): one of the two does not \
            belong here. Move the snapshot out of the dir, or check --data-dir and --wal-dir
            """)
    }

    /// A restored snapshot can have the index and term of an entry in the old log. Its own log
    /// names it.
    private func checkRestoreIsWhole(
        _ name: SnapshotName, _ directory: DataDirectory<IO>
    ) throws(RecoveryError) {
        guard state.hasOnlyUnstartedMembers, name.format == .etcd || !state.v3.view.isEmpty,
            !log.snapshots.contains(where: { $0.index == name.index })
        else { return }
        throw RecoveryError(restored: "\(directory.snapPath)/\(name)", besideOldLogOf: directory)
    }

    /// Returns 0 for a file that cannot be read. Its load reports why.
    private static func fileBytes(of name: SnapshotName, _ snapshots: SnapshotDirectory<IO>) -> Int
    {
        (try? snapshots.storage.open(snapshots.path(of: name), for: .reading).sizeBytes()) ?? 0
    }

    /// Renames a damaged snapshot as etcd does, so that no later start reads it.
    private static func setAside(
        _ name: SnapshotName, _ error: SnapshotLoadError, _ snapshots: SnapshotDirectory<IO>,
        _ logger: Logger
    ) throws(RecoveryError) {
        guard case .damaged(let problem) = error else {
            throw RecoveryError("etcdserver", "\(error)")
        }
        logger.error("snapshot \(name) is damaged and set aside as \(name).broken: \(problem)")
        try RecoveryError.disk { () throws(StorageError) in try snapshots.markBroken(name) }
    }
}
