package import Cluster
import Logging
package import Platform
package import Raft
package import RaftModel
package import StateMachine

/// One member of a cluster. `MemberEngine` explains how it is used.
///
/// The engine passes each event to the parts that it concerns, and carries out what they return.
/// The parts do not know each other, and only this file changes them.
///
/// All calls must come from one thread. None of them blocks.
package final class Engine {
    package let configuration: EngineConfiguration
    /// Only the engine's thread may use it. Other threads use its `readView`.
    package let state: MemberState
    /// Called for each event of Raft. The simulator counts them.
    package var onRaftEvent: ((Raft.Event) -> Void)?
    /// Returns whether another member can be reached.
    package var isReachable: (MemberID) -> Bool = { _ in true }
    /// Like `isReachable`, without patience for a connection that has just ended.
    package var isConnected: (MemberID) -> Bool = { _ in true }
    /// Whether this member names the history when it leads. All voters must keep a name.
    package var mayNameHistory = false
    /// Set while this member's history is not the one that its cluster continues.
    package private(set) var historyRefusal: Refusal?
    /// Refuses clients' commands. Logins and conf changes pass, so that old members can be added.
    package private(set) var isContested = false
    /// Keeps commands and conf changes queued, also the publication that makes this member ready.
    package var holdsProposals = false
    /// Whether this member belongs to the cluster, as of the last applied entry.
    package private(set) var isMember = false
    package private(set) var counters = PeerCounters()
    package private(set) var stopReason: StopReason?

    let timeouts: Timeouts
    /// Monotonic and Unix nanoseconds. The owner sets them with `advance`.
    private(set) var now: Int64
    private(set) var wallNow: Int64
    private(set) var raft: Raft
    private var effects = Effects()

    private(set) var proposals: Proposals
    private var writeRun: WriteRun
    private(set) var reads: Reads
    private(set) var catchingUp: CatchingUp
    private(set) var leaderClock: LeaderClock
    /// Whether the log gets SYNCs even while the cluster is idle. An archive needs their times.
    package var wantsIdleSyncs = false
    private(set) var followerClock: FollowerClock
    /// Committed entries that wait for the next turn, because the first has used up this one's.
    private var unapplied: ArraySlice<Entry> = []
    private(set) var costlyEntry: CostlyEntry
    private var lookAhead = LookAhead()
    private(set) var snapshots: Snapshots
    package private(set) var snapshotWaits: SnapshotWaits
    private var trimmer: LogTrimmer
    /// The first pump has no limit, because a start must not serve a part of its log.
    private var isFirstPump = true
    /// Whether the state was sound when `dropKeys` gave it up.
    private(set) var hasDroppedSoundKeys = false
    private var hashes: HashDuties
    private var confChanges: ConfChanges
    private var learners = Learners()
    private(set) var publication = Publication()
    private var v2Closure = V2ClosureDuty()
    private var versions: VersionMonitor
    private(set) var leaders: LeaderTracker
    private(set) var disk: DiskHealth
    package private(set) var memory: MemoryHealth
    package private(set) var v3: V3Duties
    private var sharing: SharedLogDuties

    /// Applies nothing yet. The first pump applies the entries that are known to be committed.
    ///
    /// - Parameters:
    ///   - state: loaded from the snapshot in `restored`, which had `snapshotStateBytes`; nil if
    ///     there is none.
    ///   - replayed: the entries that were applied to it since. `restored` then begins after them.
    ///   - monotonic, wall: the current time of both clocks, in nanoseconds.
    package init(
        configuration: EngineConfiguration, restored: Raft.RestoredState,
        state: MemberState? = nil, snapshotStateBytes: Int = 0, replayed: ReplayedLog? = nil,
        monotonic: Int64, wall: Int64
    ) {
        self.configuration = configuration
        self.state = state ?? MemberState(options: configuration.store)
        precondition(
            self.state.appliedIndex == restored.snapshot.index, "the state is the snapshot's")
        timeouts = Timeouts(configuration)
        (now, wallNow) = (monotonic, wall)
        raft = Raft(configuration.raft, restored: restored)
        proposals = Proposals(configuration, wall: wall)
        writeRun = WriteRun(configuration.hold)
        reads = Reads(configuration, wall: wall)
        let known = max(restored.hardState.commit, self.state.importedIndex)
        let promised = restored.entries.last {
            $0.index > known && $0.isPromised(by: configuration.member)
        }
        catchingUp = CatchingUp(startedAt: monotonic, promisedIndex: promised?.index ?? 0)
        leaderClock = LeaderClock(configuration, now: monotonic)
        followerClock = FollowerClock(timeouts, now: monotonic)
        snapshots = Snapshots(
            configuration, index: replayed?.snapshotIndex ?? restored.snapshot.index,
            stateBytes: snapshotStateBytes, replayed: replayed)
        snapshotWaits = SnapshotWaits(configuration)
        trimmer = LogTrimmer(configuration)
        hashes = HashDuties(configuration)
        confChanges = ConfChanges(configuration)
        versions = VersionMonitor(configuration)
        leaders = LeaderTracker(timeouts, now: monotonic, wall: wall)
        disk = DiskHealth(configuration)
        memory = MemoryHealth(configuration)
        costlyEntry = CostlyEntry(configuration)
        v3 = V3Duties(configuration, now: monotonic, wall: wall)
        sharing = SharedLogDuties(configuration)
        updateMembership()
        switch replayed?.stop {
        case .removed?: stopServing(.removedFromCluster)
        case .versionTooHigh(let text)?: stopServing(.clusterVersionTooHigh(text))
        case nil: break
        }
    }

    /// Records that this member led the present term, and stepped down at this commit index.
    package func resigned(at index: UInt64) {
        // Until a leader commits in its term, it may not know all that an earlier run acknowledged.
        if raft.term(at: index) == term { catchingUp.limitPromises(to: index) }
    }

    /// Whether the cluster has no other member, not even a learner.
    package var isAlone: Bool { membership.members.count + membership.learners.count < 2 }

    private var log: Logger { configuration.serverLog }
    private var clusterLog: ClusterEventLog { ClusterEventLog(configuration) }
}

// MARK: - Time and turns

