public import RaftModel

/// One member's view of consensus, as a pure function of the calls made on it.
///
/// Raft does no I/O and no logging, and reads no clock. Time comes in as `tick()`, peers as
/// `step(_:)`, election jitter from a seed. Every effect leaves in a `Ready`. The same calls in the
/// same order give the same `Ready`s on every machine.
///
///     clients ── propose, readIndex ──▶ ┌──────┐ ──▶ persist     the log, then persisted(through:)
///     peers   ── step ────────────────▶ │ Raft │ ──▶ messages    the peers
///     timer   ── tick ────────────────▶ │      │ ──▶ committed   the state, then applied(through:)
///     log     ── persisted(through:) ─▶ └──────┘ ──▶ readStates  the readers
///
/// The owner's loop, once a turn after any calls:
///
///     while let ready = raft.takeReady() {
///         if let batch = ready.persist { log.write(batch) }     // returns at once
///         transport.send(ready.messages)                        // even while it is written
///         for entry in ready.committed {
///             if entry.kind == .confChange {                    // nil if the change is invalid
///                 raft.applyConfChange(machine.apply(entry))
///             } else { machine.apply(entry) }
///         }
///         if let last = ready.committed.last { raft.applied(through: last.index) }
///         // readStates, snapshotsWanted, refusedConfChanges, softState, events
///     }
///
/// When the log reports a batch durable, the owner calls `raft.persisted(through: batch.sequence)`
/// and runs the loop again. It reports a batch with a snapshot only after the snapshot has replaced
/// the state machine. Several batches may be in progress.
///
/// A leader sends appends before its own disk is done, but counts itself for an entry only when
/// that entry is durable. Votes and acknowledgements are held back until what they promise is
/// durable.
///
/// `docs/reference/peer-protocol.md`, section 4, describes the messages. Until `features` says that
/// every member is a kvd, they are exactly those of etcd 2.3.
///
/// `Raft` holds the state, the timers and the comparison of terms. Its extensions hold one topic
/// each:
///
///     Raft+Ready         the output             Raft+Snapshots    followers far behind
///     Raft+Election      elections              Raft+ReadIndex    linearizable reads
///     Raft+Proposals     new entries            Raft+Rejoin       members that lost data
///     Raft+Replication   the leader's log       Raft+Transfer     leadership on request
///     Raft+Following     the follower's log     Raft+Membership   conf changes and learners
///     Raft+StalledDisk   syncs that do not end  Raft+OrderedProposals
///     Raft+Backlog       the limit on memory    Raft+CompactedEntries
///     Raft+Divergence    logs from disk copies
public struct Raft: Sendable {
    let configuration: Configuration
    public internal(set) var features: Features

    // MARK: Durable state

    public internal(set) var term: UInt64
    public internal(set) var vote: MemberID
    /// The last entry known to be committed. It may not be durable here yet.
    public internal(set) var commitIndex: UInt64
    var log: RaftLog
    var durability: Durability
    var emittedHardState: HardState
    var snapshotToPersist: Snapshot?
    /// Set while this member's log lacks entries that it may have acknowledged. See `Raft+Rejoin`.
    var rejoin: Rejoin?

    // MARK: Lost in a restart

    public internal(set) var role = Role.follower
    /// `.none` if no leader is known.
    public internal(set) var leader = MemberID.none
    var members: Members
    /// Members that are known to be kvds, even while others are etcds.
    var knownKvds: Set<MemberID> = []
    /// The last committed entry that was handed to the owner.
    var handedOutIndex: UInt64
    /// The last entry that the owner has applied.
    public internal(set) var appliedIndex: UInt64
    /// The state machine is damaged. It is replaced by the leader's next snapshot.
    public internal(set) var needsStateTransfer: Bool
    /// The leader whose snapshot the owner is writing to its disk, or `.none`.
    ///
    /// Its appends are not refused, because an etcd 2.x leader answers each refusal by sending the
    /// snapshot again.
    public var snapshotSender = MemberID.none
    /// A snapshot that replaces a damaged state is being written. Nothing is applied to the old
    /// state.
    var isReplacingState = false

