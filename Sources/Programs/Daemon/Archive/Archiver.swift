import BackupArchive
import Logging
import Platform
import ServerSettings
import Storage
import StorageIO
import Synchronization

/// The threads of `--wal-archive`. Logs and snapshots have their own, so that a large snapshot
/// delays no log. No other thread waits for them, as their target may hang.
///
///     LiveArchive ─Round─▶ kvd-archive ──▶ .klog  ─▶ ArchiveSender ─▶ the operator's command
///                              └▶ kvd-archive-snp ─▶ .ksnap ─▶ ArchiveSender ─┘
final class Archiver: Sendable {
    typealias Rounds = ArchiveRounds<PosixStorage>

    struct Round: Sendable {
        let mark: ArchiveMark
        /// The state of the mark, if `Progress.wantsSnapshot` was set.
        let snapshot: ArchivedState?
    }

    struct Progress: Sendable {
        /// See `ArchiveRounds` for these three.
        var archived: ArchiveMark?
        var vanishedIndex: UInt64?
        var wantsSnapshot = true
        /// Why the last round and the last snapshot beside it failed.
        var failure: String?
        var snapshotFailure: String?
        var fileCount: UInt64 = 0
        var failureCount: UInt64 = 0
        fileprivate var roundCount = 0

        var index: UInt64 { archived?.point.index ?? 0 }
        var isBusy: Bool { roundCount > 0 }
    }

    /// Only the thread `rounds` uses it.
    private final class Own: @unchecked Sendable {
        let rounds: Rounds
        var segments: SegmentSeries<PosixStorage>?

        init(_ rounds: Rounds) { self.rounds = rounds }
    }

    /// A file that cannot be opened for a moment would look lost, and leave a gap.
    private static let storage = PosixStorage(descriptorWait: DescriptorWait.goesOn)

    private let own: Own
    private let rounds = SerialWorker(named: "kvd-archive", .usual)
    private let snapshots = SerialWorker(named: "kvd-archive-snp", .background)
    private let senders: [ArchiveFile.Kind: ArchiveSender]
    private let shared = Mutex(Progress())
    private let states = Mutex<[ArchivedState]>([])
    private let log = Logger(label: "archive")

    init(_ settings: ArchiveSettings, walPath: String, of owner: WALMetadata) {
        own = Own(
            Rounds(
                settings.directory, walPath: walPath, of: owner,
                retention: settings.retention?.inNanoseconds, isSent: settings.command != nil,
                storage: Self.storage))
        var senders: [ArchiveFile.Kind: ArchiveSender] = [:]
        for kind in ArchiveFile.Kind.allCases {
            senders[kind] = settings.command.flatMap(CommandTemplate.init).map {
                ArchiveSender(kind, in: settings.directory, of: owner, by: ArchiveCommand($0))
            }
        }
        self.senders = senders
        rounds.submit { [self] in findSegments(settings, walPath: walPath) }
    }

    var progress: Progress { shared.withLock { $0 } }
    var isSendingLog: Bool { senders[.log]?.isSending ?? false }
    var failureCount: UInt64 {
        senders.values.reduce(progress.failureCount) { $0 + $1.failureCount }
    }

    var failure: String? {
        let progress = progress
        return [
            progress.failure, progress.snapshotFailure, senders[.log]?.failure,
            senders[.snapshot]?.failure,
        ].compactMap(\.self).first
    }

    var commandRemovesFiles: Bool { senders.values.contains(where: \.removesFiles) }

    /// In nanoseconds. A snapshot may take long, so only logs count.
    func unsentAge(now: Int64) -> Int64 { senders[.log]?.waitingSince.map { now - $0 } ?? 0 }

    func start(_ round: Round) {
        shared.withLock { $0.roundCount += 1 }
        if let state = round.snapshot { states.withLock { $0.append(state) } }
        rounds.submit { [self] in
            run(round)
            shared.withLock { $0.roundCount -= 1 }
        }
    }

    func dropStalledSnapshots(now: Int64) {
        guard let state = states.withLock({ $0.first { $0.isStalled(now: now) } }) else { return }
        states.withLock { $0.removeAll { $0 === state } }
        SideThread.run(named: "kvd-garbage") { state.drop() }
    }

