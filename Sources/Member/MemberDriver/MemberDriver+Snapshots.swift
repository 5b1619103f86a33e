import Cluster
import MemberEngine
import Platform
import Logging
import Raft
package import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// Snapshots: saved to the disk, sent to followers, and received from the leader.
extension MemberDriver {
    // MARK: To the disk

    func save(_ image: StateImage) {
        let (files, createdAt, index) = (files, io.clocks.wall, image.index)
        files.urgency.reset()
        volume.hasFreedSpace = false
        // Only the job holds the image. Freeing the old versions of many keys takes 50 ms and more.
        io.run(.saveSnapshot) { () -> Result<SavedSnapshot, SnapshotError> in
            do throws(SnapshotError) {
                return .success(try files.save(image, createdAt: createdAt))
            } catch {
                return .failure(error)
            }
        } then: { [weak self] result in
            self?.saved(result, index: index)
        }
    }

    /// Tells the saving thread how urgent the snapshot is, and the engine how far it is.
    func paceSnapshot() {
        guard let debt = engine.snapshotDebt else { return }
        files.urgency.report(debt: debt)
        // This member's own snapshot keeps the old state alive while a leader's replaces it.
        if engine.isDiskFull || !waitingForSnapshot.isEmpty || files.incoming.isArriving {
            files.urgency.hurry()
        }
        // The snapshot keeps deleted keys and replaced values in memory until it ends.
        if engine.memory.isFull { files.urgency.hurry() }
        engine.snapshotProgressed(to: files.urgency.progress)
    }

    private func saved(_ result: Result<SavedSnapshot, SnapshotError>, index: UInt64) {
        advance()
        let waiting = waitingForSnapshot
        waitingForSnapshot = []
        switch result {
        case .success(let saved):
            note(saved)
            nameInLog(saved.metadata)
            engine.snapshotSaved(index: index, stateBytes: saved.stateBytes)
            allowRelease(after: saved)
            volume.hasSnapshotFailed = false
            send(waiting)
        case .failure where files.isStopping:
            log.info("the snapshot at index \(index) is cancelled: this member is stopping")
        case .failure(let error):
            log.error("the snapshot at index \(index) was not saved: \(error)")
            io.note(.snapshotFailed(error))
            engine.snapshotFailed(index: index, isReadBack: error.isFailedReadBack)
            for wanted in waiting { engine.reportSnapshot(wanted.member, succeeded: false) }
            volume.hasSnapshotFailed = error.isOutOfSpace
            if engine.isDiskFull { makeSpaceLater() }
        }
        sweepVolume()
        needsTurn()
    }

    private func allowRelease(after saved: SavedSnapshot) {
        guard let oldest = saved.oldestIndex else { return }
        let bytes = LogHolds.allowance(stateBytes: saved.stateBytes, freeBytes: saved.freeLogBytes)
        holds.allowRelease(through: oldest, allowance: bytes)
        releaseLog()
    }

    /// The snapshot did not fit. Tries again, because other programs may free some space.
    private func makeSpaceLater() {
        io.wait(.seconds(5)) { [weak self] in
            guard let self, engine.isDiskFull else { return }
            replaceSnapshot()
        }
    }

    private func note(_ saved: SavedSnapshot) {
        log.info(
            """
            saved snapshot at index \(saved.metadata.index): \(saved.keyCounts), \
            \(saved.fileBytes) bytes, in \(saved.nanoseconds / 1_000_000) ms
            """)
        for path in saved.purgedPaths { log.info("purged file \(path) successfully") }
        if let error = saved.purgeError {
            log.warning("an old snapshot could not be removed: \(error)")
        }
        io.note(.snapshotSaved(saved))
    }

    // MARK: To followers

