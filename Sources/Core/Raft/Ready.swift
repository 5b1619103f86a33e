public import RaftModel

extension Raft {
    public enum Role: Equatable, Sendable {
        case follower
        /// Asks whether it could win an election, without raising its term.
        case preCandidate
        case candidate
        case leader
    }

    /// One batch of effects. See `Raft` for the owner's loop.
    ///
    /// All of them can start at once: nothing in a `Ready` waits for its own `persist`. A message
    /// that depends on unwritten state stays inside `Raft` until `persisted(through:)`.
    public struct Ready: Equatable, Sendable {
        /// Hand this to the log first, so that the disk starts early.
        public var persist: PersistBatch?
        /// The messages to send. Any of them may get lost, repeated or reordered.
        public var messages: [Message] = []
        /// The entries to apply in order and then report with `applied(through:)`. All are
        /// committed, and durable on this member.
        public var committed: [Entry] = []
        /// Reads that can be answered once their index is applied.
        public var readStates: [ReadState] = []
        /// Followers that need entries which the log no longer has. For each, make a snapshot and
        /// call `sendSnapshot(_:to:)`. Call `snapshotReported(for:succeeded:)` in any case.
        public var snapshotsWanted: [SnapshotWanted] = []
        /// Followers that need entries from the owner's disk. See `Raft+CompactedEntries`.
        package var entriesWanted: [EntriesWanted] = []
        /// Conf changes that this leader refused, because another one was pending, or because
        /// they would leave learners without a voter. They will never be applied, so tell their
        /// proposers. An empty entry took their place in the log.
        public var refusedConfChanges: [Entry] = []
        /// nil if unchanged.
        public var softState: SoftState?
        /// For logs and statistics. Nothing depends on them.
        public var events: [Event] = []

        var isEmpty: Bool {
            persist == nil && messages.isEmpty && committed.isEmpty && readStates.isEmpty
                && snapshotsWanted.isEmpty && refusedConfChanges.isEmpty && softState == nil
                && events.isEmpty && entriesWanted.isEmpty
        }
    }

    /// State to be made durable together, by one sync.
    public struct PersistBatch: Equatable, Sendable {
        /// Increases by one from batch to batch. Batches are written in order and reported through
        /// `persisted(through:)`. Several may be in progress.
        public var sequence: UInt64
        /// Replaces the state machine, and the log up to its index. Written before `entries`. The
        /// batch is reported only after the snapshot is saved and installed.
        public var snapshot: Snapshot?
        /// These replace the log from `entries[0].index` on.
        public var entries: [Entry]
        /// nil if unchanged.
        public var hardState: HardState?
        /// False if only the commit index changed. Then no sync is needed and nothing waits for the
        /// report.
        public var needsSync: Bool
    }

    /// A follower that can only continue from a snapshot.
    public struct SnapshotWanted: Equatable, Sendable {
        public var member: MemberID
        /// The lowest index that the snapshot may have.
        public var indexMin: UInt64
    }

    public struct SoftState: Equatable, Sendable {
        public var leader: MemberID
        public var role: Role
    }

    /// Once `index` is applied, the read named `context` sees every write that was acknowledged
    /// before the read was requested.
    public struct ReadState: Equatable, Sendable {
        public var context: UInt64
        public var index: UInt64
    }
}
