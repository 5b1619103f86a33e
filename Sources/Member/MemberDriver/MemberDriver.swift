package import Cluster
package import MemberEngine
import Logging
import Platform
import Raft
package import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// A running member. Owns an `Engine` and carries out its effects. This is the only place that
/// knows the order of a member's duties.
///
///     data dir ──▶ MemberStart ──▶ Engine, log, notes         the steps of a start
///                                     │
///     messages, syncs, ticks ──▶ MemberDriver ──▶ MemberIO    log, peers, clients, files, clocks
///                                     │
///                                 DriverFiles                   notes and snapshots; can block
///
/// The driver is synchronous: it starts no thread, reads no clock and opens no socket. `kvd`
/// implements `MemberIO` with threads, files and sockets, `kvd-sim` with virtual time and a faulty
/// disk, and the tests of `MemberEngine` with variables.
///
/// One turn serves everything that arrived since the last one: all requests, all messages, all
/// finished syncs. So batches grow with the load.
package final class MemberDriver<IO: MemberIO> {
    package let engine: Engine
    unowned let io: IO
    let files: DriverFiles<IO.Disk>
    private var effects = Effects()
    private var isTurnScheduled = false
    private var isReleaseScheduled = false
    /// Counts the calls of `turnAfterInput`.
    private var waitNumber: UInt64 = 0
    /// The last batch that went to the log.
    private var submittedSequence: UInt64 = 0
    /// When this batch is durable, a leader's snapshot has replaced the state. A damaged state is
    /// repaired then.
    private(set) var restoringSequence: UInt64?
    /// The last index written to `AppliedIndexFile`, or being written.
    private var notedIndex: UInt64 = 0
    private var isNotingIndex = false
    /// The last value of each note, and when to repeat its failed write.
    private var notes: [DataDirectoryNote: (isSet: Bool, retryAt: Int64?)] = [:]
    /// The term in which this member led at the end of the last turn.
    var leadingTerm: UInt64?
    /// Set while etcd 3's database has its name.
    var takeover: EtcdTakeover?

    // MARK: Snapshots

    /// Followers that wait for the next snapshot, because existing ones are too old.
    var waitingForSnapshot: [Raft.SnapshotWanted] = []
    /// The snapshot files that followers are being sent, or whose transfer failed.
    var offers: [MemberID: SnapshotOffer<IO.Disk>] = [:]
    var feeds = DiskFeeds<IO.Disk>()
    var holds = LogHolds()
    var volume = VolumeWatch()
    /// Counts the snapshots of etcd leaders, to recognize the latest.
    var importCount = 0
    /// `usedBytesWithoutKeys` at the last measurement with keys.
    var usedMaxAfterDrop: Int?
    var unannouncedSince: Int64?

    // MARK: Peers

    /// The abilities that other members have announced since this member started.
    var abilities: [MemberID: PeerAbilities] = [:]
    /// Members that have identified themselves as kvds, in this run or an earlier one.
    var knownKvds: Set<MemberID>
    /// The members in the data dir's note.
    var notedKvds: Set<MemberID>

    /// The members whose `abilities` lack v3: see `isExcluded`. Each turn asks for them.
    var membersWithoutV3: Set<MemberID> = []

    var gate: HistoryGate
    var historyNote: HistoryNote
    var fence = Fence.down
    var contest: Contest
    /// When a member of a restore that has run first asked for this one's vote.
    var firstCanvassedAt: Int64?

    // MARK: A log that is shared with etcd 3

    package weak var etcdIO: (any EtcdPeerIO)?
    var dialect: Etcd3Dialect
    var comparison: EtcdComparison
    var repair = EtcdRepair()
    /// See `sendDatabase`. In monotonic nanoseconds.
    var nextHandOverAt = Int64.min
    /// Set by `giveUp`.
    var hasGivenUp = false
    /// The end of the log at the last tick before this member lacked its keys under an etcd.
    var lastIndexBeforeEtcd: UInt64 = 0
    /// The identity of the last file that was read through after failed transfers.
    var checkedSnapshot: String?

    /// Set during a clean stop.
    var retirement: Retirement?

    /// - Parameters:
    ///   - knownKvds: members that were kvds before this start.
    ///   - claim: as the data dir has it; nil for an inherited history.
    ///   - io: must outlive the driver.
    package init(
        engine: Engine, files: DriverFiles<IO.Disk>, knownKvds: Set<MemberID> = [],
        claim: HistoryClaim? = nil, io: IO
    ) {
        (self.engine, self.files, self.io) = (engine, files, io)
        (self.knownKvds, notedKvds) = (knownKvds, knownKvds)
        let claim = claim ?? HistoryClaim(of: engine.memberID, .settled, in: .inherited)
        (gate, historyNote) = (HistoryGate(claim), HistoryNote(saved: claim))
        contest = Contest(engine.configuration)
        dialect = Etcd3Dialect(
            refusalPause: 3 * engine.configuration.heartbeatInterval.inNanoseconds)
        comparison = EtcdComparison(engine)
        takeover = EtcdTakeover(files.directory.etcdDatabases, isV3On: engine.state.usesV3)
    }

    /// Continues from a start that made `engine`.
    package convenience init(
        _ start: MemberStart<IO.Disk>, engine: Engine, files: DriverFiles<IO.Disk>, io: IO
    ) {
        self.init(
            engine: engine, files: files, knownKvds: start.knownKvds, claim: start.claim, io: io)
        if start.isFenced { recallFence() }
        if start.wantsSnapshot { engine.wantSnapshot(always: true) }
    }

    var log: Logger { engine.configuration.serverLog }
    var ownID: MemberID { engine.configuration.member }

    /// Starts the member. The first turn applies the entries that are known to be committed.
    package func begin() {
        restoreKnownKvds()
        recallResignation()
        if takeover != nil { continueTakeover(before: []) }
        // Further members may follow as the end of the log is applied.
        peersChanged()
        // The tools learn from a snapshot that the log is shared.
        if isBesideEtcd3, engine.snapshotIndex == 0 { engine.wantSnapshot(always: true) }
        recoverPartialSnapshot()
        sweepVolume()
        needsTurn()
    }

    // MARK: Input

    /// Called once a heartbeat interval.
    package func tick() {
        advance()
        if !offers.isEmpty { withdrawOffers() }
        feeds.tick(isLeader: engine.isLeader, now: io.clocks.monotonic)
        releaseLog()
        sweepVolumeIfDue()
        retryNotes()
        contest.tick(now: io.clocks.monotonic)
        updateHistory()
        askNewcomersAgain()
        engine.tick()
        lookForEtcd3()
        if isBesideEtcd3 { tickBesideEtcds() }
        checkThatKeysCanReturn()
        if files.incoming.isArriving { files.incoming.share(engine.state.readView) }
        dropUnannouncedSnapshots()
        noteAppliedIndex()
        needsTurn()
    }

    /// Takes messages from other members.
    package func receive(_ messages: [Message]) {
        advance()
        var messages = excludesMembers ? messages.filter { !isExcluded($0.from) } : messages
        messages = screen(messages)
        if isBesideEtcd3 {
            messages = messages.compactMap { Etcd3Dialect.incoming($0, term: engine.term) }
        }
        for message in messages where message.kind == .snapshot { receiveSnapshot(message) }
        engine.receive(messages)
        needsTurn()
    }

    /// Everything up to and including this batch is durable.
    package func persisted(through sequence: UInt64) {
        engine.persisted(through: sequence)
        if let restoring = restoringSequence, restoring <= sequence {
            restoringSequence = nil
            change(.stateIsVoid, isSet: false)
        }
        needsTurn()
    }

    /// The log reports a full disk, or that there is space again. A new snapshot may free space,
    /// because older snapshots and the log before it are then removed.
    package func diskBecame(full isFull: Bool) {
        advance()
        engine.diskBecame(full: isFull)
        if isFull { engine.wantSnapshot(always: true) }
        sweepVolume()
        needsTurn()
    }

    /// Makes a new snapshot, as is needed if the newest one or the log after it is damaged.
    package func replaceSnapshot() {
        engine.wantSnapshot(always: true)
        needsTurn()
    }

    /// Requests a turn. Must be called after any direct call to `engine`.
    package func needsTurn() {
        guard !isTurnScheduled else { return }
        isTurnScheduled = true
        io.scheduleTurn()
    }

    package func advance() {
        let clocks = io.clocks
        engine.advance(monotonic: clocks.monotonic, wall: clocks.wall)
    }

    // MARK: A turn

    /// Hands out the effects of everything that arrived since the last turn.
    ///
    /// None of them waits for the disk: the engine holds back what depends on unwritten state. The
    /// order only decides what starts first.
    package func turn() {
        isTurnScheduled = false
        advance()
        paceSnapshot()
        engine.pump(into: &effects)
        if takeover != nil { continueTakeover(before: effects.persist) }
        // The log is first, because a sync takes longest.
        for batch in effects.persist { persist(batch) }
        io.note(.logHandedOver)
        // The peers are next, because their answers commit the entries. Messages go out before the
        // members change, so that a removed member still gets the last ones.
        if excludesMembers { effects.messages.removeAll { isExcluded($0.to) } }
        if !gate.newcomers.isEmpty {
            effects.messages = effects.messages.compactMap(gate.newcomers.outgoing)
        }
        if isBesideEtcd3 { effects.messages = translateForEtcds(effects.messages) }
        if !effects.messages.isEmpty { io.send(effects.messages) }
        if effects.peersChanged { peersChanged() }
        if gate.lags(behind: engine.state) { updateHistory() }
        io.deliver(answers: effects.answers, changes: effects.changes)
        // They hold a version of the keys, which the next turn would have to copy around.
        effects.changes.removeAll()
        // Nothing waits for the rest.
        if effects.isHoldingBack { scheduleRelease() }
        if !effects.garbage.isEmpty { io.discard(effects.garbage) }
        if effects.wantsVersions { askVersions() }
        if let image = effects.snapshot.take() { save(image) }
        if !effects.snapshotsWanted.isEmpty { send(effects.snapshotsWanted) }
        for wanted in effects.entriesWanted { readLog(wanted) }
        if effects.hasEntriesToApply { turnAfterInput() }
        noteState()
        noteResignation()
        continueRetiring()
        if let reason = effects.stop { stopSoon(for: reason) }
    }

    /// An event loop runs all due tasks before it looks at its sockets, so the turn has to wait.
    /// Only the newest wait counts. An older one ends during a turn that a tick has caused, and
    /// from then on each would end during the other's turn.
    private func turnAfterInput() {
        waitNumber &+= 1
        io.wait(.microseconds(100)) { [weak self, waitNumber] in
            if self?.waitNumber == waitNumber { self?.needsTurn() }
        }
    }

    private func scheduleRelease() {
        guard !isReleaseScheduled, let hold = engine.configuration.hold else { return }
        isReleaseScheduled = true
        io.wait(hold.limit(isAlone: engine.isAlone)) { [weak self] in
            guard let self else { return }
            isReleaseScheduled = false
            guard effects.isHoldingBack else { return }
            engine.releaseHold()
            needsTurn()
        }
    }

    private func persist(_ batch: Raft.PersistBatch) {
        if let metadata = batch.snapshot?.metadata {
            io.note(.snapshotInstalled(metadata, sequence: batch.sequence))
            // Before the entries that follow the snapshot. Reports as the previous batch, because
            // this one is not written yet.
            nameInLog(metadata, sequence: batch.sequence - 1)
            restoringSequence = batch.sequence
        }
        io.write(
            LogBatch(
                sequence: batch.sequence, hardState: batch.hardState, entries: batch.entries,
                needsSync: batch.needsSync))
        submittedSequence = batch.sequence
        countAgainstHolds(batch.entries)
    }

    /// Names a snapshot in the log, where a start looks for it, as etcd does.
    func nameInLog(_ metadata: SnapshotMetadata, sequence: UInt64? = nil) {
        let record = WALSnapshotRecord(index: metadata.index, term: metadata.term)
        io.write(LogBatch(sequence: sequence ?? submittedSequence, snapshot: record))
    }

    private func askVersions() {
        let membership = engine.membership
        let others = (isBesideEtcd3 ? membership.listed : membership.members).filter {
            $0.id != ownID
        }
        io.askVersions(of: others) { [weak self] versions in
            guard let self else { return }
            advance()
            engine.versionsLearnt(versions)
            needsTurn()
        }
    }

    // MARK: Notes for the next start

    private func noteAppliedIndex() {
        let index = engine.durablyAppliedIndex
        guard index > notedIndex, !isNotingIndex else { return }
        (notedIndex, isNotingIndex) = (index, true)
        let file = AppliedIndexFile(files.directory, of: ownID)
        io.run(.noteAppliedIndex) {
            // A failure is harmless, except that a log that loses its end may look complete.
            try? file.write(index)
        } then: { [weak self] _ in
            self?.isNotingIndex = false
        }
    }

    private func noteState() {
        if effects.stateIsVoid {
            io.note(.stateIsVoid)
            change(.stateIsVoid, isSet: true)
        }
        if effects.hasRejoined {
            change(.rejoining, isSet: false)
        }
    }

    private func change(_ note: DataDirectoryNote, isSet: Bool) {
        notes[note] = (isSet, nil)
        writeNote { directory throws(StorageError) in
            if isSet { try directory.leave(note) } else { try directory.remove(note) }
        } then: { [weak self] error in
            guard let self else { return }
            guard let error else { return note == .rejoining ? io.note(.rejoined) : () }
            log.error("the note \(note.rawValue) could not be changed: \(error)")
            notes[note]?.retryAt = io.clocks.monotonic + 5_000_000_000
        }
    }

    private func retryNotes() {
        for note in DataDirectoryNote.allCases {
            guard let (isSet, due) = notes[note], let due, due <= io.clocks.monotonic else {
                continue
            }
            change(note, isSet: isSet)
        }
    }

    func writeNote(
        _ write: @escaping @Sendable (DataDirectory<IO.Disk>) throws(StorageError) -> Void,
        then done: @escaping (StorageError?) -> Void
    ) {
        let directory = files.directory
        files.urgency.hurry()
        io.run(.writeNote) { () -> StorageError? in
            do throws(StorageError) { try write(directory) } catch { return error }
            return nil
        } then: { error in
            done(error)
        }
    }
}