    /// An interrupted transfer continues with the same file, if that is new enough.
    func send(_ wanted: [Raft.SnapshotWanted]) {
        for wanted in wanted {
            if isEtcd3(wanted.member) {
                sendDatabase(to: wanted.member)
                continue
            }
            // etcd's form has no room for the v3 state.
            let takesFiles =
                engine.state.usesV3 || abilities[wanted.member]?.takesSnapshotFiles ?? false
            // The follower may have no memory for the keys that were deleted since.
            if engine.hasShrunkSinceSnapshot, !volume.hasSnapshotFailed,
                !engine.hasSnapshotJustFailed, engine.wantSnapshot()
            {
                offers[wanted.member] = nil
                waitingForSnapshot.append(wanted)
                continue
            }
            if takesFiles, let offer = offers[wanted.member], offer.isWorthRepeating,
                offer.file.metadata.index >= wanted.indexMin
            {
                send(.file(offer.file), to: wanted, failures: offer.failures)
                continue
            }
            let (files, suspect) = (files, suspectFile(sentTo: wanted.member))
            // The job waits for a snapshot that is being saved.
            files.urgency.hurry()
            io.run(.findSnapshot) { () -> (SnapshotError?, OutgoingSnapshot<IO.Disk>?) in
                let damage = suspect.flatMap(files.setAsideIfDamaged)
                guard damage == nil else { return (damage, nil) }
                return (nil, files.outgoing(indexMin: wanted.indexMin, asFile: takesFiles))
            } then: { [weak self] damage, found in
                if let damage {
                    self?.log.error("\(damage)")
                    self?.log.notice("the damaged snapshot is set aside, and saved again")
                    self?.replaceSnapshot()
                }
                self?.send(found, to: wanted)
            }
        }
    }

    /// Returns a file whose transfers keep failing, but only once, because its check reads it all.
    private func suspectFile(sentTo member: MemberID) -> SnapshotName? {
        guard let offer = offers[member], !offer.isWorthRepeating,
            exchange(&checkedSnapshot, with: offer.file.identity) != offer.file.identity
        else { return nil }
        return offer.file.name
    }

    private func send(
        _ outgoing: OutgoingSnapshot<IO.Disk>?, to wanted: Raft.SnapshotWanted, failures: Int = 0
    ) {
        advance()
        defer { needsTurn() }
        guard let outgoing else {
            // No snapshot is new enough, so the follower gets the next one.
            if engine.wantSnapshot() {
                waitingForSnapshot.append(wanted)
            } else {
                // The file of the present state is lost. If the quorum needs this follower, no
                // later state comes.
                if engine.appliedIndex >= wanted.indexMin { replaceSnapshot() }
                engine.reportSnapshot(wanted.member, succeeded: false)
            }
            return
        }
        guard var message = engine.snapshotMessage(outgoing.metadata, to: wanted.member) else {
            offers[wanted.member] = nil
            return engine.reportSnapshot(wanted.member, succeeded: false)
        }
        feeds.sentSnapshot(at: outgoing.metadata.index, to: wanted.member)
        holds.restart(wanted.member, after: outgoing.metadata.index, now: io.clocks.monotonic)
        switch outgoing {
        case .file(let file):
            offers[wanted.member] = SnapshotOffer(file: file, failures: failures)
            io.send(file, with: message)
        case .data(let data, _, let clusterTime):
            message.toldTime = clusterTime
            message.snapshot?.data = data
            io.send([message])
        }
    }

    /// Reports the result of sending a snapshot to `member`. After a failure, the file stays open
    /// for another attempt, even if it is purged, and the log keeps the entries after it.
    package func snapshotFinished(_ member: MemberID, succeeded: Bool) {
        advance()
        if succeeded {
            if let index = offers.removeValue(forKey: member)?.file.metadata.index {
                holds.restart(member, after: index, now: io.clocks.monotonic)
            }
        } else {
            holds.end(member)
            offers[member]?.fail(now: io.clocks.monotonic)
        }
        engine.reportSnapshot(member, succeeded: succeeded)
        needsTurn()
    }

