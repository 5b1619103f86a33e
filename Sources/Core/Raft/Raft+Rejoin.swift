public import RaftModel

/// Members that return with damaged data: with a log that lost entries, or with a damaged state
/// machine. (After "Protocol-Aware Recovery for Consensus-Based Storage", Alagappan and others,
/// FAST '18.)
///
/// **A log that lost entries.** Some of them may have been committed because this member
/// acknowledged them. If it voted, a candidate without those entries could win and they would be
/// lost. So it neither votes nor campaigns until it has all of them again:
///
///     rejoining member                                   leader
///        │ ── readIndex, reject, index = end of its log ──▶ │ forgets later acknowledgements
///        │ ◀── readIndexResponse, goal ──────────────────── │ (after a round: it still leads)
///        │ ◀── appends, or a snapshot ───────────────────── │
///        │ applied ≥ goal: the member votes again
///
/// This is safe for three reasons:
/// - Its term and vote are not lost (the owner stores them apart from the log), so it follows no
///   leader of an earlier term than any in which it acknowledged something.
/// - While it does not vote, new leaders are elected by the other members only. Any quorum that
///   committed an entry contains at least one of those, and its vote protects the entry as always.
/// - After the leader's answer, old acknowledgements no longer count for any commit. Entries that
///   they helped to commit earlier are at or below `goal`.
///
/// New acknowledgements count, because they describe the log that it has now.
///
/// **A damaged state machine** with an intact log. The member goes on voting and acknowledging, but
/// does not campaign. It asks its leader for a snapshot, which replaces the state even if the log
/// already reaches beyond it. If its log is the longest of a bare quorum, no member can be elected.
/// So it also asks each candidate that it refuses for that reason. The snapshot of any member has
/// only committed entries.
///
/// That snapshot must reach the last entry that the damaged member has applied. A candidate that
/// lacks this entry responds with its commit index, and the next request brings the committed
/// entries after it. Those are in every later leader's log, so they may replace the candidate's.
extension Raft {
    struct Rejoin: Equatable, Sendable {
        /// The leader's response repeats this value. It is drawn from the seed, so a response to an
        /// earlier run does not match.
        var context: UInt64
        /// Every entry that this member may have helped to commit is at or before this index.
        var goal: UInt64?
    }

    /// Whether this member does not vote, because its log lost entries.
    public var isRejoining: Bool { rejoin != nil }

    /// Whether this member may lead.
    var isEligible: Bool { rejoin == nil && !needsStateTransfer }

    static func makeRejoin(seed: UInt64) -> Rejoin {
        // Neighbouring seeds must give different contexts.
        var chance = ElectionJitter(seed: seed)
        return Rejoin(context: chance.next())
    }

    // MARK: On the damaged member

    /// The owner found its state machine damaged. It applies nothing more until a later `Ready`
    /// brings a snapshot. A leader steps down.
    public mutating func requestStateTransfer() {
        guard !needsStateTransfer else { return }
        needsStateTransfer = true
        if role != .follower { becomeFollower(term: term, leader: .none) }
        requestRecovery()
    }

    /// Asks the leader for the rejoin goal or a snapshot. Called every few ticks, because messages
    /// can get lost.
    mutating func requestRecovery() {
        guard !isEligible, leader != .none, leader != id else { return }
        if let rejoin, rejoin.goal == nil, understandsReads(leader) {
            outbox.append(
                Message(
                    .readIndex, to: leader, from: id, term: term, index: durability.lastIndex,
                    reject: true, context: Self.bytes(of: rejoin.context)))
        }
        requestState(of: leader)
    }

    /// - Parameter commit: the commit index of a member that lacks the last applied entry.
    mutating func requestState(of member: MemberID, withEntriesAfter commit: UInt64? = nil) {
        guard needsStateTransfer, snapshotSender == .none, understandsReads(member) else { return }
        let index = max(appliedIndex, member == leader && commit == nil ? stateIndexMin : 0)
        var request = Message(
            .readIndex, to: member, from: id, term: term, logTerm: log.term(at: index) ?? 0,
            index: index, context: Self.bytes(of: 0))
        request.readPurpose = .state
        if let commit {
            guard commit >= log.offset, commit < appliedIndex else { return }
            request.entries =
                log.slice(
                    from: commit + 1, through: appliedIndex, bytesMax: configuration.messageBytesMax
                ).entries
        }
        outbox.append(request)
    }

    /// Returns whether the read index responds to this member's request for `goal`, and records the
    /// goal if so.
    mutating func learnGoal(_ index: UInt64, context: UInt64) -> Bool {
        guard let rejoin, rejoin.context == context else { return false }
        if rejoin.goal == nil { self.rejoin?.goal = index }
        rejoinIfComplete()
        return true
    }