extension Engine {
    /// Sets both clocks, in nanoseconds: the monotonic one, which never goes back, and Unix time.
    package func advance(monotonic: Int64, wall: Int64) {
        // Ticks come far more often, so the process or its machine was paused.
        if monotonic - now > timeouts.election {
            followerClock.forget(now: monotonic)
            catchingUp.paused(until: monotonic)
            // A client that gave up can have written meanwhile only through another member.
            if !isAlone { proposals.paused(until: monotonic) }
            leaders.checkLeadership(&raft, now: monotonic)
        }
        (now, wallNow) = (max(now, monotonic), wall)
    }

    /// Called once a heartbeat interval, after `advance`.
    package func tick() {
        raft.tick()
        writeRun.tick(now: now)
        expireRequests()
        guard stopReason == nil else { return }
        diskChanged(disk.tick(&raft))
        memory.tick(now: now)
        // Queued writes are in no log, so their clients can safely turn to another member.
        if isDiskStalled, !isLeader { giveUp(proposals.removeQueued(), .diskStalled) }
        leaderClock.readWallClock(wallNow, now: now)
        // Each etcd goes by its own wall clock.
        if state.logMode.release != nil { state.clock.heardLeader(wallNow, since: now) }
        requestReadIndices(.overdue)
        // A barrier is a v2 entry, which etcd 3.6 cannot apply.
        if !isLeader, !state.logMode.admitsEtcds { proposals.probeIfOverdue(now: now) }
        if needsSyncWhileIdle { recordClientRequest() }
        askForTime()
        performDuties()
        promoteLearner()
        if !needsStateTransfer { proposeHash(hashes.yield(to: leader, now: now)) }
        if !needsStateTransfer, isHealthy { proposeHash(hashes.lost(now: now)) }
        let standing = standing
        let commands = v3.tick(
            &raft, state, standing: standing, isMemoryFull: memory.needsAlarm, now: now,
            into: &effects)
        for command in commands { proposals.add(.v3(command), now: now) }
    }

    /// Fills `out` with the effects of all calls since the last pump. Call `advance` before.
    ///
    /// The old content of `out` is dropped and its memory reused.
    package func pump(into out: inout Effects) {
        let resumedBytes = stopReason == nil ? resumeApplying() : 0
        defer { isFirstPump = false }
        if stopReason == nil {
            performDuties()
            proposeQueued()
            proposals.endLastChance()
            askForTime()
            requestReadIndices(.new)
            v3.serve(&raft, state, now: now, into: &effects)
            raft.hold = writeRun.nextHold(lastIndex: raft.lastIndex, isAlone: isAlone, now: now)
            drainRaft(spentBytes: resumedBytes)
            raft.hold = nil
            // Tidying would copy the nodes that the snapshot keeps, and free none.
            let isKept = memory.isFull && snapshotDebt != nil
            if !isKept, state.tidy() { effects.hasEntriesToApply = true }
            snapshotWaits.observe(snapshots, hasWrites: queuedCount > 0, now: now)
            takeImageIfDue()
            effects.isHoldingBack = raft.isHoldingBack
            writeRun.pumped(isIdle: raft.appliedIndex == raft.lastIndex, now: now)
            stampMessages()
            reads.answer(
                applied: appliedIndex, storeIndex: indexForDelayedReads, into: &effects.answers)
            if trimmer.isDue { trimmer.trim(&raft, isAlone: isAlone) }
        } else if stopReason == .removedFromCluster {
            drainRaftAfterRemoval()
        }
        out.removeAll()
        swap(&effects, &out)
    }

    /// The next pump hands out what was held back. See `Effects.isHoldingBack`.
    package func releaseHold() { writeRun.release() }

    private func takeImageIfDue() {
        // Until the log names a leader's snapshot, a start needs the one that a save would purge.
        guard !needsStateTransfer, !state.isWithinEntry, mayTakeSnapshot,
            raft.appliedIndex >= snapshots.index,
            // A start has to meet the entry again that stops this member.
            stopReason == nil,
            snapshots.begin(applied: appliedIndex, keyBytes: state.keyBytes, now: now)
        else { return }
        effects.snapshot = state.image(confState: raft.confState)
        // The log has to have the commit index before it names the snapshot.
        if raft.isHoldingBack { drainRaft(spentBytes: .max) }
    }

    private func drainRaft(spentBytes: Int) {
        var budget = (isFirstPump ? .max : configuration.flow.turnBytes) - spentBytes
        defer {
            effects.hasEntriesToApply =
                stopReason == nil && !costlyEntry.waits
                && (raft.hasEntriesToApply || !unapplied.isEmpty)
        }
        while let ready = raft.takeReady(withCommitted: budget > 0 && unapplied.isEmpty) {
            for entry in ready.committed { budget -= entry.costBytes }
            ready.events.forEach(report)
            if let state = ready.softState { leadershipChanged(state) }
            handOut(ready)
            effects.snapshotsWanted += ready.snapshotsWanted
            effects.entriesWanted += ready.entriesWanted
            for state in ready.readStates {
                reads.confirm(state.context, index: state.index)
                leaders.confirmed(state.context)
                v3.confirm(state.context, index: state.index)
            }
            for entry in ready.refusedConfChanges { confChanges.refused(entry, by: raft) }
            apply(ready.committed[...])
            guard stopReason == nil, !needsStateTransfer else { return }
            assert(raft.appliedIndex <= appliedIndex, "Raft never runs ahead of the state")
            if isEstablishedLeader, leaderClock.isSyncUrgent(term: term, applied: appliedIndex) {
                syncIfDue()
            }
            askForTime()
            // There may be a new leader for the queued commands.
            proposeQueued()
            v3.serve(&raft, state, now: now, into: &effects)
        }
    }

    /// Applies nothing more, but goes on sending. A removed leader has to tell the others that its
    /// removal is committed, until the owner stops it. Until then they count on its vote, and a
    /// cluster of two would lose its quorum for good.
    private func drainRaftAfterRemoval() {
        while let ready = raft.takeReady() {
            ready.events.forEach(report)
            handOut(ready)
        }
    }

    private func handOut(_ ready: Raft.Ready) {
        if let batch = ready.persist {
            if let snapshot = batch.snapshot { install(snapshot.metadata) }
            effects.persist.append(batch)
        }
        for message in ready.messages where message.kind == .append {
            counters.sent(message, now: now)
        }
        effects.messages += ready.messages
    }

    private func report(_ event: Raft.Event) {
        if case .rejoined = event { effects.hasRejoined = true }
        onRaftEvent?(event)
        RaftEventLog(configuration).write(event)
    }