    /// Closes files whose followers did not come back, or that another leader now sends.
    func withdrawOffers() {
        guard engine.isLeader else { return offers.removeAll() }
        let (listed, now) = (engine.membership.listed, io.clocks.monotonic)
        let kept = offers.filter { id, offer in
            // An open file keeps its space after it is purged.
            let isInTheWay =
                volume.pressure == .tight && offer.failedAt != nil
                && offer.file.metadata.index < engine.snapshotIndex
            return listed.contains { $0.id == id } && !offer.isForgotten(now: now) && !isInTheWay
        }
        if kept.count < offers.count { offers = kept }
    }

    // MARK: From the leader

    /// Takes the message that announces a snapshot. A kvd has sent the file before it. An etcd's
    /// snapshot is inside the message.
    func receiveSnapshot(_ message: Message) {
        guard let snapshot = message.snapshot else { return drop(message) }
        noteMarks(ofSnapshotIn: message)
        if let database = files.incoming.takeArrivedDatabase(snapshot.metadata) {
            return receive(database, snapshot, of: message)
        }
        guard snapshot.data.isEmpty else { return importEtcdSnapshot(snapshot, of: message) }
        guard let arrived = files.incoming.takeArrived(snapshot.metadata) else {
            return drop(message)
        }
        guard let state = arrived.state else { return reload(arrived.metadata, of: message) }
        // The job follows the note, so no crash leaves the state without its marks.
        guard !historyNote.isSaving else { return importSnapshot(of: message) { _ in state } }
        passToRaft(state, message)
    }

    /// The check of a history can drop the message of a snapshot that is loaded already.
    func dropUnannouncedSnapshots() {
        let (incoming, now) = (files.incoming, io.clocks.monotonic)
        let isWaiting = incoming.hasArrived && !historyNote.isHolding
        unannouncedSince = isWaiting ? unannouncedSince ?? now : nil
        guard now - (unannouncedSince ?? now) > 10_000_000_000 else { return }
        unannouncedSince = nil
        io.run(.upkeep) {
            incoming.dropArrived()
        } then: { _ in
        }
    }

    private func drop(_ message: Message) {
        log.error("dropped a snapshot message of \(message.from): no state came with it")
    }

    /// Saves the state that an etcd 2.x leader sent as a snapshot file, and only then passes the
    /// message to Raft.
    private func importEtcdSnapshot(_ snapshot: Snapshot, of message: Message) {
        // A repeated snapshot can be ignored while the first is being written. The leader sends
        // another one when it hears how far this member's log goes.
        guard engine.snapshotSender != message.from else { return }
        guard !engine.state.logMode.admitsEtcds else { return drop(message) }
        let (files, createdAt) = (files, io.clocks.wall)
        // etcd's form has no time, so a kvd tells it in the message. A new member would otherwise
        // lead by its wall clock. This member's last SYNC is not later than the snapshot's.
        let clusterTime = max(message.toldTime, engine.state.clock.synced ?? 0)
        loadBesideKeys(snapshot, of: message) { memory in
            try files.importEtcdSnapshot(
                snapshot, createdAt: createdAt, clusterTime: clusterTime, within: memory)
        }
    }

    /// Passes the message to Raft when `job` has brought its state.
    func importSnapshot(of message: Message, by job: @escaping SnapshotLoad) {
        engine.snapshotSender = message.from
        importCount += 1
        var bare = message
        bare.snapshot?.data = []
        let memory = ceiling(jsonBytes: message.snapshot?.data.count ?? 0)
        runImport(importCount, of: bare, within: memory, by: job)
    }

