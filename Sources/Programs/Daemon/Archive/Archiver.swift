import DataDirTools
import Dispatch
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
    struct Round: Sendable {
        let mark: ArchiveMark
        /// See `MemberState.historyNumber`.
        let historyNumber: UInt64
        /// The state of the mark, if `Progress.wantsSnapshot` was set.
        let snapshot: ArchivedState?
    }

    struct Progress: Sendable {
        /// The last archived entry, and the hash of the state after it.
        var index: UInt64 = 0
        var contentHash: UInt64?
        var wantsSnapshot = true
        /// Why the last round and the last snapshot beside it failed.
        var failure: String?
        var snapshotFailure: String?
        var fileCount: UInt64 = 0
        var failureCount: UInt64 = 0
        fileprivate var roundCount = 0
        fileprivate var isWritingSnapshot = false

        var isBusy: Bool { roundCount > 0 }
    }

    /// Only the thread `rounds` uses it.
    private final class Own: @unchecked Sendable {
        let writer: ArchiveWriter<PosixStorage>
        var historyNumber: UInt64 = 0
        var prunedAt: Int64 = 0

        init(_ writer: ArchiveWriter<PosixStorage>) { self.writer = writer }
    }

    private let own: Own
    /// In nanoseconds; nil keeps all files.
    private let retention: Int64?
    private let rounds = SerialWorker(named: "kvd-archive", .usual)
    private let snapshots = SerialWorker(named: "kvd-archive-snp", .background)
    private let senders: [ArchiveFile.Kind: ArchiveSender]
    private let shared = Mutex(Progress())
    private let states = Mutex<[ArchivedState]>([])
    private let log = Logger(label: "archive")

    private static let day: Int64 = 86_400_000_000_000

    init(_ settings: ArchiveSettings, walPath: String, of owner: WALMetadata, _ continues: Bool) {
        own = Own(
            ArchiveWriter(
                settings.directory, walPath: walPath, of: owner, continuesFolder: continues,
                storage: PosixStorage()))
        retention = settings.retention?.inNanoseconds
        var senders: [ArchiveFile.Kind: ArchiveSender] = [:]
        for kind in ArchiveFile.Kind.allCases {
            senders[kind] = settings.command.flatMap(ArchiveCommand.init).map {
                ArchiveSender(kind, in: settings.directory, of: owner, by: $0)
            }
        }
        self.senders = senders
        rounds.submit { [self] in warnOfSegments(in: settings.directory) }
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

    /// In nanoseconds. A snapshot may take long, so only logs count.
    func unsentAge(now: Int64) -> Int64 { senders[.log]?.waitingSince.map { now - $0 } ?? 0 }

    func start(_ round: Round) {
        shared.withLock { $0.roundCount += 1 }
        if let state = round.snapshot { states.withLock { $0.append(state) } }
        rounds.submit { [self] in
            do throws(DumpError) {
                try run(round)
                note(nil, in: \.failure)
            } catch {
                if let state = round.snapshot { forget(state) }
                note("\(error)", in: \.failure)
            }
            shared.withLock { $0.roundCount -= 1 }
        }
    }

    func dropStalledSnapshots(now: Int64) {
        guard let state = states.withLock({ $0.first { $0.isStalled(now: now) } }) else { return }
        states.withLock { $0.removeAll { $0 === state } }
        DispatchQueue.global(qos: .utility).async { state.drop() }
    }

    /// Waits some seconds for the last log, and ends the commands. The next start does the rest.
    func finish() {
        let deadline = MachineClock.monotonicNanoseconds + 5_000_000_000
        while progress.isBusy || isSendingLog, MachineClock.monotonicNanoseconds < deadline {
            MachineClock.sleep(nanoseconds: 5_000_000)
        }
        for sender in senders.values { sender.stop() }
    }

    // MARK: On the thread of the rounds

    /// A job that was written for them would go on without an error, and copy nothing.
    private func warnOfSegments(in directory: String) {
        guard ArchivedSegments.exist(in: directory, PosixStorage()) else { return }
        log.warning(
            """
            \(directory) has .wal.lz4 files of a kvd before 0.4, and gets no more of them. A job \
            that copies the archive has to take its folders, too: see --wal-archive-command
            """)
    }

    private func run(_ round: Round) throws(DumpError) {
        let (writer, mark) = (own.writer, round.mark)
        if own.historyNumber != round.historyNumber {
            writer.abandonFolder()
        }
        own.historyNumber = round.historyNumber
        let now = mark.header.createdAt
        let ageMax = min(Self.day, (retention ?? .max) / 2)
        switch try writer.append(through: mark) {
        case .wrote(let file): wrote(file, in: writer.folder)
        case .unchanged: break
        case .needsSnapshot(let reason):
            if let reason { log.warning("\(reason). The archive goes on with a new snapshot") }
            shared.withLock { $0.wantsSnapshot = true }
            guard let state = round.snapshot else { return }
            wrote(try writer.begin(at: mark, state.next), in: writer.folder)
        }
        shared.withLock { ($0.index, $0.contentHash) = (mark.point.index, mark.header.contentHash) }
        var isDue = writer.wantsSnapshot(now: now, ageMax: ageMax) && !progress.isWritingSnapshot
        if let state = round.snapshot {
            if isDue, let folder = writer.folder {
                write(state, as: mark.snapshotFile, into: folder)
                isDue = false
            } else {
                forget(state)
            }
        }
        shared.withLock { [isDue] in $0.wantsSnapshot = isDue }
        prune(now: now)
    }

    private func write(
        _ state: ArchivedState, as file: ArchiveFile, into folder: ArchiveFolder<PosixStorage>
    ) {
        shared.withLock { $0.isWritingSnapshot = true }
        snapshots.submit { [self] in
            do throws(DumpError) {
                let bytes = try folder.write(file, state.next)
                wrote(file, in: folder)
                note(nil, in: \.snapshotFailure)
                rounds.submit { [self] in own.writer.noteSnapshot(file, bytes: bytes) }
            } catch {
                forget(state)
                note("\(error)", in: \.snapshotFailure)
                // Each attempt may fill the volume, which the logs need.
                MachineClock.sleep(nanoseconds: 30_000_000_000)
            }
            forget(state)
            rounds.submit { [self] in shared.withLock { $0.isWritingSnapshot = false } }
        }
    }

    private func prune(now: Int64) {
        guard let retention, let folder = own.writer.folder,
            now - own.prunedAt >= min(Self.day / 24, retention / 4)
        else { return }
        own.prunedAt = now
        do throws(DumpError) {
            let count = try folder.prune(before: now - retention, keepsUnsent: !senders.isEmpty)
            if count > 0 { log.info("removed \(count) files that are older than the retention") }
        } catch {
            log.warning("old files could not be removed: \(error)")
        }
    }

    // MARK: On any thread

    private func wrote(_ file: ArchiveFile, in folder: ArchiveFolder<PosixStorage>?) {
        guard let folder else { return }
        shared.withLock { $0.fileCount += 1 }
        if file.kind == .snapshot { log.info("archived a snapshot as \(folder.path(of: file))") }
        senders[file.kind]?.send(file, in: folder)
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