    private func leadershipChanged(_ state: Raft.SoftState) {
        let change = leaders.changed(to: state, now: now, wall: wallNow)
        if change.wasLost {
            publication.giveUp()
            versions.proposalEnded()
        }
        if change.isNew { counters.leaderChanges += 1 }
        catchingUp.leaderChanged(hasLeader: state.leader != .none, now: now)
        if state.leader != .none { requestReadIndices(.unanswered) }
    }

    private func performDuties() {
        if excludesEtcd2 { setAllMembersAreKvd(true) }
        sharing.proposeAdoption(&raft, state, isAlone: isAlone)
        if publication.isDue, leader != .none, isMember {
            proposals.add(
                publication.begin(configuration, state), owner: .publication, now: now)
        }
        if isPublished, v2Closure.isDue(state, configuration.v3, now: now) {
            proposeAtOnce(.closeV2)
        }
        let isLeading = isEstablishedLeader
        if isLeading { syncIfDue() }
        if versions.beginCheck(isLeading: isLeading, now: now) { effects.wantsVersions = true }
    }

    private var needsSyncWhileIdle: Bool {
        guard state.logMode.release == nil else { return false }
        guard isLeader else { return wantsIdleSyncs && followerClock.isLeaderIdle(now: now) }
        return leaderClock.isOffsetStale(state, now: now, wall: wallNow)
    }

    private func syncIfDue() {
        guard sharing.takesV2Entries(state),
            let sync = leaderClock.nextSync(
                state, &raft, name: mayNameHistory ? configuration.historyName : nil,
                hasWork: queuedCount > 0 || wantsIdleSyncs, now: now, wall: wallNow)
        else { return }
        proposeAtOnce(sync)
        if state.logMode.release == nil { leaderClock.lastSyncIndex = lastLogIndex }
    }

    private func stampMessages() {
        guard !effects.messages.isEmpty else { return }
        memory.stamp(&effects.messages) { raft.isKvd($0) }
        LeaderClock.stamp(&effects.messages, clusterTime: knownTime, wall: wallNow) {
            raft.isKvd($0)
        }
    }

    private func askForTime() {
        guard !isLeader, leader != .none else { return }
        // The answer also says how far this member has to catch up.
        let isKnown = isTimeKnown && catchingUp.goal != nil
        if followerClock.ask(
            &raft, isKnown: isKnown, clientSeenAt: leaderClock.clientSeenAt, now: now)
        {
            proposeMark()
        }
    }

    private func readTime(in answer: Message) {
        guard answer.from == leader, answer.term == term,
            let askedAt = followerClock.askedAt(answeredBy: answer, now: now)
        else { return }
        catchingUp.learnt(answer.index)
        guard state.logMode.release == nil else { return }
        if followerClock.read(answer, askedAt: askedAt, into: &state.clock, now: now), !isTimeKnown
        {
            proposeMark()
        }
    }

    private func proposeMark() {
        guard state.logMode.release == nil, sharing.takesV2Entries(state),
            followerClock.beginMark(&state.clock, term: term, now: now, wall: wallNow)
        else {
            return
        }
        proposeAtOnce(.barrier, owner: .timeMark(askedAt: now))
    }
}

// MARK: - Clients

extension Engine {
    /// Proposes a client's command. The answer is in the `Effects` of a later pump, under `ticket`.
    ///
    /// A time to live counts from the last `advance`.
    package func propose(_ proposal: consuming Proposal, ticket: Ticket) {
        if let refusal = refusalOfProposals { return refuseWrite(ticket, refusal) }
        if isContested, !proposal.isLogin { return refuseWrite(ticket, .contested) }
        if state.logMode.admitsEtcds, let refusal = sharing.refusal(of: proposal, state) {
            return refuse(ticket, refusal)
        }
        let demand: MemoryDemand?
        do throws(Refusal) {
            demand = try memory.judge(
                proposal, in: state, isSaving: snapshotDebt != nil, &proposals)
        } catch {
            return refuseWrite(ticket, error)
        }
        assert(!proposal.isV3 || state.usesV3, "its API switches v3 on first")
        // The call copies `v3`, which would take a fifteenth of a put's time.
        if proposal.needsSupport, let refusal = v3.refusal(of: proposal, state) {
            return refuse(ticket, refusal)
        }
        guard queuedBytes < configuration.flow.queuedBytes else {
            return refuseWrite(ticket, .tooManyBytes(limit: configuration.flow.queuedBytes))
        }
        switch v3.judge(proposal, state, now: now) {
        case .admit: break
        case .raise(let alarm): proposals.add(.v3(alarm), now: now)
        case .refuse: return refuse(ticket, .quotaExceeded)
        }
        recordClientRequest()
        if proposal.timeToLive != nil { followerClock.forgetIfStale(now: now) }
        let time = proposal.timeToLive == nil ? nil : knownTime
        let id = proposals.add(proposal, ticket: ticket, clusterTime: time, now: now)
        if let demand { memory.admitted(demand, id: id) }
    }

    /// Proposes a client's conf change. The answer, a `.memberChange`, is in the `Effects` of a
    /// later pump, under `ticket`: when the change is applied or has timed out.
    ///
    /// - Parameter isForced: skips the check of `--strict-reconfig-check`.
    package func propose(_ change: ConfChange, isForced: Bool = false, ticket: Ticket) {
        let owner = Proposals.Owner.memberChange(ticket, change.kind)
        if let refusal = refusalOfProposals { return giveUp([owner], refusal) }
        recordClientRequest()
        do throws(MembershipError) {
            let command = try learners.command(
                for: change, ticket: ticket, membership,
                areSupported: allMembersAreKvd && !state.logMode.admitsEtcds)
            if let command {
                proposals.add(command, owner: owner, now: now)
                return
            }
        } catch {
            return answer(ticket, change.kind, .failure(.membership(error)))
        }
        let isGuarded = configuration.refusesUnsafeReconfiguration && !isForced
        if isGuarded || strandsLearners(change), let error = quorumError(after: change) {
            return answer(ticket, change.kind, .failure(error))
        }
        confChanges.add(change, id: proposals.nextID(for: owner, now: now), isGuarded: isGuarded)
    }

    /// As `readLinearizably`. If the change lacks a quorum, the answer says so at once.
    package func readLinearizably(before change: ConfChange, ticket: Ticket) {
        let isChecked =
            change.kind == .add ? state.logMode.admitsEtcds : membership[change.member] != nil
        guard configuration.refusesUnsafeReconfiguration, isChecked,
            let error = quorumError(after: change)
        else { return readLinearizably(ticket: ticket) }
        answer(ticket, change.kind, .failure(error))
    }

