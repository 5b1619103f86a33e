import Cluster
import EtcdFiles
import Logging
import MemberEngine
import Raft
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// A member among etcds 3: see `SharedLog`.
extension MemberDriver {
    /// The smallest keys take this many times as much memory as in etcd's database.
    private static var memoryPerDatabaseByte: Int { 5 }

    var isBesideEtcd3: Bool { engine.state.logMode.release != nil }

    func isEtcd3(_ member: MemberID) -> Bool { isBesideEtcd3 && !engine.isKvd(member) }

    // MARK: The release

    /// Follows the lowest etcd, so that an upgrade of the etcds can pass.
    func updateRelease() {
        let (state, membership) = (engine.state, engine.membership)
        guard state.logMode.admitsEtcds else { return }
        let heard = abilities.filter { !membership.removed.contains($0.key) }.values
        let unheard = membership.listed.filter { $0.id != ownID && abilities[$0.id] == nil }
        let areAllHeard = engine.isMember && unheard.isEmpty
        // An older kvd cannot wait for the adoption.
        engine.setIsWithoutEtcd(
            heard.contains { $0.isKvd && !$0.sharesLogs }
                || (areAllHeard && heard.allSatisfy(\.isKvd)))
        let (own, etcds) = (state.logMode.release, heard.filter { !$0.isKvd }.compactMap(\.release))
        let mayRise = areAllHeard && heard.allSatisfy { $0.isKvd || $0.version != nil }
        let told = heard.compactMap(\.release).filter {
            own == nil || $0.version.withoutPatch == state.clusterVersion
        }
        guard let found = etcds.min() ?? (told + [own].compactMap(\.self)).max() else { return }
        var release = mayRise ? found : min(found, own ?? found)
        release.isExact = own?.isExact == true || heard.contains { !$0.isKvd || $0.hasExactRules }
        engine.shareLog(with: release, highest: etcds.max())
        if release != own { note(release) }
    }

    private func note(_ release: EtcdRelease) {
        writeNote { directory throws(StorageError) in
            try SharedLogFile(in: directory.memberPath, storage: directory.storage).save(release)
        } then: { [log] error in
            if let error { log.warning("etcd's release could not be recorded: \(error)") }
        }
    }

    func tickBesideEtcds() {
        // Only a kvd that leads repairs a log.
        if engine.isRejoining, abilities[engine.leader]?.isKvd == false {
            giveUp(for: .notRepairedByEtcd)
        }
        if let etcdIO { compareWithEtcds(etcdIO) }
    }

    func giveUp(for reason: StopReason) {
        guard !exchange(&hasGivenUp, with: true) else { return }
        log.critical("\(reason)")
        // The note about the damage is written first.
        io.run(.writeNote) {
        } then: { [weak self] in
            self?.stopSoon(for: reason)
        }
    }

    // MARK: Messages

    /// Returns the messages in the form that their receivers read. Questions go by other ways.
    func translateForEtcds(_ messages: [Message]) -> [Message] {
        let now = io.clocks.monotonic
        return messages.compactMap { message in
            guard !engine.isKvd(message.to) else { return message }
            guard message.readPurpose == .questions else {
                return dialect.outgoing(message, now: now)
            }
            if message.kind == .readIndex {
                if let batch = QuestionBatch(message) { etcdIO?.ask(batch, of: message.to) }
            } else if let answers = QuestionBatch.answers(in: message) {
                etcdIO?.answered(message.index, with: answers)
            }
            return nil
        }
    }

    // MARK: Snapshots

    /// An etcd gets its state from another etcd if one can lead, so that no difference spreads.
    ///
    /// - Parameter waitCount: how often to wait for a connected etcd that is not up to date yet.
    func sendDatabase(to member: MemberID, waitCount: Int = 16) {
        // A new leader does not know yet which members are up to date.
        io.wait(engine.configuration.heartbeatInterval * 3) { [weak self, term = engine.term] in
            guard let self else { return }
            advance()
            defer { needsTurn() }
            guard engine.isLeader, engine.term == term else { return }
            let etcds = engine.raftStatus.progress.filter {
                $0.isVoter && $0.id != member && isEtcd3($0.id) && engine.isConnected($0.id)
            }
            guard let heir = etcds.first(where: { $0.mode == .replicate }) else {
                if etcds.isEmpty || waitCount == 0 { return sendState(to: member) }
                return sendDatabase(to: member, waitCount: waitCount - 1)
            }
            snapshotFinished(member, succeeded: false)
            // Writes wait during each attempt.
            guard io.clocks.monotonic >= nextHandOverAt else { return }
            nextHandOverAt = io.clocks.monotonic + 10_000_000_000
            log.notice("member \(member) needs a snapshot, so the etcd \(heir.id) takes over")
            try? engine.handOverLeadership(to: heir.id)
        }
    }

    /// Sends the present state, because an older one may not name the member.
    private func sendState(to member: MemberID) {
        let (state, membership) = (engine.state, engine.membership)
        let isDisputed = comparison.check.verdict == .unclear
        guard !state.isWithinEntry, !engine.needsStateTransfer, !engine.isHandingOver, !isDisputed
        else { return snapshotFinished(member, succeeded: false) }
        let (image, version) = (state.image(), state.clusterVersion)
        holds.restart(member, after: image.index, now: io.clocks.monotonic)
        var metadata = image.metadata
        metadata.confState.etcdLearners = membership.learners.map(\.id)
        files.urgency.hurry()
        io.run(.findSnapshot) {
            let stream = DatabaseStream(forPeer: image, membership, version: version)
            return (EtcdSnapshot.encodeStore(image), OutgoingDatabase(stream))
        } then: { [weak self, metadata] store, database in
            guard let self else { return }
            advance()
            defer { needsTurn() }
            guard let etcdIO, var message = engine.snapshotMessage(metadata, to: member) else {
                return snapshotFinished(member, succeeded: false)
            }
            feeds.sentSnapshot(at: metadata.index, to: member)
            message.snapshot?.data = store
            etcdIO.send(database, with: message)
        }
    }

    func receive(_ database: IncomingDatabase<IO.Disk>, _ snapshot: Snapshot, of message: Message) {
        let isNeeded = engine.needsSnapshot(of: message)
        guard let release = engine.state.logMode.release, isNeeded, !engine.isTakingSnapshot else {
            if !isNeeded { engine.declineSnapshot(of: message) }
            return discard(database)
        }
        let (files, createdAt) = (files, io.clocks.wall)
        let clusterTime = engine.state.clock.synced ?? 0
        load(database, snapshot, of: message) { memory in
            try files.importEtcdSnapshot(
                snapshot, v3: (database, release), createdAt: createdAt, clusterTime: clusterTime,
                within: memory)
        }
    }

    func discard(_ database: IncomingDatabase<IO.Disk>) {
        io.run(.upkeep) {
            database.abandon()
        } then: { _ in
        }
    }

    func load(
        _ database: IncomingDatabase<IO.Disk>, _ snapshot: Snapshot, of message: Message,
        by job: @escaping SnapshotLoad
    ) {
        let fits = database.sizeBytes * Self.memoryPerDatabaseByte <= engine.roomForSnapshot ?? .max
        guard fits else { return reload(snapshot.metadata, of: message, by: job) }
        loadBesideKeys(snapshot, of: message, by: job)
    }
}
