import Cluster
import Logging
import RaftModel
import StateMachine
import Storage
import StorageIO

/// The snapshot and the log that a member goes on from: the newest snapshot that is intact and that
/// the log contains, or none. `Recovery` and `StartPreview` both begin here. Changes no file.
struct StartingPoint<IO: FileStorage> {
    let verified: WAL<IO>.Verified
    /// The state of the snapshot.
    let state: MemberState
    /// Its index is 0 if there is none.
    let snapshot: SnapshotMetadata
    let snapshotStateBytes: Int
    /// Whether the snapshot is one of kvd's.
    let hasOwnSnapshot: Bool
    /// The snapshots that are newer than `snapshot`, and that the log does not contain.
    let passedOver: [SnapshotName]

    /// - Parameter onDamage: is called for each snapshot that is damaged, with its problem.
    static func find(
        among names: [SnapshotName], in directory: DataDirectory<IO>,
        _ options: Recovery<IO>.Options,
        onDamage: (SnapshotName, String) throws(RecoveryError) -> Void
    ) throws(RecoveryError) -> StartingPoint {
        let point = try search(among: names, in: directory, options, onDamage: onDamage)
        try point.checkSkipsNoRestore(directory, within: options.memory)
        try point.checkLogIsOwn(directory)
        return point
    }

    private static func search(
        among names: [SnapshotName], in directory: DataDirectory<IO>,
        _ options: Recovery<IO>.Options,
        onDamage: (SnapshotName, String) throws(RecoveryError) -> Void
    ) throws(RecoveryError) -> StartingPoint {
        let snapshots = SnapshotDirectory(directory.snapPath, storage: directory.storage)
        var passedOver: [SnapshotName] = []
        // The member stopped while it took such a snapshot over from a leader, so an older one and
        // the log are all that it ever acknowledged.
        func passesOver(_ name: SnapshotName, _ verification: LogVerification<IO>) -> Bool {
            guard let error = verification.missingSnapshot() else { return false }
            options.logger.warning("snapshot \(name) is skipped: \(error.problem)")
            passedOver.append(name)
            return true
        }
        let mark = try? CommitMark.look(at: directory.markPath, storage: directory.storage)
        for name in names {
            let verification = LogVerification(
                of: directory, after: WALSnapshotRecord(index: name.index, term: name.term),
                snapshotBytes: snapshots.fileBytes(of: name), options)
            // A snapshot that this member never applied may not fit into its memory.
            if name.index > mark?.values.commit ?? 0, passesOver(name, verification) { continue }
            let loaded: LoadedSnapshot
            do throws(SnapshotLoadError) {
                loaded = try snapshots.load(name, within: options.memory) {
                    options.logger.info("loading snapshot \(name): \($0 >> 20) MB of keys so far")
                }
            } catch {
                if case .memoryShortage = error {
                    if passesOver(name, verification) { continue }
                    throw .memoryShortage
                }
                guard case .damaged(let problem) = error else {
                    throw RecoveryError(error)
                }
                try onDamage(name, problem)
                continue
            }
            if passesOver(name, verification) { continue }
            let verified = try RecoveryError.log(within: options.memory) { () throws(WALError) in
                try verification.finish()
            }
            try checkCluster(loaded, name, verified.log, directory)
            options.logger.info(
                "loaded snapshot \(name): \(loaded.image.keyCounts) at index \(name.index)")
            let point = try StartingPoint(loaded, verified, passedOver, options)
            try point.checkRestoreIsWhole(name, directory)
            return point
        }
        let verified = try RecoveryError.log(within: options.memory) { () throws(WALError) in
            try LogVerification(of: directory, after: .none, snapshotBytes: 0, options).finish()
        }
        if verified.log.lastIndex == 0, mark?.values.commit ?? 0 == 0, let name = passedOver.first {
            try checkIsNoRestore(name, directory)
        }
        return try StartingPoint(nil, verified, passedOver, options)
    }