    /// Checks a queued change again, because the changes before it altered the membership.
    private func dropUnsafeChanges() {
        while leader != .none, let due = confChanges.due(applied: appliedIndex, now: now),
            due.isGuarded || strandsLearners(due.change),
            let error = quorumError(after: due.change)
        {
            confChanges.removeAll { $0 == due.change.id }
            // Its client waits until it is applied, or times out.
            guard !due.mayBeInLog else { continue }
            if case .memberChange(let ticket, let kind)? = proposals.removeOwner(of: due.change.id)
            {
                answer(ticket, kind, .failure(error))
            }
        }
    }

    /// Such a removal is refused even if it is forced.
    private func strandsLearners(_ change: ConfChange) -> Bool {
        change.kind == .remove && membership.needsItsOnlyVoter && membership.ids == [change.member]
    }

    private func quorumError(after change: ConfChange) -> MemberChangeError? {
        let error = confChanges.quorumError(after: change, membership, isReachable: isReachable)
        guard error == nil, change.kind == .add, state.logMode.admitsEtcds else { return error }
        return confChanges.quorumError(beforeAddingTo: membership, isReachable: isConnected)
    }

    /// Withdraws a command or conf change: it is not proposed, or not proposed again. Its ticket
    /// gets an answer in any case.
    package func abandon(_ ticket: Ticket, _ departure: Departure) {
        if pendingCount > 0 { proposals.abandon(ticket, departure) }
    }

    /// Answers `.readable` once `isReadable(at: storeIndex)` holds, in the next pump at the
    /// earliest.
    package func whenReadable(at storeIndex: UInt64 = 0, ticket: Ticket) {
        let refusal = refusalOfReads ?? reads.delay(ticket, until: storeIndex, now: now)
        if let refusal { refuse(ticket, refusal) }
    }

    /// Answers `.readable` when the store has everything that any member acknowledged before this
    /// call. Costs one read index for all reads of a turn, and no log entry.
    package func readLinearizably(ticket: Ticket) {
        // No leader is elected while this member's vote waits for space.
        if isDiskFull, raft.isWaitingForDisk, standing == .alone {
            return refuse(ticket, .diskFull)
        }
        if let refusal = refusalOfReads ?? reads.addLinearizable(ticket) { refuse(ticket, refusal) }
    }

    /// Answers `.answered` when the leader has. A question waits while v3 is not on.
    package func ask(_ question: LeaderQuestion, ticket: Ticket) {
        let refusal = stopReason == nil ? v3.ask(question, ticket: ticket, now: now) : .stopped
        if let refusal { refuse(ticket, refusal) }
    }

    /// Records a write or a request of the v2 API. The leader then writes SYNCs for a while.
    package func recordClientRequest() { leaderClock.sawClient(now: now) }

    /// Answers all waiting requests.
    package func stop(_ reason: StopReason?) {
        let isRemoved = reason == .removedFromCluster
        // The next leader carried out the removal, and other members may report it before the conf
        // change arrives here.
        if isRemoved, let id = confChanges.handedOverFor,
            case .memberChange(let ticket, let kind)? = proposals.removeOwner(of: id)
        {
            answer(ticket, kind, .success(.removed(memberID)))
        }
        releaseHold()
        giveUp(proposals.removeAll(), isRemoved ? .removed : .stopped)
        refuseReads(isRemoved ? .removed : .stopped)
        for ticket in v3.removeQuestions(dueBy: .max) { refuse(ticket, .stopped) }
        confChanges.removeAll { _ in true }
    }

    private func proposeQueued() {
        proposals.requeueLost(appliedTerm: state.appliedTerm, now: now)
        giveUp(proposals.removeAbandoned(), .abandoned)
        confChanges.removeAll { proposals.isAbandoned($0) }
        guard !leaders.mayBeDeposed(now: now), !isDiskStalled, now >= proposals.heldUntil else {
            return
        }
        guard !holdsProposals else { return }
        dropUnsafeChanges()
        confChanges.propose(to: &raft, applied: appliedIndex, now: now)
        guard queuedCount > 0, leaders.isReachable(leader), !snapshots.holdsWrites else { return }
        let isOrdered = isLeader || leaders.ordersProposals(leader)
        proposals.propose(to: &raft, isOrdered: isOrdered, clusterTime: knownTime, now: now)
    }

    /// Bypasses the queue, because its commands may wait for this one. The command may get lost.
    private func proposeAtOnce(_ command: ClusterCommand, owner: Proposals.Owner? = nil) {
        let entry = Entry(data: command.entryData(id: proposals.nextID(for: owner, now: now)))
        do throws(ProposalError) { try raft.propose([entry]) } catch {
            configuration.raftLog.debug("a command was dropped: \(error)")
        }
    }

    private func requestReadIndices(_ round: Reads.Round) {
        for ticket in reads.requestIndices(round, from: &raft, now: now) {
            proposals.add(.barrier, owner: .client(ticket), now: now)
        }
    }

    private func expireRequests() {
        let (owners, cause) = (proposals.removeExpired(now: now), timeoutRefusal)
        giveUp(owners, cause)
        if !owners.isEmpty { confChanges.removeAll { !proposals.isWaiting($0) } }
        let expired = reads.removeExpired(now: now, cause: cause, storeIndex: indexForDelayedReads)
        let isInDoubt = mayLackWrites && leader == .none
        for (ticket, refusal) in expired { refuse(ticket, isInDoubt ? .mayLackWrites : refusal) }
        for ticket in v3.removeQuestions(dueBy: now) { refuse(ticket, cause) }
    }

    private func giveUp(_ owners: [Proposals.Owner], _ refusal: Refusal) {
        for owner in owners {
            switch owner {
            case .client(let ticket): refuseWrite(ticket, refusal)
            case .memberChange(let ticket, let kind):
                answer(ticket, kind, .failure(.refused(refusal)))
            case .publication: publication.giveUp()
            case .promotion: learners.promotionEnded()
            case .timeMark, .probe: break
            }
        }
    }

    private func refuseWrite(_ ticket: Ticket, _ refusal: Refusal) {
        counters.failedProposals += 1
        refuse(ticket, refusal)
    }

    private func refuseReads(_ refusal: Refusal) {
        for ticket in reads.removeAll() { refuse(ticket, refusal) }
    }

