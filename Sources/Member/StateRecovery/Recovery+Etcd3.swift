import Logging
import Platform
import RaftModel
import StateMachine
import Storage
import StorageIO
import V3Store

/// The first start on the data dir of an etcd 3 with v3 data.
///
///     import ─▶ the committed entries ─▶ a snapshot of kvd ─▶ the log names it ─▶ the member runs
///
/// A crash before the snapshot has its name leaves etcd's files, and the next start begins again.
/// Afterwards kvd 0.2 refuses the dir. Raft's log begins at the snapshot, so a new member gets
/// that and not etcd's entries.
extension EtcdImport {
    /// Returns whether v3 data were imported into `state`, which is that of a `StartingPoint`.
    static func run(
        into state: MemberState, isSnapshotOwn: Bool, _ directory: DataDirectory<some FileStorage>,
        within memory: MemoryCeiling, _ logger: Logger
    ) throws(RecoveryError) -> Bool {
        guard isOpen(for: state),
            let source = try EtcdImport(
                snapPath: directory.snapPath, walPath: directory.walPath,
                after: Base(index: state.appliedIndex, isOwn: isSnapshotOwn),
                storage: directory.storage, within: memory),
            source.fate == .imported
        else { return false }
        try source.checkIsOwn(directory)
        logger.notice("importing the v3 data of \(source.databasePath)")
        var pace = ProgressPace()
        try source.load(into: state, storage: directory.storage, within: memory) { read, total in
            if pace.isDue() { logger.info("importing: \(read >> 20) of up to \(total >> 20) MB") }
        }
        return true
    }

    /// A member that has continued a database has renamed it and saved a snapshot. So a dir with
    /// neither has got another `snap` since, on which the log must not be replayed.
    private func checkIsOwn(_ directory: DataDirectory<some FileStorage>) throws(RecoveryError) {
        let names = try RecoveryError.disk { () throws(StorageError) in
            try directory.storage.list(directory.snapPath)
        }
        guard isAdopted, directory.etcdDatabases == [.current],
            !names.contains(where: { $0.hasSuffix(".ksnap") || $0.hasSuffix(".broken") }),
            RunNote(directory.path, storage: directory.storage).exists
        else { return }
        throw RecoveryError(restored: databasePath, besideOldLogOf: directory)
    }
}

extension Recovery {
    /// Saves the state after the committed entries.
    mutating func saveImport(
        _ directory: DataDirectory<IO>, _ options: Options
    ) throws(RecoveryError) {
        guard state.v3.isOn, replayed.stop == nil, replayed.end.index > 0 else { return }
        let image = state.image(confState: replayed.end.confState)
        let header = SnapshotHeader(
            image, member: log.metadata.memberID, cluster: log.metadata.clusterID,
            createdAt: state.clock.syncedAtWall ?? options.unixSeconds &* 1_000_000_000)
        let file = try Self.save(image, header, in: directory, options.logger)
        try RecoveryError.log { [wal] () throws(WALError) in
            try wal.append(WALSnapshotRecord(index: image.index, term: image.term))
            try wal.sync()
        }
        (snapshot, snapshotStateBytes, hasOwnSnapshot) = (
            image.metadata, Int(file.stateBytes), true
        )
        replayed = ReplayedLog(after: snapshot, state, member: log.metadata.memberID)
        let (keys, users) = (image.v3.keys, image.v3.users)
        options.logger.notice(
            """
            imported \(keys.keyCount) v3 keys at revision \(keys.revision), \(keys.leaseCount) \
            leases and \(users.users.count) users, and saved them as \(header.name). The log has \
            \(log.entries.count) further entries
            """)
    }

    private static func save(
        _ image: StateImage, _ header: SnapshotHeader, in directory: DataDirectory<IO>,
        _ logger: Logger
    ) throws(RecoveryError) -> SnapshotFile {
        let (urgency, pace) = (SnapshotUrgency(), SleepingLock(ProgressPace()))
        urgency.hurry()
        let snapshots = SnapshotDirectory(directory.snapPath, storage: directory.storage)
        do throws(SnapshotError) {
            return try SnapshotSave(
                image, header, in: snapshots, pace: .unlimited, urgency: urgency
            )
            .run {
                if pace.withLock({ $0.isDue() }) {
                    logger.info("saving the imported data: \(Int(urgency.progress * 100)) %")
                }
                return true
            }.file
        } catch {
            let cause: StorageError? =
                if case .storage(let cause) = error.code { cause } else { nil }
            throw RecoveryError(
                "etcdserver", "the imported v3 data cannot be saved: \(error)", storage: cause)
        }
    }
}