    private func runImport(
        _ number: Int, of message: Message, within memory: MemoryCeiling,
        by job: @escaping SnapshotLoad
    ) {
        let limitBytes = engine.memory.use?.limitBytes ?? 0
        files.urgency.hurry()
        io.run(.takeSnapshot) {
            Result { try job(memory) }
        } then: { [weak self] result in
            guard let self else { return }
            switch result {
            case .failure(let error as OversizedSnapshot):
                pauseSnapshots(after: error, limitBytes: limitBytes, number: number)
            case .success(let taken)
            where !taken.image.isScheduled && engine.needsSnapshot(of: message):
                // This step comes when the JSON of an etcd is freed.
                runImport(number, of: message, within: ceiling()) { memory in
                    var taken = taken
                    try taken.image.scheduleExpiry(within: memory)
                    return taken
                }
            case .failure(is MemoryShortage):
                // That step has held the state until its end, and the estimate needs memory.
                let metadata = message.snapshot?.metadata ?? SnapshotMetadata()
                // A later import can have a file of the same name.
                let isOnlyLeaders =
                    number == importCount && isOnlyLeaders(metadata)
                    && engine.needsSnapshot(of: message)
                runImport(number, of: message, within: memory) { [files] _ in
                    throw files.reject(metadata, for: .memoryShortage, isOnlyLeaders: isOnlyLeaders)
                }
            default: imported(result, message, number: number)
            }
        }
    }

    func endImport(_ number: Int) {
        // A later leader may have sent another snapshot meanwhile.
        if number == importCount { engine.snapshotSender = .none }
    }

    private func imported(
        _ result: Result<ReceivedSnapshot, any Error>, _ message: Message, number: Int
    ) {
        endImport(number)
        switch result {
        case .success(let taken):
            // A repair from an etcd can bring other members.
            var message = message
            message.snapshot?.metadata = taken.metadata
            passToRaft(taken, message)
        case .failure(let error):
            log.error("the snapshot of leader \(message.from) was rejected: \(error)")
            if engine.isDamaged { repair.failure = "\(error)" }
            needsTurn()
        }
    }

    /// If Raft does not need the snapshot, its file stays until newer ones replace it, because it
    /// may have the name of a snapshot that this member made itself.
    func passToRaft(_ snapshot: ReceivedSnapshot, _ message: Message) {
        // Its findings are about the state that is replaced.
        comparison = EtcdComparison(engine)
        advance()
        if engine.receive(snapshot, with: message) {
            assert(snapshot.image.isScheduled, "the engine would search the keys that expire")
        } else {
            log.info(
                """
                the leader's snapshot at index \(snapshot.metadata.index) was not needed any more
                """)
            free(HandedOver(Garbage(unused: snapshot.image)))
        }
        needsTurn()
    }

    /// Waits only until the callers have released the state, because the next load needs room.
    private func free(_ unused: HandedOver) {
        io.wait(.milliseconds(1)) { [weak self] in
            self?.io.run(.upkeep) {
                unused.free()
            } then: { _ in
            }
        }
    }

    /// Recovers a snapshot that an earlier run received in part.
    func recoverPartialSnapshot() {
        let incoming = files.incoming
        io.run(.takeSnapshot) {
            incoming.recover()
        } then: { [log] found in
            guard let found else { return }
            log.info(
                """
                \(found.receivedBytes) bytes of the snapshot \(found.name) were received before \
                the restart: the sender can resume from there
                """)
        }
    }
}

/// A file that is being sent to a follower, or whose transfer was interrupted.
struct SnapshotOffer<Disk: FileStorage> {
    var file: OpenSnapshot<Disk>
    /// The monotonic time of the interruption, or nil while the file is being sent.
    private(set) var failedAt: Int64?
    private(set) var failures: Int
    private let reachedBefore: Int

    init(file: OpenSnapshot<Disk>, failures: Int) {
        (self.file, self.failures, reachedBefore) = (file, failures, file.reachedBytes)
    }

    /// A transfer that got further than all before it begins the count again, so that a follower
    /// on a bad link keeps what it has received.
    mutating func fail(now: Int64) {
        (failedAt, failures) = (now, file.reachedBytes > reachedBefore ? 1 : failures + 1)
    }

    /// The file can be damaged, so the newest snapshot takes its place after some failures.
    var isWorthRepeating: Bool { failures < 8 }

    /// How long an interrupted transfer can be resumed.
    private static var patience: Int64 { 60_000_000_000 }

    func isForgotten(now: Int64) -> Bool { failedAt.map { now - $0 > Self.patience } ?? false }
}