    /// An empty log founds a cluster. An interrupted restore can leave one beside its snapshot, and
    /// that cluster would have none of the keys.
    private static func checkIsNoRestore(
        _ name: SnapshotName, _ directory: DataDirectory<IO>
    ) throws(RecoveryError) {
        let isLeaders = try RecoveryError.disk { () throws(StorageError) in
            try directory.has(.joining) ? true : directory.has(.rejoining)
        }
        guard name.format == .kvd, !isLeaders else { return }
        throw RecoveryError(
            "etcdserver",
            """
            \(directory.snapPath)/\(name) has data, but the log in \(directory.walPath) is empty, \
            as after an interrupted restore. Move \(directory.memberPath) out of the data dir, and \
            restore again
            """)
    }

    private init(
        _ loaded: LoadedSnapshot?, _ verified: WAL<IO>.Verified, _ passedOver: [SnapshotName],
        _ options: Recovery<IO>.Options
    ) throws(RecoveryError) {
        let log = verified.log
        self.verified = verified
        state = MemberState(options: options.store)
        try loaded?.restore(into: state, monotonic: options.monotonic, within: options.memory)
        // Another member's wall clock can differ from this one's.
        if let header = loaded?.header, header.member == log.metadata.memberID {
            state.clock.snapshotWasWritten(atWall: header.createdAt)
        }
        state.logOrigin = LogOrigin(
            lastIndex: log.lastIndex, isEtcds: log.report.writer != .kvd,
            writtenAt: options.logWrittenAt)
        snapshot = loaded?.image.metadata ?? SnapshotMetadata()
        snapshotStateBytes = loaded?.stateBytes ?? 0
        (hasOwnSnapshot, self.passedOver) = (loaded?.header != nil, passedOver)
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
            partialRestore: """
                \(directory.snapPath)/\(name) belongs to cluster \(cluster), but the log in \
                \(directory.walPath) to cluster \(log.metadata.clusterID): one of the two does not \
                belong here. Move the snapshot out of the directory, or check --data-dir and \
                --wal-dir
                """)
    }

    /// A restored snapshot can have the index and term of an entry in the old log. Its own log
    /// names it. The snapshot of an import is no restore's, and a crash can leave it unnamed.
    private func checkRestoreIsWhole(
        _ name: SnapshotName, _ directory: DataDirectory<IO>
    ) throws(RecoveryError) {
        let (history, log) = (state.history, verified.log)
        // A follower that had received the restore's source has only the entries around it. A
        // restored cluster's first leader has a later term. A forced start adds only conf
        // changes, because a restore has no learners.
        let hasOldEntries =
            log.hasSnapshotEntry || log.continuesSnapshotTerm
            || (log.hasEarlierEntries && hasNotBegun(history, in: directory))
        // No log of the restored cluster has the entry at which kvd's restore begins.
        let isAboveOldEntries = history.isRestored(as: name) && hasOldEntries
        let isUnnamed =
            (name.format == .etcd || !state.v3.view.isEmpty) && state.logMode == .own
            && !log.snapshots.contains { $0.index == name.index }
        guard state.hasOnlyUnstartedMembers, isAboveOldEntries || isUnnamed else { return }
        throw RecoveryError(restored: "\(directory.snapPath)/\(name)", besideOldLogOf: directory)
    }

    /// Whether the member has never started, or last ran in the parent history of `restored`.
    private func hasNotBegun(_ restored: ClusterHistory, in directory: DataDirectory<IO>) -> Bool {
        if directory.hasNeverStarted { return true }
        let note = try? HistoryFile(in: directory.memberPath, storage: directory.storage).read()
        return restored.fork.parent != nil && note?.history.name == restored.fork.parent
    }
}

extension ClusterHistory {
    /// Whether kvd's restore has begun this history with that snapshot.
    func isRestored(as name: SnapshotName) -> Bool {
        name.format == .kvd && startHash != 0 && !isByOtherTool && fork.index == name.index
    }
}