    private func refuse(_ ticket: Ticket, _ refusal: Refusal) {
        effects.answers.append((ticket, .refused(refusal)))
    }

    private func answer(
        _ ticket: Ticket, _ kind: ConfChange.Kind,
        _ result: Result<Membership.Effect, MemberChangeError>
    ) {
        learners.answered(ticket)
        effects.answers.append((ticket, .memberChange(kind, result)))
    }
}

// MARK: - Peers

extension Engine {
    /// Takes messages from other members, except for snapshots: see `receive(_:with:)`.
    package func receive(_ messages: [Message]) {
        for message in messages {
            heard(from: message.from)
            if message.kind == .heartbeat || message.kind == .heartbeatResponse,
                message.term >= term
            {
                memory.read(message, now: now)
            }
            switch message.kind {
            case _ where message.readPurpose == .questions:
                v3.receive(message, raft, into: &effects)
                continue
            case .append:
                counters.received(message, now: now)
                if isContradicted(by: message) {
                    return stopServing(.otherHistory(leader: message.from, index: appliedIndex))
                }
            case .readIndex:
                recordClient(of: message.from)
                if TimeQuestion.askedAt(in: message) != nil { recordClientRequest() }
            case .readIndexResponse: readTime(in: message)
            case .voteResponse, .heartbeatResponse:
                if membership[message.from] != nil {
                    leaderClock.readWallClock(in: message, now: now)
                }
            case .propose:
                receiveProposal(message)
                continue
            case .snapshot: continue
            default: break
            }
            raft.step(message)
        }
    }

    /// Whether a message shows that its sender's log and this one cannot be of one history.
    package func diverges(from message: Message) -> Bool {
        (message.kind == .append && isContradicted(by: message)) || raft.diverges(from: message)
    }

    /// Whether an append shows that a present leader lacks entries that this member has applied.
    private func isContradicted(by append: Message) -> Bool {
        append.term >= term && append.contradicts(committed: appliedIndex, term: state.appliedTerm)
    }

    private func receiveProposal(_ proposal: Message) {
        // A proposal may be a mark that waits for the next SYNC.
        recordClientRequest()
        recordClient(of: proposal.from)
        if leaderClock.isSyncOld(now: now), isEstablishedLeader { syncIfDue() }
        for entry in proposal.entries where entry.kind == .confChange {
            confChanges.handOver(before: entry, &raft)
        }
        // The sender of an ordered proposal has applied its promotion before it publishes itself.
        // If a later command overtook its others, it would propose them a second time.
        guard membership[proposal.from] == nil, proposal.proposalOrder == nil else {
            return raft.step(proposal)
        }
        var rest = proposal
        learners.holdPublications(in: &rest, membership)
        if !rest.entries.isEmpty { raft.step(rest) }
    }

    private func recordClient(of member: MemberID) {
        if membership.enrolled(member) != nil { writeRun.sawClient(of: member, now: now) }
    }

    private func heard(from member: MemberID) {
        guard !leaders.isReachable(member), member != .none, !membership.removed.contains(member)
        else { return }
        leaders.regainedContact()
    }

    /// Called while messages to this member get lost.
    package func reportUnreachable(_ member: MemberID) {
        raft.unreachable(member)
        if member == leader { leaders.lostContact(with: member) }
    }

    /// Turns on the features that etcd 2.3 does not understand, if every member is a kvd.
    package func setAllMembersAreKvd(_ areKvd: Bool) {
        let areKvd = areKvd || excludesEtcd2
        let features: Raft.Features = areKvd ? .kvd : .etcd23
        guard raft.features != features else { return }
        raft.setFeatures(features)
        configuration.raftLog.info(
            areKvd
                ? "all members are kvds or etcds 3: pre-votes, quorum checks and read rounds are on"
                : "not all members are known to be kvds: using only the etcd 2.3 protocol")
    }

    /// A member that its cluster has left behind must not serve keys that clients would take for
    /// the cluster's.
    package func setHistoryRefusal(_ refusal: Refusal?) {
        if exchange(&historyRefusal, with: refusal) == nil, let refusal { refuseReads(refusal) }
    }

    package func setIsContested(_ isNow: Bool) {
        if isNow, !isContested { giveUp(proposals.removeQueuedOfClients(), .contested) }
        isContested = isNow
    }

    package func setIsKvd(_ member: MemberID, _ isKvd: Bool) { raft.setIsKvd(member, isKvd) }

    /// Records whether a member takes ordered proposals when it leads.
    package func setOrdersProposals(_ member: MemberID, _ isOrdering: Bool) {
        leaders.setOrdersProposals(member, isOrdering)
    }

    /// Records whether a member keeps the right time while a leader lets keys expire in steps.
    package func setToleratesExpirySteps(_ member: MemberID, _ isTolerant: Bool) {
        leaderClock.expirySteps.setIsTolerated(by: member, isTolerant)
    }

    /// Records whether a member can apply v3 entries, and those with names that are not UTF-8.
    package func setSupportsV3(_ member: MemberID, _ isSupported: Bool, byteNames: Bool = false) {
        v3.setIsSupported(isSupported, byteNames: byteNames, by: member)
    }

    /// Why the cluster cannot take its first v3 write now; nil if it can, or if it has taken one.
    package var refusalOfFirstV3Write: Refusal? {
        state.usesV3 ? nil : v3.refusal(of: Proposal(.v3Switch), state)
    }

    /// Takes the other members' answers to `GET /version`, or nil for those that did not answer.
    package func versionsLearnt(_ others: [MemberID: MemberVersions?]) {
        if isEstablishedLeader, let step = SharedLogDuties.announcement(for: others, state) {
            return proposeAtOnce(.announce(step))
        }
        guard isEstablishedLeader, state.logMode == .own,
            let command = versions.decide(current: clusterVersion, others: others)
        else { return }
        proposals.add(command, now: now)
    }

    /// Hands leadership to the member that has most of the log. Returns whether a transfer began.
    @discardableResult
    package func handOverLeadership() -> Bool { raft.handOver(log: log) }

    /// Begins to hand leadership to a voter.
    package func handOverLeadership(to member: MemberID) throws(TransferError) {
        try raft.transferLeadership(to: member)
    }

    private func promoteLearner() {
        guard !membership.learners.isEmpty, isEstablishedLeader,
            let change = learners.beginPromotion(raft, membership)
        else { return }
        confChanges.add(change, id: proposals.nextID(for: .promotion(change.member), now: now))
        log.info("member \(change.member) has caught up: promoting it to voter")
    }
}

