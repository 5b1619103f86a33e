import Cluster
import DataDirTools
import MemberEngine
import Monitoring
import Platform
import RaftModel
import ServerSettings
import StateMachine
import Storage
import StorageIO

/// The part of `--wal-archive` on the engine's event loop. It only tells the `Archiver` how far the
/// state is, so a target that is slow, full or gone stops no write.
final class LiveArchive {
    let archiver: Archiver
    private let engine: Engine
    private let log: LogWriter<PosixStorage>
    private let identity: WALMetadata
    private let interval: Int64
    /// The next round, which waits until its entries are durable.
    private var waiting: Archiver.Round?
    /// Monotonic nanoseconds.
    private var startedAt = Int64.min / 2
    /// A lower bound of the oldest change that the archive lacks; nil if it lacks none.
    private var changedAt: Int64?
    private var archivedIndex: UInt64 = 0
    private var segmentsAtArchivedIndex: UInt64 = 0
    /// The member and the archive may each need the log after an index.
    private var release = (wanted: UInt64(0), done: UInt64(0))
    /// The rules of a shared log, and the number of their changes.
    private var rules: (last: SharedLog, changeCount: UInt64)
    var pressure = SpacePressure.none

    /// SYNCs alone are archived so seldom, in nanoseconds.
    private static let idleInterval: Int64 = 60_000_000_000
    /// The log waits for the archive until it has grown by so many segments.
    private static let heldSegmentsMax: UInt64 = 16

    init(
        _ settings: ArchiveSettings, _ engine: Engine, _ log: LogWriter<PosixStorage>,
        walPath: String, continuesFolder: Bool
    ) {
        (self.engine, self.log, interval) = (engine, log, settings.interval.inNanoseconds)
        rules = (engine.state.v3.sharedLog, 0)
        identity = WALMetadata(memberID: engine.memberID, clusterID: engine.clusterID)
        archiver = Archiver(settings, walPath: walPath, of: identity, continuesFolder)
    }

    func tick() {
        let (now, progress) = (MachineClock.monotonicNanoseconds, archiver.progress)
        if progress.index != archivedIndex {
            (archivedIndex, segmentsAtArchivedIndex) = (progress.index, log.metrics.segmentCount)
            changedAt = startedAt
        }
        let hasChanged = progress.contentHash != engine.state.contentHash
        changedAt = hasChanged && (isCurrent || progress.index > 0) ? changedAt ?? now : nil
        archiver.dropStalledSnapshots(now: now)
        if waiting == nil, !progress.isBusy, isDue(now - startedAt, hasChanged, progress) {
            waiting = makeRound(progress)
            if waiting != nil { startedAt = now }
        }
        if let round = waiting, engine.durablyAppliedIndex >= round.mark.point.index {
            waiting = nil
            archiver.start(round)
        }
        releaseLog(through: release.wanted)
    }

    /// Archives the rest at a stop. `Archiver.finish` waits for it.
    func flush() {
        guard let round = makeRound(archiver.progress),
            engine.durablyAppliedIndex >= round.mark.point.index
        else { return }
        archiver.start(round)
    }

    private func isDue(_ age: Int64, _ hasChanged: Bool, _ progress: Archiver.Progress) -> Bool {
        guard hasChanged || progress.wantsSnapshot || progress.failure != nil else {
            return age >= max(interval, Self.idleInterval)
        }
        // A slow command gets fewer and larger files, or it would never catch up.
        return age >= (archiver.isSendingLog ? max(interval, Self.idleInterval / 2) : interval)
    }

    /// Whether the state is the cluster's present one. A snapshot is named by the present time.
    private var isCurrent: Bool {
        engine.standing == .caughtUp && engine.isHealthy
            && engine.commitIndex < engine.appliedIndex + 10_000
    }

    private func makeRound(_ progress: Archiver.Progress) -> Archiver.Round? {
        let state = engine.state
        guard !state.isWithinEntry, !state.lacksKeys, !engine.needsStateTransfer,
            state.appliedIndex > 0, isCurrent || progress.index > 0
        else { return nil }
        let mark = ArchiveMark(state, of: identity, now: WallClock.unixNanoseconds)
        // A restore follows the rules of its snapshot, so it cannot pass a change of them.
        let shared = state.v3.sharedLog
        if shared.release != nil,
            (shared.release, shared.flags) != (rules.last.release, rules.last.flags)
        {
            rules = (shared, rules.changeCount + 1)
        }
        let hasSnapshot = progress.wantsSnapshot && isCurrent
        return Archiver.Round(
            mark: mark, historyNumber: state.historyNumber + rules.changeCount,
            snapshot: hasSnapshot ? ArchivedState(state.image(), mark.header) : nil)
    }

    /// Releases the log that the archive has, too. A full disk goes before a gap in the archive.
    func releaseLog(through index: UInt64) {
        release.wanted = index
        guard index > release.done else { return }
        let holds =
            pressure < .tight && !engine.isDiskFull
            && log.metrics.segmentCount - segmentsAtArchivedIndex < Self.heldSegmentsMax
        let kept = min(archivedIndex, ArchiveWriter<PosixStorage>.comparedCount)
        let allowed = holds ? min(index, archivedIndex - kept) : index
        guard allowed > release.done else { return }
        release.done = allowed
        log.release(through: allowed)
    }

    // MARK: Reports

    /// The age of the oldest change that is not in the archive, or that the command has not sent.
    var lagSeconds: Double {
        let now = MachineClock.monotonicNanoseconds
        return Double(max(changedAt.map { now - $0 } ?? 0, archiver.unsentAge(now: now))) / 1e9
    }

    var problems: [Problem] {
        let lag = lagSeconds
        let failure = archiver.failure
        guard failure != nil || lag > 2 * Double(interval) / 1e9 + 10 else { return [] }
        return [
            Problem(
                "archive",
                "the archive is \(Int(lag)) s behind: \(failure ?? "its target is slow")",
                help: "check --wal-archive and --wal-archive-command, and this member's log. "
                    + "Writes go on, and the archive catches up by itself")
        ]
    }
}
