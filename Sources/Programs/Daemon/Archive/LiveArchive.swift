import BackupArchive
import Cluster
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
    /// See `ArchiveRounds.vanishedIndex`.
    private var vanished: (index: UInt64, segmentCount: UInt64)?
    private var times = ObservedTimes()
    private var clock = ClockDoubt()
    /// The last SYNC of a round with changes. Their time is known once the next one is archived.
    private var syncBeforeChanges: Int64?
    /// The member and the archive may each need the log after an index.
    private var release = (wanted: UInt64(0), done: UInt64(0))
    /// The rules of a shared log, and the number of their changes.
    private var rules: (last: SharedLog, changeCount: UInt64)
    var pressure = SpacePressure.none

    /// Time alone is archived so seldom, in nanoseconds. The last SYNC can be ten seconds older,
    /// and the archive still covers the time of a minute ago.
    private static let idleInterval: Int64 = 45_000_000_000
    /// The log waits for the archive until it has grown by so many segments.
    private static let heldSegmentsMax: UInt64 = 16

    init(
        _ settings: ArchiveSettings, _ engine: Engine, _ log: LogWriter<PosixStorage>,
        walPath: String
    ) {
        (self.engine, self.log, interval) = (engine, log, settings.interval.inNanoseconds)
        rules = (engine.state.v3.sharedLog, 0)
        identity = WALMetadata(memberID: engine.memberID, clusterID: engine.clusterID)
        engine.wantsIdleSyncs = true
        archiver = Archiver(settings, walPath: walPath, of: identity)
    }

    func tick() {
        let (now, progress) = (MachineClock.monotonicNanoseconds, archiver.progress)
        if progress.index != archivedIndex {
            (archivedIndex, segmentsAtArchivedIndex) = (progress.index, log.metrics.segmentCount)
            changedAt = startedAt
        }
        if progress.vanishedIndex != vanished?.index {
            vanished = progress.vanishedIndex.map { ($0, log.metrics.segmentCount) }
        }
        if let archived = progress.archived { times.forget(through: archived.point) }
        observeTime(now: now)
        let hasChanged =
            progress.archived?.header.contentHash != engine.state.contentHash
            || progress.archived?.history != engine.state.history
        changedAt = hasChanged && (engine.isCurrent || progress.index > 0) ? changedAt ?? now : nil
        archiver.dropStalledSnapshots(now: now)
        if waiting == nil, !progress.isBusy, isDue(now - startedAt, hasChanged, progress) {
            waiting = makeRound(progress)
            if waiting != nil {
                (startedAt, syncBeforeChanges) = (now, hasChanged ? engine.state.clock.synced : nil)
            }
        }
        if let round = waiting, engine.durablyAppliedIndex >= round.mark.point.index {
            waiting = nil
            archiver.start(round)
        }
        releaseLog(through: release.wanted)
    }

    private func observeTime(now: Int64) {
        guard engine.state.logMode != .own, engine.knowsCommitIndex else { return }
        times.observe(
            commitIndex: engine.commitIndex, monotonic: now, wall: WallClock.unixNanoseconds)
    }

    /// Archives the rest at a stop. `Archiver.finish` waits for it.
    func flush() {
        guard let round = makeRound(archiver.progress),
            engine.durablyAppliedIndex >= round.mark.point.index
        else { return }
        archiver.start(round)
    }

    private func isDue(_ age: Int64, _ hasChanged: Bool, _ progress: Archiver.Progress) -> Bool {
        let isDated = syncBeforeChanges.map { $0 != engine.state.clock.synced } ?? false
        guard hasChanged || isDated || progress.wantsSnapshot || progress.failure != nil else {
            return age >= max(interval, Self.idleInterval)
        }
        // A slow command gets fewer and larger files, or it would never catch up.
        return age >= (archiver.isSendingLog ? max(interval, Self.idleInterval / 2) : interval)
    }

    private func makeRound(_ progress: Archiver.Progress) -> Archiver.Round? {
        let state = engine.state
        guard !state.isWithinEntry, !state.lacksKeys, !engine.needsStateTransfer,
            state.appliedIndex > 0, engine.isCurrent || progress.index > 0
        else { return nil }
        var mark = ArchiveMark(state, of: identity, now: WallClock.unixNanoseconds, times: times)
        mark.clockLead = clock.lead(
            wall: mark.header.createdAt, monotonic: MachineClock.monotonicNanoseconds,
            overCluster: engine.wallClockLead)
        // A restore follows the rules of its snapshot, so it cannot pass a change of them.
        let shared = state.v3.sharedLog
        if shared.release != nil,
            (shared.release, shared.flags) != (rules.last.release, rules.last.flags)
        {
            rules = (shared, rules.changeCount + 1)
        }
        mark.historyNumber += rules.changeCount
        let hasSnapshot = progress.wantsSnapshot && engine.isCurrent
        return Archiver.Round(
            mark: mark, snapshot: hasSnapshot ? ArchivedState(state.image(), mark.header) : nil)
    }

    /// Releases the log that the archive has, too. A full disk goes before a gap in the archive.
    func releaseLog(through index: UInt64) {
        release.wanted = index
        guard index > release.done else { return }
        var allowed = index
        let ends = [(archivedIndex, segmentsAtArchivedIndex), vanished].compactMap(\.self)
        for (end, segmentCount) in ends where pressure < .tight && !engine.isDiskFull {
            guard log.metrics.segmentCount - segmentCount < Self.heldSegmentsMax else { continue }
            allowed = min(allowed, end - min(end, Archiver.Rounds.comparedCount))
        }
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
        guard failure != nil || lag > 2 * Double(interval) / 1e9 + 10 else {
            let removal = Problem(
                "archive", "--wal-archive-command removes the files that it should only copy",
                help: "check that its target has them, and use a command that leaves %p in place. "
                    + "The member writes each file again")
            return archiver.commandRemovesFiles ? [removal] : []
        }
        return [
            Problem(
                "archive",
                "the archive is \(Int(lag)) s behind: \(failure ?? "its target is slow")",
                help: "check --wal-archive and --wal-archive-command, and this member's log. "
                    + "Writes continue, and the archive catches up automatically")
        ]
    }
}