// MARK: - A log that is shared with etcd 3

extension Engine {
    /// Applies entries as `lowest` does from now on. The state must await its adoption.
    package func shareLog(with lowest: EtcdRelease, highest: EtcdRelease?) {
        sharing.highestRelease = highest
        guard state.shareLog(with: lowest) else { return }
        log.notice("this member shares the log with etcd \(lowest), and follows its rules")
        wantSnapshot(always: true)
    }

    /// Lets a leader adopt the log by itself, unless the cluster has run beside etcds.
    package func setIsWithoutEtcd(_ isWithout: Bool) { sharing.isWithoutEtcd = isWithout }

    /// Proposes to end the sharing. The entry may get lost. Returns why it is refused, or nil.
    package func adoptLog() -> Refusal? { refusalOfProposals ?? sharing.adopt(&raft, state) }

    /// Promotes a learner for an etcd that follows this leader. The change may get lost.
    package func promoteForEtcd(_ id: MemberID) { try? raft.propose(.promoting(id)) }

    /// Raises the alarm CORRUPT for a member whose keys differ from those of a majority.
    package func accuse(_ member: MemberID) {
        proposals.add(.v3(.corruption(of: member)), now: now)
    }

    /// Proposes a command whose effect only the etcds need, also while this member applies nothing.
    /// Returns its data, which `committedEntries` has unless it gets lost.
    package func proposeForEtcds(_ command: ClusterCommand) -> [UInt8] {
        let data = command.entryData(id: proposals.nextID(for: nil, now: now))
        try? raft.propose(data)
        return data
    }

    /// Returns those that are still in memory.
    package func committedEntries(after index: UInt64) -> [Entry] {
        raft.committedEntries(after: index)
    }

    /// The state differs from the cluster's, and has to be replaced.
    package func stateDiffers() { if !needsStateTransfer { requestStateTransfer() } }
}

// MARK: - Disk and snapshots

extension Engine {
    /// Every batch up to and including this one is durable.
    package func persisted(through sequence: UInt64) {
        diskChanged(disk.synced(&raft))
        let applied = raft.appliedIndex
        raft.persisted(through: sequence)
        // A snapshot has repaired the state, and covers the entries that piled up meanwhile.
        if raft.appliedIndex > applied { trimmer.trim(&raft, isAlone: false) }
    }

    /// The log's writer reports a full disk, or that there is space again.
    package func diskBecame(full isFull: Bool) { disk.became(full: isFull, &raft) }

    /// Takes a measurement of the volume.
    ///
    /// - Parameter roomBytes: how far the log can grow beside the next snapshot, whose file has up
    ///   to `snapshotBytes`; nil if unknown.
    package func spaceMeasured(roomBytes: Int?, snapshotBytes: Int) {
        snapshots.measured(roomBytes: roomBytes, snapshotBytes: snapshotBytes)
    }

    /// Takes a measurement of this member's memory, or nil if it has no limit.
    package func memoryMeasured(_ use: MemoryUse?) {
        state.historyBytesMax = memory.measured(use, reserve: state.reservedBytes, now: now)
        if leader != .none, appliedIndex >= raft.commitIndex { memory.caughtUp(at: appliedIndex) }
        // A kvd that leads refuses growth in time, for a learner that has caught up.
        let isUnprotected = state.logMode.admitsEtcds || !catchingUp.isDone(applied: appliedIndex)
        raft.declinesEntries =
            isUnprotected && membership[memberID] == nil && memory.level == .exhausted
        renewAllowance(use)
        raft.catchUpBytesMax = memory.limitCatchUp(
            hasDeclined: raft.hasDeclinedCatchUp,
            isStuck: costlyEntry.waits && !isLeader && !waitsForMemory,
            setAsideBytes: state.orderingBytes + 2 * catchUpBufferBytes)
        memory.limitEntries(declinesAll: raft.declinesEntries, canReload: isKvd(leader))
        // An etcd sends no snapshot on request.
        guard isKvd(leader), !needsStateTransfer, !isTakingSnapshot, memory.beginsReload(now: now)
        else { return }
        log.notice("this member frees its keys, and asks the leader for a snapshot")
        if costlyEntry.waits { raft.stateIndexMin = appliedIndex + 1 }
        if let old = dropKeys(awaiting: .none) { effects.garbage.append(old) }
    }

    private func renewAllowance(_ use: MemoryUse?) {
        // An election can depend on the entry: a candidate applies changes of members first.
        let isElecting = leader == .none && !costlyEntry.isOverdue(now: now)
        let canStayBehind = memory.fullMembers.isEmpty && (isLeader || isKvd(leader) || isElecting)
        var allowance = costlyEntry.measured(use, canStayBehind: canStayBehind)
        if state.isWithinEntry { allowance?.limit(to: state.allowance ?? Allowance()) }
        if costlyEntry.waits, isLeader, !isHandingOver, !yieldForMemory() {
            allowance = costlyEntry.release()
        }
        state.allowance = allowance
    }

    /// Returns whether a transfer began.
    private func yieldForMemory() -> Bool {
        let voters = ([raft.successor].compactMap { $0 } + membership.ids).filter { $0 != memberID }
        let full = memory.fullMembers
        let heirs = voters.filter { !full.contains($0) } + voters
        while let heir = costlyEntry.nextHeir(among: heirs, now: now) {
            guard (try? handOverLeadership(to: heir)) != nil else { continue }
            log.warning("this member lacks the memory for an entry: it asks \(heir) to lead")
            return true
        }
        return false
    }

    /// A leader's snapshot could not be loaded within the memory limit.
    package func snapshotDidNotFit() { memory.snapshotDidNotFit(applied: appliedIndex) }

    private func diskChanged(_ change: DiskHealth.Change?) {
        switch change {
        case .stalled?:
            counters.diskStalls += 1
            refuseReads(.diskStalled)
        case .recovered?:
            let promised = mayLackWrites ? catchingUp.promisedIndex : 0
            catchingUp = CatchingUp(startedAt: now, promisedIndex: promised)
            catchingUp.leaderChanged(hasLeader: leader != .none, now: now)
            followerClock.forget(now: now)
            // A stall that ends in a full disk is not followed by an applied entry.
            if isDiskFull, isEstablishedLeader { catchingUp.learnt(appliedIndex) }
        case nil: break
        }
    }

