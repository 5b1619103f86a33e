public import RaftModel

extension Raft {
    /// A member's settings. Sizes of entries count their data and a fixed overhead.
    public struct Configuration: Sendable {
        /// This member. Never 0.
        public var id: MemberID
        /// A follower campaigns after `electionTicks + 1 ... 2 * electionTicks` ticks without a
        /// leader, drawn anew each time. A leader that no quorum has answered for `electionTicks`
        /// steps down.
        public var electionTicks: Int
        /// Ticks between a leader's heartbeats.
        public var heartbeatTicks: Int
        /// Seeds the election timeouts. Equal seeds give equal timeouts, so each member needs its
        /// own.
        public var seed: UInt64
        /// Starts with `electionTicks - 1` ticks already passed, as etcd 2.3 does, so that a lone
        /// member elects itself soon after a restart.
        public var fastForwardsFirstElection = false
        public var features = Features.kvd

        /// Bytes of entries in one append or forwarded proposal. One entry always fits.
        public var messageBytesMax = 1 << 20
        /// Unanswered appends with entries to one follower.
        public var inFlightMessagesMax = 512
        /// Unacknowledged bytes of entries to one follower. The message that exceeds the limit is
        /// still sent. At either limit the follower gets only empty appends.
        public var inFlightBytesMax = 64 << 20
        /// Uncommitted bytes in a leader's log. More proposals are refused.
        public var uncommittedBytesMax = 256 << 20
        /// Bytes of other members' proposals that are buffered while there is no leader.
        public var bufferedBytesMax = 16 << 20
        /// Bytes of committed entries in one `Ready`. One entry always fits.
        public var committedBytesMax = 16 << 20
        /// The limit on concurrent rounds of heartbeats that confirm reads. At the limit, new reads
        /// wait for up to a round trip, so distant members need many.
        public var readRoundsMax = 64
        /// Bytes of entries that cannot leave memory yet. See `Raft+Backlog`.
        package var backlogBytesMax = Int.max
        /// Whether the owner can read entries after it has compacted them. See
        /// `Raft+CompactedEntries`.
        package var readsCompactedEntries = false

        public init(id: MemberID, electionTicks: Int, heartbeatTicks: Int = 1, seed: UInt64) {
            self.id = id
            self.electionTicks = electionTicks
            self.heartbeatTicks = heartbeatTicks
            self.seed = seed
        }

        func check() {
            precondition(id != .none, "0 is not a member's id")
            precondition(heartbeatTicks > 0, "a heartbeat takes at least a tick")
            precondition(electionTicks > heartbeatTicks, "an election outlasts a heartbeat")
            precondition(messageBytesMax > 0 && inFlightBytesMax > 0 && inFlightMessagesMax > 0)
            precondition(uncommittedBytesMax > 0 && committedBytesMax > 0 && readRoundsMax > 0)
        }
    }

    /// Features that etcd 2.x does not have. Each one works only if every member has it.
    ///
    /// The owner updates them with `setFeatures` when members join or leave.
    public struct Features: Equatable, Sendable {
        /// Candidates ask whether they could win before they raise their term (message kinds 17 and
        /// 18).
        public var preVote: Bool
        /// A leader that no quorum answers steps down. A voter that hears its leader ignores
        /// candidates. Leaders of past terms are told the current term.
        public var checkQuorum: Bool
        /// Linearizable reads by a round of heartbeats (kinds 15 and 16, context in 8 and 9).
        /// Without it a leader still serves the members that `setIsKvd` has named.
        public var readIndex: Bool
        /// Leadership can be handed over without a timeout (kinds 13 and 14).
        public var leaderTransfer: Bool
        /// Many proposals are forwarded in one message.
        public var batchedProposals: Bool

        public init(
            preVote: Bool, checkQuorum: Bool, readIndex: Bool, leaderTransfer: Bool,
            batchedProposals: Bool
        ) {
            self.preVote = preVote
            self.checkQuorum = checkQuorum
            self.readIndex = readIndex
            self.leaderTransfer = leaderTransfer
            self.batchedProposals = batchedProposals
        }

        /// Every member is a kvd.
        public static let kvd = Features(
            preVote: true, checkQuorum: true, readIndex: true, leaderTransfer: true,
            batchedProposals: true)
        /// Some member is an etcd 2.x: only message kinds 2 to 9, with etcd's meaning.
        public static let etcd23 = Features(
            preVote: false, checkQuorum: false, readIndex: false, leaderTransfer: false,
            batchedProposals: false)
    }

    /// The state that a starting member reads from disk. Empty for a member that joins.
    public struct RestoredState: Sendable {
        /// `commit` is at most the log's last index.
        public var hardState: HardState
        /// The snapshot that the state machine was loaded from, and its members. Index 0 if there
        /// is none.
        public var snapshot: SnapshotMetadata
        /// Everything after `snapshot.index`, without gaps.
        public var entries: [Entry]
        /// The log lost entries that this member may have acknowledged. `hardState` must hold its
        /// highest term and its vote in it. See `Raft+Rejoin`.
        public var isRejoining: Bool
        /// The state machine is damaged, as after `Raft.requestStateTransfer()`.
        public var needsStateTransfer: Bool

        public init(
            hardState: HardState = .empty, snapshot: SnapshotMetadata = SnapshotMetadata(),
            entries: [Entry] = [], isRejoining: Bool = false, needsStateTransfer: Bool = false
        ) {
            self.hardState = hardState
            self.snapshot = snapshot
            self.entries = entries
            self.isRejoining = isRejoining
            self.needsStateTransfer = needsStateTransfer
        }
    }
}