    mutating func rejoinIfComplete() {
        guard let goal = rejoin?.goal, appliedIndex >= goal else { return }
        rejoin = nil
        events.append(.rejoined(index: goal))
    }

    func canReplaceState(by metadata: SnapshotMetadata) -> Bool {
        needsStateTransfer && metadata.index > 0 && metadata.index >= appliedIndex
            && log.term(at: metadata.index) == metadata.term
    }

    /// Replaces a damaged state machine with `snapshot`, and keeps the log that follows it.
    mutating func replaceState(_ snapshot: Snapshot, from sender: MemberID) {
        let metadata = snapshot.metadata
        precondition(canReplaceState(by: metadata))
        (needsStateTransfer, isReplacingState) = (false, true)
        commitIndex = max(commitIndex, metadata.index)
        // Later entries are handed out again.
        handedOutIndex = metadata.index
        snapshotToPersist = snapshot
        members = Members(metadata.confState.members, next: log.lastIndex + 1)
        events.append(
            .snapshotInstalled(index: metadata.index, term: metadata.term, from: sender))
    }

    // MARK: On the leader

    /// Handles a member's report that its log lost entries which it may have acknowledged.
    mutating func forgetAcknowledgements(_ message: Message) {
        guard let i = members.position(of: message.from) else { return }
        // The member's goal is at most this index.
        members.all[i].rejoinsAt = log.lastIndex
        guard members.all[i].match > message.index else { return }
        events.append(
            .acknowledgementsForgotten(
                of: message.from, from: members.all[i].match, to: message.index))
        members.all[i].logEnds(at: message.index)
    }

    /// Returns the rejoining member that the removal in `entry` has to wait for, or nil. Without
    /// that member's vote, the remaining members could not elect a leader. If the leader itself is
    /// removed, no other member could bring it up to date.
    public func rejoiningMember(needed entry: Entry) -> MemberID? {
        guard role == .leader, entry.kind == .confChange,
            let change = try? ConfChange.decode(entry.data), change.kind == .remove
        else { return nil }
        var (left, able) = (0, 0)
        var rejoining: MemberID?
        for member in members.all where member.isVoter && member.id != change.member {
            left += 1
            if min(member.match, commitIndex) >= member.rejoinsAt {
                able += 1
            } else {
                rejoining = member.id
            }
        }
        return able > left / 2 ? nil : rejoining
    }

    /// Requests a snapshot for a member that reports a damaged state machine.
    mutating func sendState(_ request: Message) {
        guard let i = members.position(of: request.from), !awaitsSnapshot(memberAt: i) else {
            return
        }
        (members.all[i].isRecentlyActive, members.all[i].needsState) = (true, true)
        events.append(
            .snapshotNeeded(by: request.from, next: request.index + 1, firstIndex: log.firstIndex))
        // The member's own log continues after the snapshot, so the leader's log need not reach
        // back to it.
        snapshotsWanted.append(SnapshotWanted(member: request.from, indexMin: request.index))
    }

    // MARK: On a member without a leader

    /// Serves a damaged member that has refused this one's campaign, whatever their terms.
    mutating func sendStateWithoutLeader(_ request: Message) {
        guard isEligible, isMember(request.from) else { return }
        // No leader of an earlier term may be followed against entries that are committed since.
        if request.term > term { becomeFollower(term: request.term, leader: .none) }
        if !request.entries.isEmpty { guard takeCommitted(request) else { return } }
        if log.term(at: request.index) == request.logTerm { commit(request.index, of: request) }
        guard request.index > commitIndex else { return sendState(request) }
        var response = Message(
            .readIndexResponse, to: request.from, from: id, term: term, index: commitIndex)
        response.readPurpose = .state
        outbox.append(response)
    }

    /// Returns false if the entries do not continue the committed log, as in a repeated request.
    private mutating func takeCommitted(_ request: Message) -> Bool {
        var append = request
        (append.index, append.logTerm) = (commitIndex, log.term(at: commitIndex) ?? 0)
        guard !isDiskStalled, isWellFormed(append), !lacksRoom(for: append) else { return false }
        acceptEntries(append.entries)
        commit(commitIndex + UInt64(append.entries.count), of: request)
        return true
    }

    private mutating func commit(_ index: UInt64, of request: Message) {
        guard index > commitIndex else { return }
        // No conf change may take effect while votes are counted.
        if role != .follower { becomeFollower(term: term, leader: .none) }
        learnCommit(index, from: request.from)
    }
}