    /// Requests a snapshot of the current state. Returns false if the newest one is up to date,
    /// unless one is wanted `always`, because the newest file is damaged.
    @discardableResult
    package func wantSnapshot(always: Bool = false) -> Bool {
        snapshots.want(applied: appliedIndex, always: always)
    }

    package var hasSnapshotJustFailed: Bool { snapshots.isPausedByFailure(now: now) }

    /// See `SnapshotPolicy.debt`. nil unless a snapshot is being saved.
    package var snapshotDebt: Double? { snapshots.debt }

    /// Whether new writes wait, because the snapshot does not keep up with the log.
    package var waitsForSnapshot: Bool { snapshots.holdsWrites }

    /// This share of the image in the last `effects.snapshot` is saved.
    package func snapshotProgressed(to share: Double) { snapshots.progress = share }

    /// The image in the last `effects.snapshot` is durable.
    package func snapshotSaved(index: UInt64, stateBytes: Int) {
        guard snapshots.saved(index: index, stateBytes: stateBytes) else { return }
        trimmer.trim(&raft, isAlone: isAlone)
        if firstLogIndex > 1 { log.info("compacted raft log at \(firstLogIndex - 1)") }
    }

    /// The image could not be saved. Another one is tried after a while.
    ///
    /// - Parameter isReadBack: the file differed from the image when it was read back. The next
    ///   pump makes a new image, unless the previous one failed in the same way.
    package func snapshotFailed(index: UInt64, isReadBack: Bool = false) {
        snapshots.failed(index: index, isReadBack: isReadBack, now: now)
    }

    /// Takes entries that the owner has read from its disk. See `Raft.entriesRead`.
    package func entriesRead(
        _ entries: [Entry], previousTerm: UInt64, for wanted: Raft.EntriesWanted
    ) {
        counters.sentFromDisk(raft.entriesRead(entries, previousTerm: previousTerm, for: wanted))
    }

    /// The follower gets a snapshot in place of the wanted entries.
    package func entriesUnavailable(_ wanted: Raft.EntriesWanted, isDamaged: Bool) {
        if isDamaged { counters.failedLogReads += 1 }
        raft.entriesUnavailable(wanted, isDamaged: isDamaged)
    }

    /// Returns the message that announces a snapshot to a follower, or nil if it needs none any
    /// more. The state is sent separately. Call `reportSnapshot` in any case.
    package func snapshotMessage(_ metadata: SnapshotMetadata, to member: MemberID) -> Message? {
        guard metadata.index <= raft.appliedIndex else { return nil }
        return raft.sendSnapshot(Snapshot(metadata: metadata), to: member)
    }

    /// Reports the result of sending a snapshot to a member.
    package func reportSnapshot(_ member: MemberID, succeeded: Bool) {
        raft.snapshotReported(for: member, succeeded: succeeded)
    }

    /// The leader whose snapshot has arrived but is not a durable file yet, or `.none`. Its other
    /// messages go to `receive` as usual, so that this member goes on following it.
    package var snapshotSender: MemberID {
        get { raft.snapshotSender }
        set { raft.snapshotSender = newValue }
    }

    /// Takes a leader's snapshot, which must be a durable file, and the message that announces it.
    /// Returns whether Raft accepted it. The next pump then installs it.
    package func receive(_ snapshot: ReceivedSnapshot, with message: Message) -> Bool {
        let (isDamaged, isNeeded) = (isDamaged, needsSnapshot(of: message))
        heard(from: message.from)
        raft.step(message)
        guard isNeeded, raft.snapshotToInstall == snapshot.metadata else { return false }
        snapshots.accept(snapshot, repairsState: isDamaged)
        return true
    }

    /// Answers the message of a snapshot that this member does not need: see `needsSnapshot`.
    package func declineSnapshot(of message: Message) {
        assert(!needsSnapshot(of: message), "its state is not loaded")
        heard(from: message.from)
        raft.step(message)
    }

    /// Makes room for the snapshot of `message`. The member applies nothing and leads no term until
    /// `receive(_:with:)` has taken one. The owner resets `snapshotSender` before that call.
    package func dropKeys(for message: Message) -> Garbage? { dropKeys(awaiting: message.from) }

    private func dropKeys(awaiting sender: MemberID) -> Garbage? {
        hasDroppedSoundKeys = !isDamaged
        raft.snapshotSender = sender
        raft.requestStateTransfer()
        unapplied = []
        costlyEntry.release()
        return state.dropKeys()
    }

    /// Replaces the state by the accepted snapshot. Watchers get the events that they missed, if
    /// the snapshot's history has them.
    private func install(_ metadata: SnapshotMetadata) {
        let (before, (snapshot, repairsState)) = (appliedIndex, snapshots.install(metadata))
        state.restore(snapshot.image, monotonic: now, isContinuation: !repairsState)
        state.moveChanges(into: &effects.changes)
        if let old = state.collectGarbage() { effects.garbage.append(old) }
        (unapplied, hasDroppedSoundKeys) = ([], false)
        costlyEntry.release()
        hashes.stateReplaced()
        memory.snapshotLoaded()
        proposals.snapshotInstalled()
        confChanges.snapshotInstalled()
        updateMembership()
        effects.peersChanged = true
        clusterLog.writeInstallation(of: snapshot.image, replacing: before)
    }
}

// MARK: - Committed entries

extension Engine {
    /// Renews the turn's budget, and continues where the last turn has ended. Returns the bytes of
    /// the turn that are spent.
    private func resumeApplying() -> Int {
        state.removalBudget = isFirstPump ? .max : 2 * configuration.expiryStepCount
        if costlyEntry.waits || (waitsForMemory && !isFirstPump) { return .max }
        // An accepted snapshot covers the entries, and Raft already has its members.
        guard !unapplied.isEmpty, raft.snapshotToInstall == nil else { return 0 }
        let entries = exchange(&unapplied, with: [])
        apply(entries)
        return entries.reduce(0) { $0 + $1.costBytes }
    }