    /// The owner found that a sync takes too long. See `Raft+StalledDisk`.
    package var isDiskStalled = false
    /// While it is set and a batch waits for space, this member does not campaign.
    package var isDiskFull = false
    /// The owner has no memory for further entries. They are ignored, as at the backlog's limit.
    package var declinesEntries = false
    /// A committed entry that a state transfer from the leader has to cover.
    package var stateIndexMin: UInt64 = 0
    /// The most unapplied bytes while this member catches up. See `entriesThatFit`.
    package var catchUpBytesMax = Int.max
    /// Whether that limit has declined the last append.
    package internal(set) var hasDeclinedCatchUp = false
    /// The largest entry that this member was sent since it fell behind, under that limit.
    package internal(set) var largestMissedEntryBytes = 0
    /// The number of the last message with ordered proposals that this member sent.
    var lastProposalSequence: UInt64 = 0
    var jitter: ElectionJitter
    var electionTimeoutTicks = 0
    var electionElapsedTicks = 0
    var heartbeatElapsedTicks = 0
    var recoveryElapsedTicks = 0

    // MARK: Leader state

    var uncommittedBytes = 0
    /// The leader refuses conf changes until this entry is applied.
    package internal(set) var pendingConfIndex: UInt64 = 0
    var transferTarget = MemberID.none
    /// The index of the first entry of the leader's term. Until that entry is committed, the leader
    /// does not know every committed entry.
    var termStartIndex: UInt64 = 0
    var reads = ReadRounds()
    /// Applies to each `Ready` that is taken while it is set.
    package var hold: AppendHold?
    /// Whether the last `Ready` left something out because of `hold`.
    package internal(set) var isHoldingBack = false
    /// Ordered proposals that wait while this leader appends nothing.
    var bufferedInTerm = BufferedProposals()
    var proposalSequences = ProposalSequences()
    /// Plain proposals that wait for a leader. Used in every role.
    var buffered = BufferedProposals()

    // MARK: For the next `Ready`

    var outbox: [Message] = []
    var readStates: [ReadState] = []
    var snapshotsWanted: [SnapshotWanted] = []
    var entriesWanted: [EntriesWanted] = []
    var refusedConfChanges: [Entry] = []
    var events: [Event] = []
    var emittedSoftState = SoftState(leader: .none, role: .follower)

    /// Starts as a follower that knows no leader.
    ///
    /// The members are those of `restored.snapshot`. Conf changes in the entries count once the
    /// owner has applied them again.
    public init(_ configuration: Configuration, restored: RestoredState = RestoredState()) {
        configuration.check()
        self.configuration = configuration
        features = configuration.features
        let snapshot = restored.snapshot
        log = RaftLog(offset: snapshot.index, term: snapshot.term, entries: restored.entries)
        let hardState = restored.hardState
        precondition(hardState.commit <= log.lastIndex, "commit is beyond the log")
        // A crash can tear a batch between its entries and its hard state. The lost vote was never
        // sent.
        term = max(hardState.term, log.lastTerm)
        vote = term == hardState.term ? hardState.vote : .none
        commitIndex = max(hardState.commit, snapshot.index)
        emittedHardState = hardState
        durability = Durability(lastIndex: log.lastIndex)
        members = Members(snapshot.confState.members, next: log.lastIndex + 1)
        handedOutIndex = snapshot.index
        appliedIndex = snapshot.index
        needsStateTransfer = restored.needsStateTransfer
        rejoin = restored.isRejoining ? Self.makeRejoin(seed: configuration.seed) : nil
        jitter = ElectionJitter(seed: configuration.seed)
        electionTimeoutTicks = jitter.draw(electionTicks: configuration.electionTicks)
        if configuration.fastForwardsFirstElection {
            electionElapsedTicks = configuration.electionTicks - 1
        }
        events.append(.becameFollower(term: term))
    }

