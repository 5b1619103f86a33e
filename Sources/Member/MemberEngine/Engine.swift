package import Cluster
import Logging
import Platform
package import Raft
package import RaftModel
package import StateMachine

/// One member of a cluster. `MemberEngine` explains how it is used.
///
/// All calls must come from one thread. None of them blocks.
package final class Engine {
    package let configuration: EngineConfiguration
    let heartbeatNanoseconds: Int64
    let requestTimeout: Int64
    let serverLog: Logger
    let raftLog: Logger

    var raft: Raft
    /// The state machine. Only this thread may read it, except for `store.tree`.
    package let state: MemberState

    /// Whether the store has caught up after the start, so that plain reads can be answered.
    var catchingUp: CatchingUp
    var pending = PendingRequests()
    var reads: PendingReads
    var delayedReads: [DelayedRead] = []
    /// Commands that are not proposed yet.
    var queue: [QueuedCommand] = []
    var sent = SentCommands()
    /// Tells this start's proposals from those of earlier starts.
    let runID: UInt64
    /// The members that take ordered proposals when they lead.
    var orderingMembers: Set<MemberID> = []
    var memberChanges = MemberChangeQueue()
    /// The id of the conf change that removes this member, if it handed leadership over for it.
    var handedOverFor: UInt64?
    var requestIDs: RequestIDGenerator

    // MARK: Snapshots and verification

    var policy = SnapshotPolicy()
    /// The size of the entries that were applied since `trimLogIfDue` was due.
    var untrimmedBytes = 0
    /// The index of the newest durable snapshot, or 0.
    package internal(set) var snapshotIndex: UInt64
    var snapshotUnderWay: (index: UInt64, begun: (entries: UInt64, logBytes: Int))?
    var isSnapshotWanted = false
    var snapshotRetryAt: Int64 = 0
    /// The last snapshot differed from the state when it was read back.
    var hasFailedReadBack = false
    /// The index of the oldest snapshot that is being sent to a follower. The log keeps the entries
    /// after it, because the follower needs them next.
    package var offeredIndex: UInt64?
    var hashes = ContentHashes()
    /// The leader's snapshot that Raft has accepted. The next pump installs it.
    var snapshotToInstall: ReceivedSnapshot?
    /// That snapshot replaces a damaged state.
    var replacesVoidState = false
    package internal(set) var isDiskFull = false
    var syncWatch: SyncWatch

    /// Nanoseconds. The owner sets them with `advance`.
    private(set) var now: Int64
    private(set) var wallNow: Int64

    /// Called for each event of Raft. The simulator counts them.
    package var onRaftEvent: ((Raft.Event) -> Void)?
    var effects = Effects()
    /// Whether this member belongs to the cluster, as of the last applied entry.
    package internal(set) var isMember = false
    package internal(set) var isPublished = false
    var isPublishing = false
    /// Learners that clients of this member asked to add.
    var learnersAsked: [Ticket: MemberID] = [:]
    /// This leader has proposed the conf change that turns a learner into a voter.
    var isPromoting = false
    /// Attributes that learners published before they became members. See `receiveFromNonMember`.
    var earlyPublications: [MemberID: QueuedCommand] = [:]
    /// Returns whether another member can be reached.
    package var isReachable: (MemberID) -> Bool = { _ in true }
    var isVersionProposed = false
    var versionCheckDue: Int64?
    var lastSyncProposedAt: Int64
    var lastSyncTerm: UInt64 = 0
    var leaderTime: LeaderTime
    var wallClocks = WallClocks()
    /// Some of this turn's messages are to carry a time: see `tellTime`.
    var isTimeAsked = false
    /// The queue has commands without an expiration, because the cluster's time is unknown.
    var isTimeAwaited = false
    /// The time of the last client request here or, as far as a leader knows, on other members.
    var clientSeenAt: Int64
    var leaderLostAt: Int64?
    /// The leader, while messages to it get lost. Commands wait here until it answers or another
    /// leader is elected, because a command that was sent cannot be proposed again.
    var silentLeader = MemberID.none
    /// When this leader asked whether it still leads, because it was paused; nil if it knows.
    var leadershipCheckedAt: Int64?
    package internal(set) var leadership: Leadership
    package internal(set) var counters = PeerCounters()
    package internal(set) var stopReason: StopReason?

    /// Applies nothing yet. The first pump applies the entries that are known to be committed.
    ///
    /// - Parameters:
    ///   - state: loaded from the snapshot in `restored`, which had `snapshotStateBytes`; nil if
    ///     there is none.
    ///   - monotonic, wall: the current time of both clocks, in nanoseconds.
    package init(
        configuration: EngineConfiguration, restored: Raft.RestoredState,
        state: MemberState? = nil, snapshotStateBytes: Int = 0, monotonic: Int64, wall: Int64
    ) {
        self.configuration = configuration
        heartbeatNanoseconds = configuration.heartbeatInterval.inNanoseconds
        requestTimeout = configuration.requestTimeout.inNanoseconds
        serverLog = configuration.serverLog
        raftLog = configuration.raftLog
        raft = Raft(configuration.raft, restored: restored)
        self.state = state ?? MemberState(options: configuration.store)
        precondition(
            self.state.appliedIndex == restored.snapshot.index, "the state is the snapshot's")
        snapshotIndex = restored.snapshot.index
        policy.entriesMin = configuration.snapshotEntryCount
        policy.logBytesMax = configuration.snapshotLogBytes
        policy.saved(stateBytes: snapshotStateBytes)
        (now, wallNow) = (monotonic, wall)
        runID = configuration.seed ^ UInt64(bitPattern: wall)
        (lastSyncProposedAt, clientSeenAt) = (monotonic, .min / 2)
        catchingUp = CatchingUp(startedAt: monotonic)
        leaderTime = LeaderTime(startedAt: monotonic)
        syncWatch = SyncWatch(
            electionTicks: configuration.electionTicks, tickNanoseconds: heartbeatNanoseconds)
        let milliseconds = UInt64(max(0, wall / 1_000_000))
        requestIDs = RequestIDGenerator(
            member: configuration.member, unixMilliseconds: milliseconds)
        reads = PendingReads(firstContext: UInt64(bitPattern: wall))
        leadership = Leadership(since: monotonic, sinceWall: wall)
        noteMembership()
    }

    /// As of the last applied entry.
    package var membership: Membership { state.membership }
    package var clusterVersion: SemanticVersion? { state.clusterVersion }
    package var appliedIndex: UInt64 { state.appliedIndex }
    /// Changes when users, roles or the auth switch may have changed.
    package var authRevision: UInt64 { state.authRevision }
    /// The last entry of the log in memory, durable or not.
    package var lastLogIndex: UInt64 { raft.lastIndex }
    package var firstLogIndex: UInt64 { raft.firstIndex }
    /// Writes that wait for their answer, and writes that are not proposed yet.
    package var pendingCount: Int { pending.count }
    package var queuedCount: Int { queue.count }
    var appliedTerm: UInt64 { state.appliedTerm }

    /// Sets both clocks, in nanoseconds: the monotonic one, which never goes back, and Unix time.
    package func advance(monotonic: Int64, wall: Int64) {
        // Ticks come far more often, so the process or its machine was paused.
        if monotonic - now > electionTimeout {
            leaderTime.forget(now: monotonic)
            catchingUp.stoodStill(until: monotonic)
            checkLeadership(now: monotonic)
        }
        now = max(now, monotonic)
        wallNow = wall
    }

    /// Called once a heartbeat interval, after `advance`.
    package func tick() {
        raft.tick()
        expireRequests()
        guard stopReason == nil else { return }
        watchDisk()
        wallClocks.readOwn(wall: wallNow, now: now)
        askAgain()
        askForTime()
        performDuties()
        promoteLearner()
    }

    /// Takes messages from other members, except for snapshots: see `receive(_:with:)`.
    package func receive(_ messages: [Message]) {
        for message in messages {
            noteSender(of: message)
            switch message.kind {
            case .append: counters.received(message, now: now)
            // A proposal may ask for the time, which the next SYNC tells.
            case .readIndex, .propose: noteClient()
            case .readIndexResponse: heardTime(message)
            case .voteResponse, .heartbeatResponse: heardWallClock(message)
            case .snapshot: continue
            default: break
            }
            if message.kind == .propose {
                receiveProposals(message)
            } else {
                raft.step(message)
            }
        }
    }

    func noteSender(of message: Message) {
        guard message.from == silentLeader, !membership.removed.contains(message.from) else {
            return
        }
        silentLeader = .none
    }

    /// Every batch up to and including this one is durable.
    package func persisted(through sequence: UInt64) {
        diskAnswered()
        raft.persisted(through: sequence)
    }

    /// Fills `out` with the effects of all calls since the last pump. Call `advance` before.
    ///
    /// The old content of `out` is dropped and its memory reused.
    package func pump(into out: inout Effects) {
        if stopReason == nil {
            performDuties()
            proposeQueued()
            askForTime()
            askForReadIndices()
            drainRaft()
            tellTime()
            answerReads()
            takeSnapshotIfDue()
            trimLogIfDue()
        } else if stopReason == .removedFromCluster {
            drainRaftAfterRemoval()
        }
        out.removeAll()
        swap(&effects, &out)
    }

    /// Takes effects from Raft until there are none left.
    private func drainRaft() {
        while let ready = raft.takeReady() {
            ready.events.forEach(note)
            if let state = ready.softState { leadershipChanged(state) }
            if let batch = ready.persist { persist(batch) }
            send(ready.messages)
            effects.snapshotsWanted += ready.snapshotsWanted
            for state in ready.readStates {
                reads.confirm(state.context, index: state.index)
                leadershipConfirmed(state.context)
            }
            ready.refusedConfChanges.forEach(memberChangeRefused)
            apply(ready.committed)
            guard stopReason == nil, !raft.needsStateTransfer else { return }
            if let last = ready.committed.last { raft.applied(through: last.index) }
            if raft.isLeader, lastSyncTerm != raft.term, isEstablishedLeader { syncIfDue() }
            askForTime()
            // There may be a new leader for the queued commands.
            proposeQueued()
        }
    }

    /// Applies nothing more, but goes on sending. A removed leader has to tell the others that its
    /// removal is committed, until the owner stops it. Until then they count on its vote, and a
    /// cluster of two would lose its quorum for good.
    private func drainRaftAfterRemoval() {
        while let ready = raft.takeReady() {
            ready.events.forEach(note)
            if let batch = ready.persist { persist(batch) }
            send(ready.messages)
        }
    }

    private func persist(_ batch: Raft.PersistBatch) {
        if let snapshot = batch.snapshot { install(snapshot.metadata) }
        effects.persist.append(batch)
    }

    private func send(_ messages: [Message]) {
        for message in messages {
            switch message.kind {
            case .append: counters.sent(message, now: now)
            case .readIndexResponse, .voteResponse, .heartbeatResponse: isTimeAsked = true
            default: break
            }
        }
        effects.messages += messages
    }
}