    /// Waits some seconds for the last log, and ends the commands. The next start does the rest.
    func finish() {
        let deadline = MachineClock.monotonicNanoseconds + 5_000_000_000
        // The signal that stops this process may have ended the command, too.
        let (logs, failuresMax) = (senders[.log], (senders[.log]?.failureCount ?? 0) + 1)
        while progress.isBusy
            || (logs?.waitingSince != nil && logs?.failureCount ?? 0 <= failuresMax),
            MachineClock.monotonicNanoseconds < deadline
        {
            MachineClock.sleep(nanoseconds: 5_000_000)
        }
        if logs?.waitingSince != nil {
            log.warning("the next start sends the archive's last files")
        }
        for sender in senders.values { sender.stop() }
    }

    // MARK: On the thread of the rounds

    private func findSegments(_ settings: ArchiveSettings, walPath: String) {
        guard Archive.hasSegments(in: settings.directory, Self.storage) else { return }
        // Retention does not remove them, so they would fill the volume.
        if settings.retention == nil {
            own.segments = SegmentSeries(
                settings.directory, walPath: walPath, storage: Self.storage)
        }
        guard own.segments != nil else { return warnOfSegments() }
        log.notice("continuing the .wal.lz4 files of kvd before 0.4 in \(settings.directory)")
    }

    /// A job that was written for them would go on without an error, and copy nothing.
    private func warnOfSegments() {
        log.warning(
            """
            the archive has .wal.lz4 files from kvd before 0.4, and no more are added. A job that \
            copies the archive must include its subdirectories: see --wal-archive-command
            """)
    }

    private func extendSegments() throws(BackupError) {
        let wasWhole = own.segments?.lacksSnapshot == false
        defer {
            if wasWhole, own.segments?.lacksSnapshot == true {
                log.warning(
                    """
                    the .wal.lz4 files of the archive lack the entries that a leader's snapshot \
                    has replaced. To restore a later point, copy the archive's subdirectories too
                    """)
            }
        }
        guard try own.segments?.extend() == false else { return }
        own.segments = nil
        warnOfSegments()
    }

    private func run(_ round: Round) {
        var job: Rounds.SnapshotJob?
        do throws(BackupError) {
            job = try own.rounds.run(to: round.mark, round.snapshot, report)
            try extendSegments()
            note(nil, in: \.failure)
        } catch {
            note("\(error)", in: \.failure)
        }
        publish()
        if let job { write(job) } else if let state = round.snapshot { forget(state) }
    }

    private func publish() {
        let (archived, vanished) = (own.rounds.archived, own.rounds.vanishedIndex)
        let wants = own.rounds.wantsSnapshot
        shared.withLock {
            ($0.archived, $0.vanishedIndex, $0.wantsSnapshot) = (archived, vanished, wants)
        }
    }

    private func report(_ event: Rounds.Event) {
        switch event {
        case .wrote(let file, let folder): wrote(file, in: folder)
        case .gap(let reason): log.warning("\(reason). The archive continues with a new snapshot")
        case .pruned(let count):
            log.info("removed \(count) files that are older than the retention period")
        case .notPruned(let error): log.warning("old files could not be removed: \(error)")
        }
    }

    private func write(_ job: Rounds.SnapshotJob) {
        snapshots.submit { [self] in
            var bytes: Int?
            do throws(BackupError) {
                bytes = try job.write()
                wrote(job.file, in: job.folder)
            } catch {
                note("\(error)", in: \.snapshotFailure)
            }
            // With this thread's priority, the engine could wait long for malloc's lock.
            rounds.submit { [self] in forget(job.state) }
            // Each attempt may fill the volume, which the logs need.
            if bytes == nil { MachineClock.sleep(nanoseconds: 30_000_000_000) }
            rounds.submit { [self, bytes] in
                own.rounds.finish(job, bytes: bytes, report)
                publish()
            }
        }
    }

    // MARK: On any thread

    private func wrote(_ file: ArchiveFile, in folder: ArchiveFolder<PosixStorage>) {
        shared.withLock { $0.fileCount += 1 }
        if file.kind == .snapshot {
            log.info("archived a snapshot as \(folder.path(of: file))")
            note(nil, in: \.snapshotFailure)
        }
        for sender in senders.values { sender.send(file, in: folder) }
    }

    private func forget(_ state: ArchivedState) {
        states.withLock { $0.removeAll { $0 === state } }
        state.drop()
    }

    /// Logs the beginning and the end of a run of failures.
    private func note(_ failure: String?, in field: WritableKeyPath<Progress, String?>) {
        let last = shared.withLock { progress in
            if failure != nil { progress.failureCount += 1 }
            return exchange(&progress[keyPath: field], with: failure)
        }
        if let failure, last == nil { log.error("cannot write to the archive: \(failure)") }
        if failure == nil, last != nil { log.notice("the archive can be written again") }
    }
}