    public var id: MemberID { configuration.id }
    public var isLeader: Bool { role == .leader }
    /// Whether this member has heard its leader within three heartbeats, or a quorum if it leads.
    package var isInTouch: Bool {
        let ticks = 3 * configuration.heartbeatTicks
        if isLeader { return members.hasQuorumResponded(to: id, within: ticks) }
        return leader != .none && electionElapsedTicks <= ticks
    }
    public var lastIndex: UInt64 { log.lastIndex }
    /// The index after the last compacted entry.
    public var firstIndex: UInt64 { log.firstIndex }
    /// The last entry that is durable on this member.
    public var durableIndex: UInt64 { durability.lastIndex }

    /// Returns the term of an entry, or nil if the entry is compacted or not there yet.
    public func term(at index: UInt64) -> UInt64? { log.term(at: index) }

    // MARK: Time

    /// Advances time by one tick, the unit of all of Raft's timeouts.
    public mutating func tick() {
        log.tick()
        expireBufferedProposals()
        electionElapsedTicks += 1
        if role == .leader { return tickAsLeader() }
        recoveryElapsedTicks += 1
        if recoveryElapsedTicks >= max(1, configuration.electionTicks / 2) {
            recoveryElapsedTicks = 0
            requestRecovery()
        }
        guard members.isVoter(id), electionElapsedTicks >= ticksUntilCampaign else { return }
        campaign()
        // A member that may not campaign restarts its timer, too. That must not renew the lease.
        if role == .follower { leader = .none }
    }

    /// A sole voter cannot split votes, so it needs no random delay.
    private var ticksUntilCampaign: Int {
        members.voterCount > 1
            ? electionTimeoutTicks : min(electionTimeoutTicks, configuration.electionTicks)
    }

    private mutating func tickAsLeader() {
        members.tick()
        if electionElapsedTicks >= configuration.electionTicks {
            electionElapsedTicks = 0
            guard isMember(id) else { return becomeFollower(term: term, leader: .none) }
            if features.checkQuorum, !members.takeQuorumActivity(of: id) {
                events.append(.quorumLost(term: term))
                return becomeFollower(term: term, leader: .none)
            }
            abortTransfer()
        }
        heartbeatElapsedTicks += 1
        if heartbeatElapsedTicks >= configuration.heartbeatTicks {
            heartbeatElapsedTicks = 0
            for i in members.all.indices { members.all[i].isLossCheckDue = true }
            sendHeartbeats()
        }
    }

    mutating func restartElectionTimer() {
        electionElapsedTicks = 0
        electionTimeoutTicks = jitter.draw(electionTicks: configuration.electionTicks)
    }

    // MARK: Messages

    /// Handles a message from another member.
    ///
    /// No message makes this trap. The owner decides whether to pass on messages from senders that
    /// are not members (`isMember(_:)`): a joining member must accept messages from members it does
    /// not know yet.
    public mutating func step(_ message: Message) {
        guard message.from != .none, message.from != id, message.to == id || message.to == .none,
            message.isPlausible
        else { return malformed(message) }
        switch message.kind {
        case .hup, .beat, .unreachable, .snapshotStatus, .checkQuorum:
            malformed(message)  // these kinds are never sent
        case .propose:
            receiveProposals(message)
        case .readIndex where message.readPurpose == .state && leader == .none:
            sendStateWithoutLeader(message)
        case .readIndexResponse where message.readPurpose == .state:
            requestState(of: message.from, withEntriesAfter: message.index)
        case .snapshot where message.isOnlyState:
            if let snapshot = message.snapshot, canReplaceState(by: snapshot.metadata) {
                replaceState(snapshot, from: message.from)
            }
        default:
            guard message.term > 0 else { return malformed(message) }
            guard settleTerm(of: message) else { return }
            dispatch(message)
        }
    }

