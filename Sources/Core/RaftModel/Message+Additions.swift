/// The traffic that kvds add to Raft's messages. It rides in fields that Raft does not use in that
/// kind of message, so an etcd 2.3 ignores it, and its absence reads as 0.
///
///     kind                logTerm        index      commit         rejectHint
///     propose             sender's run   sequence   its commit
///     append                                                       fingerprint
///     appendResponse                                               fingerprint, unless it rejects
///     readIndex           applied term   applied    1 to confirm   purpose
///     readIndexResponse   matched commit            leader's time  purpose
///     heartbeat           memory level                             the member at that level
///     heartbeatResponse   memory level              wall time      the member at that level
///     voteResponse                                  wall time
///     snapshot                                      state's time   1 if it is only a state
extension Message {
    /// What a read index asks for.
    package enum ReadPurpose: UInt64, Sendable {
        case read = 0
        /// The sender needs a snapshot, because its state is damaged. A response asks for the
        /// committed entries after its index.
        case state
        /// The context has questions to the leader, or its answers. Raft does not see these.
        case questions
    }

    /// `.read` for any other kind of message.
    package var readPurpose: ReadPurpose {
        get {
            guard kind == .readIndex || kind == .readIndexResponse else { return .read }
            return ReadPurpose(rawValue: rejectHint) ?? .read
        }
        set {
            assert(kind == .readIndex || kind == .readIndexResponse, "only these have a purpose")
            rejectHint = newValue.rawValue
        }
    }

    /// Whether a read index shows that its sender still followed the receiver after the read had
    /// arrived. An etcd's request does not, because it has no term.
    package var confirmsLeader: Bool {
        get { kind == .readIndex && commit == 1 }
        set {
            assert(kind == .readIndex, "only a request for a read index confirms")
            commit = newValue ? 1 : 0
        }
    }

    /// The commit index that a heartbeat would tell the receiver of a read index, or 0.
    package var matchedCommit: UInt64 {
        get { logTerm }
        set {
            assert(kind == .readIndexResponse, "others have it in `commit`")
            logTerm = newValue
        }
    }

    /// Whether a snapshot comes from a member that does not lead. It can only replace a damaged
    /// state, and its term means nothing.
    package var isOnlyState: Bool {
        get { kind == .snapshot && rejectHint == 1 }
        set {
            assert(kind == .snapshot, "only a snapshot has a state")
            rejectHint = newValue ? 1 : 0
        }
    }

    /// The place of an ordered proposal, or nil for a plain one. `sequence` counts the messages of
    /// one run of the sender from 1.
    package var proposalOrder: (run: UInt64, sequence: UInt64)? {
        get { kind == .propose && index > 0 ? (logTerm, index) : nil }
        set {
            assert(kind == .propose, "only a proposal has an order")
            (logTerm, index) = newValue ?? (0, 0)
        }
    }

    /// Identifies the sender's entry at `index`, or is 0.
    package var fingerprint: UInt64 {
        get { rejectHint }
        set {
            assert(kind == .append || (kind == .appendResponse && !reject), "others need the hint")
            rejectHint = newValue
        }
    }

    /// How full the memory of a member is. The level is 0 if there is no report.
    package var memoryReport: (member: MemberID, level: UInt64) {
        get { (kind == .heartbeat ? MemberID(rejectHint) : from, logTerm) }
        set {
            assert(kind == .heartbeat || kind == .heartbeatResponse, "only these have a report")
            (rejectHint, logTerm) = (newValue.member.rawValue, newValue.level)
        }
    }

    /// The time that a response or a snapshot tells, in Unix nanoseconds, or 0 if it tells none.
    package var toldTime: Int64 {
        get { Int64(bitPattern: commit) }
        set {
            assert(
                kind == .readIndexResponse || kind == .heartbeatResponse || kind == .voteResponse
                    || kind == .snapshot,
                "Raft needs `commit` in the other kinds")
            commit = UInt64(bitPattern: newValue)
        }
    }
}
