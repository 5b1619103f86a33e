public import RaftModel

extension Raft {
    /// An event for logs and statistics. The owner turns it into text.
    public enum Event: Equatable, Sendable {
        case becameFollower(term: UInt64)
        case becamePreCandidate(term: UInt64)
        case becameCandidate(term: UInt64)
        case becameLeader(term: UInt64)
        /// The member did not campaign, because it has to apply conf changes first.
        case electionPutOff(term: UInt64)
        case electionStarted(term: UInt64, isTransfer: Bool)
        case voteRequested(of: MemberID, kind: Message.Kind, term: UInt64, last: LogPosition)
        /// `kind` is `.voteResponse` or `.preVoteResponse`.
        case voteReceived(from: MemberID, kind: Message.Kind, term: UInt64, granted: Bool)
        case votesCounted(quorum: Int, granted: Int, rejected: Int)
        /// This member answered a candidate. `kind` is `.vote` or `.preVote`.
        case voteCast(
            candidate: MemberID, kind: Message.Kind, term: UInt64, theirs: LogPosition,
            mine: LogPosition, granted: Bool)
        /// This member ignored a candidate, because the leader is alive.
        case voteIgnored(candidate: MemberID, kind: Message.Kind, term: UInt64)
        case leaderChanged(from: MemberID, to: MemberID, term: UInt64)
        case higherTermSeen(Message.Kind, from: MemberID, term: UInt64)
        case lowerTermIgnored(Message.Kind, from: MemberID, term: UInt64)
        /// An invalid message was dropped.
        case malformed(Message.Kind, from: MemberID)
        /// A leader's entry differs from a committed entry, so one of the two logs lost data.
        case conflictWithCommitted(index: UInt64, from: MemberID)
        /// The leader counts entries as committed that this log lacks, so this log lost data.
        case commitBeyondLog(commit: UInt64, lastIndex: UInt64, from: MemberID)
        /// Forwarded proposals were dropped. `from` is this member if it had buffered them.
        case proposalsDropped(count: Int, from: MemberID, reason: ProposalError)
        case confChangeRefused(pendingIndex: UInt64)
        /// The removal would leave no quorum without a member that rejoins.
        case removalPutOff(rejoining: MemberID)
        case quorumLost(term: UInt64)
        case transferStarted(to: MemberID, term: UInt64)
        /// The target did not take over within an election timeout, or was removed.
        case transferAborted(to: MemberID, term: UInt64)
        case snapshotNeeded(by: MemberID, next: UInt64, firstIndex: UInt64)
        case snapshotSent(to: MemberID, index: UInt64)
        case snapshotReported(for: MemberID, succeeded: Bool)
        case snapshotIgnored(index: UInt64, commit: UInt64, from: MemberID)
        case snapshotInstalled(index: UInt64, term: UInt64, from: MemberID)
        /// This member has restored its log, and votes again.
        case rejoined(index: UInt64)
        /// A member lost a part of its log that it had acknowledged to this leader.
        case acknowledgementsForgotten(of: MemberID, from: UInt64, to: UInt64)
    }

    /// An entry's position in a log.
    public struct LogPosition: Equatable, Sendable {
        public var index: UInt64
        public var term: UInt64

        public init(index: UInt64, term: UInt64) {
            self.index = index
            self.term = term
        }

        /// Whether a log that ends here is at least as up to date as one that ends at `other`: the
        /// later term wins, then the longer log (Raft paper, section 5.4.1).
        func isUpToDate(with other: LogPosition) -> Bool {
            term > other.term || (term == other.term && index >= other.index)
        }
    }
}