    private func apply(_ entries: ArraySlice<Entry>) {
        applying: for position in entries.indices {
            if (position - entries.startIndex) % LookAhead.groupCount == 0 {
                lookAhead.prepare(state, for: entries[position...])
            }
            let entry = entries[position]
            let applied = state.apply(entry, monotonic: now, wall: wallNow)
            // The next entry would free it on this thread.
            if state.hasGarbage, let old = state.collectGarbage() { effects.garbage.append(old) }
            switch applied {
            case .nothing: if state.hasMissedEtcdData(in: entry) { fetchEtcdData() }
            case .lacksMemory(let surplus):
                costlyEntry.wait(for: surplus, at: entry.index, now: now)
                fallthrough
            case .unfinished:
                unapplied = entries[position...]
                break applying
            case .command(let outcome): commandApplied(outcome, entry)
            case .confChange(let change, let result): confChangeApplied(change, result, entry)
            case .unknown(let problem):
                return stopServing(.unknownCommand(index: entry.index, problem: problem))
            case .conflict(.abandonedByCluster):
                return stopServing(.etcdDataAbandoned(index: entry.index))
            case .conflict(.missingHere): return fetchEtcdData()
            }
            let entryBytes = entry.data.count + SnapshotPolicy.entryOverheadBytes
            snapshots.applied(entryBytes: entryBytes)
            trimmer.applied(entryBytes: entryBytes)
            if let report = hashes.applied(index: entry.index, state) { proposeHash(report) }
            if isFirstPump { state.tidyAll() }
            guard stopReason == nil, !needsStateTransfer else { break }
        }
        if isEstablishedLeader { catchingUp.learnt(appliedIndex) }
        state.moveChanges(into: &effects.changes)
        guard !entries.isEmpty, stopReason == nil, !needsStateTransfer else { return }
        raft.applied(through: appliedIndex)
    }

    private func fetchEtcdData() {
        log.warning("\(EtcdDataConflict.missingHere): it fetches the leader's state")
        requestStateTransfer()
    }

    private func commandApplied(_ command: Applied.Outcome, _ entry: Entry) {
        if let note = command.note { clusterChanged(note) }
        guard let (owner, overtaken) = proposals.applied(command.id) else { return }
        giveUp(overtaken, .timedOut)
        catchingUp.learnt(entry.index)
        switch owner {
        case .client(let ticket):
            let at = AppliedAt(raftIndex: entry.index, raftTerm: entry.term)
            effects.answers.append((ticket, command.result.map { .applied($0, at) } ?? .readable))
        case .publication:
            publication.applied()
            clusterLog.writePublication()
            proposeHash(.inquiry(by: memberID, isFirstStart: publication.isFirst))
        case .memberChange(let ticket, let kind):
            switch Learners.step(after: command.note, of: kind) {
            case .answer(let result): answer(ticket, kind, result)
            case .propose(let change): propose(change, ticket: ticket)
            }
        // This id belongs to a conf change, so no command has it.
        case .promotion: break
        case .timeMark(let askedAt): followerClock.markApplied(askedAt: askedAt, now: now)
        case .probe: break
        }
    }

    private func clusterChanged(_ note: Applied.ClusterNote) {
        clusterLog.write(note)
        switch note {
        case .synced(let time):
            if !isLeader { followerClock.synced(time, &state.clock, term: term, now: now) }
        case .hashReported(let report) where report.isInquiry:
            compareAtStart(isFirst: report.isInquiryOfFirstStart)
        case .hashReported(let report):
            if hashes.isOutvoted(after: report, state) { requestStateTransfer() }
        // The members have read different files, so they compare their states at once.
        case .etcdDataAdopted:
            // An announcement after the adoption has no effect.
            publication.giveUp()
            effects.peersChanged = true
            compareAtStart(isFirst: true)
        case .leaseChanged(let id): v3.leaseChanged(id, raft, state, now: now)
        case .learner(let id, .success(let effect)):
            updateMembership()
            effects.peersChanged = true
            guard case .removed = effect else { return }
            learners.releasePublication(of: id)
            if id == memberID { stopServing(.removedFromCluster) }
        case .versionTooHigh(let text, _): stopServing(.clusterVersionTooHigh(text))
        case .versionSet: versions.proposalEnded()
        case .learner(_, .failure), .attributesUnreadable, .versionUnreadable: break
        }
    }

    private func confChangeApplied(
        _ change: ConfChange?, _ result: Result<Membership.Effect, MembershipError>, _ entry: Entry
    ) {
        // Also after a refusal, so that Raft accepts the next conf change.
        raft.applyConfChange(change)
        switch confChanges.applied(entry).flatMap({ proposals.removeOwner(of: $0) }) {
        case .memberChange(let ticket, let kind)?:
            answer(ticket, kind, result.mapError(MemberChangeError.membership))
        case .promotion(let learner)?: promotionApplied(learner, result)
        case .client?, .publication?, .timeMark?, .probe?, nil: break
        }
        switch result {
        case .success(let effect): votersChanged(effect)
        case .failure(let error):
            log.warning("conf change at index \(entry.index) was not applied: \(error)")
        }
    }

    private func votersChanged(_ effect: Membership.Effect) {
        updateMembership()
        effects.peersChanged = true
        clusterLog.write(effect)
        switch effect {
        case .added(let member):
            if let held = learners.releasePublication(of: member.id) {
                proposals.add(forwarded: held)
            }
        case .removed(let id):
            learners.releasePublication(of: id)
            if id == memberID { return stopServing(.removedFromCluster) }
            if id == leader { leaders.lostContact(with: id) }
        case .updated: break
        }
    }

    /// A promotion that was refused always will be, so the learner is removed.
    private func promotionApplied(
        _ id: MemberID, _ result: Result<Membership.Effect, MembershipError>
    ) {
        learners.promotionEnded()
        guard case .failure(let error) = result, membership.learner(id) != nil else { return }
        log.warning("member \(id) cannot vote, and is removed: \(error)")
        proposals.add(.removeLearner(id), now: now)
    }

    private func updateMembership() {
        isMember = membership.enrolled(memberID) != nil
        raft.setLearners(membership.learners.map(\.id))
    }

    private func compareAtStart(isFirst: Bool) {
        proposeHash(hashes.memberStarted(isFirst: isFirst, state, term: term, now: now))
    }

    private func proposeHash(_ report: HashReport?) {
        if let report, hashes.mayPropose(state, raft) {
            proposals.add(.reportHash(report), now: now)
            hashes.proposed(report, now: now)
        }
    }

    private func requestStateTransfer() {
        raft.requestStateTransfer()
        effects.stateIsVoid = true
        refuseReads(.stateIsVoid)
    }

    private func stopServing(_ reason: StopReason) {
        guard stopReason == nil else { return }
        (stopReason, effects.stop) = (reason, reason)
        // A removal is intended. The owner logs it, because it may hear of it first.
        if reason != .removedFromCluster { log.critical("\(reason)") }
    }
}