    /// Compares the message's term with this member's and adopts the higher one. Returns false if
    /// the message needs no further handling.
    private mutating func settleTerm(of message: Message) -> Bool {
        if message.kind == .vote || message.kind == .preVote, isLeaderAlive(for: message) {
            events.append(
                .voteIgnored(candidate: message.from, kind: message.kind, term: message.term))
            return false
        }
        if message.term < term {
            receiveLowerTerm(message)
            return false
        }
        guard message.term > term else { return true }
        switch message.kind {
        case .preVote: break  // carries the term that the candidate would enter
        case .preVoteResponse where !message.reject: break  // repeats that term
        default:
            events.append(.higherTermSeen(message.kind, from: message.from, term: message.term))
            let isFromLeader = message.kind.isFromLeader
            becomeFollower(term: message.term, leader: isFromLeader ? message.from : .none)
        }
        return true
    }

    private mutating func receiveLowerTerm(_ message: Message) {
        events.append(.lowerTermIgnored(message.kind, from: message.from, term: message.term))
        switch message.kind {
        case .append, .heartbeat, .snapshot:
            // Tells a leader of a past term about this term. It may not hear of the term otherwise:
            // pre-votes keep candidates from raising it, and leases make members ignore candidates.
            // An etcd 2.x leader is not told, because it would treat the sender as the leader of
            // that term.
            guard
                features.preVote || features.checkQuorum || knownKvds.contains(message.from)
            else { return }
            outbox.append(Message(.appendResponse, to: message.from, from: id, term: term))
        case .preVote:
            answer(message, granted: false)
        default: break
        }
    }

    private mutating func dispatch(_ message: Message) {
        switch message.kind {
        case .append, .heartbeat, .snapshot: receiveFromLeader(message)
        case .appendResponse: receiveAppendResponse(message)
        case .heartbeatResponse: receiveHeartbeatResponse(message)
        case .vote, .preVote: receiveVoteRequest(message)
        case .voteResponse, .preVoteResponse: receiveVoteResponse(message)
        case .transferLeader: receiveTransferRequest(message)
        case .timeoutNow: receiveTimeoutNow(message)
        case .readIndex: receiveReadIndex(message)
        case .readIndexResponse: receiveReadIndexResponse(message)
        case .hup, .beat, .unreachable, .snapshotStatus, .checkQuorum, .propose:
            preconditionFailure("step(_:) has dealt with these")
        }
    }

    mutating func malformed(_ message: Message) {
        events.append(.malformed(message.kind, from: message.from))
    }

    /// Records whether a member is a kvd, which tells what messages it understands.
    public mutating func setIsKvd(_ member: MemberID, _ isKvd: Bool) {
        if isKvd { knownKvds.insert(member) } else { knownKvds.remove(member) }
    }

    package func isKvd(_ member: MemberID) -> Bool { knownKvds.contains(member) }

    /// Switches features that etcd 2.x does not understand. The owner calls this when the first
    /// etcd 2.x member joins or the last one leaves.
    public mutating func setFeatures(_ features: Features) {
        self.features = features
        if role == .preCandidate, !features.preVote { becomeFollower(term: term, leader: .none) }
        if !features.leaderTransfer { abortTransfer() }
        if !features.readIndex { reads.removeAll() }
    }
}

extension Message {
    /// Whether the term and the indices are small enough that incrementing them cannot overflow.
    fileprivate var isPlausible: Bool {
        let most = UInt64(Int64.max)
        return term <= most && index <= most && (snapshot?.metadata.index ?? 0) <= most
    }
}

extension Message.Kind {
    /// Whether only a term's leader sends this kind.
    var isFromLeader: Bool { self == .append || self == .heartbeat || self == .snapshot }
}
