import RaftModel

/// Elections (Raft paper, sections 5.2 and 5.4.1; pre-vote: Ongaro's thesis, section 9.6).
///
/// A candidate's own vote counts only when term and vote are durable, and its requests are sent
/// only then. So it sends its vote to itself as a message that is held back like the others.
extension Raft {
    /// The context of a vote request whose candidate was asked by the leader to take over.
    package static let transferContext = Array("take over".utf8)

    // MARK: Roles

    mutating func becomeFollower(term newTerm: UInt64, leader newLeader: MemberID) {
        precondition(newTerm >= term, "terms never go back")
        enter(newTerm)
        role = .follower
        leader = newLeader
        events.append(.becameFollower(term: term))
    }

    /// Resets the state of the old role and, if `newTerm` is higher, of the old term.
    private mutating func enter(_ newTerm: UInt64) {
        if newTerm > term {
            term = newTerm
            vote = .none
            durability.dropHeld()
        }
        leader = .none
        restartElectionTimer()
        heartbeatElapsedTicks = 0
        members.clearVotes()
        transferTarget = .none
        uncommittedBytes = 0
        (bufferedInTerm, proposalSequences) = (BufferedProposals(), ProposalSequences())
        if role == .leader { forgetWantedSnapshots() }
        reads.removeAll()
    }

    private mutating func becomeLeader() {
        precondition(role == .candidate, "only a candidate wins")
        enter(term)
        role = .leader
        leader = id
        for i in members.all.indices { members.all[i].reset(next: log.lastIndex + 1) }
        if let own = members.position(of: id) { members.all[own].match = durability.lastIndex }
        uncommittedBytes = log.bytes(from: commitIndex + 1, through: log.lastIndex)
        events.append(.becameLeader(term: term))
        termStartIndex = log.lastIndex + 1
        // Entries of earlier leaders may hold a conf change, so all of them must be applied first.
        pendingConfIndex = termStartIndex
        append([Entry()])
    }

    // MARK: Campaigning

    /// Starts an election now, as after an election timeout.
    public mutating func campaign() {
        guard role != .leader, members.isVoter(id) else { return }
        startCampaign(isTransfer: false)
    }

    mutating func startCampaign(isTransfer: Bool) {
        assert(role != .leader && members.isVoter(id))
        restartElectionTimer()
        guard isEligible, !isDiskStalled else { return }
        // The next term would overflow. No cluster gets here by itself.
        guard term < .max else { return }
        guard !mustApplyConfChangeFirst() else {
            events.append(.electionPutOff(term: term))
            return
        }
        // Each campaign would raise the term, and queue another vote that cannot be saved.
        guard !isDiskFull || !isWaitingForDisk else { return commitAsSoleVoter() }
        events.append(.electionStarted(term: term, isTransfer: isTransfer))
        if features.preVote, !isTransfer {
            becomePreCandidate()
        } else {
            becomeCandidate(isTransfer: isTransfer)
        }
    }

    /// Whether a committed conf change is not applied yet. Conf changes take effect when they are
    /// applied, so this member could count votes under a membership that is two changes behind the
    /// cluster's. The majorities of the two memberships need not overlap.
    ///
    /// No leader appends a conf change before the previous one is committed. So if the log has two,
    /// the first is committed, even if a crash lost the commit index.
    private mutating func mustApplyConfChangeFirst() -> Bool {
        let waiting = log.confChanges(after: appliedIndex)
        if waiting.count > 1 { commitIndex = max(commitIndex, waiting[waiting.count - 2]) }
        return waiting.first.map { $0 <= commitIndex } ?? false
    }

    /// No leader can replace the durable entries of the only voter. It may have acknowledged them
    /// before a restart, so it serves no read until they are applied.
    private mutating func commitAsSoleVoter() {
        guard members.voterCount == 1, log.confChanges(after: appliedIndex).isEmpty else { return }
        commitIndex = max(commitIndex, durability.lastIndex)
    }

    private mutating func becomePreCandidate() {
        enter(term)
        role = .preCandidate
        events.append(.becamePreCandidate(term: term))
        requestVotes(.preVote, term: term + 1, context: [])
        record(vote: .granted, of: id)
        settleElection()
    }

    private mutating func becomeCandidate(isTransfer: Bool) {
        enter(term + 1)
        role = .candidate
        vote = id
        events.append(.becameCandidate(term: term))
        requestVotes(.vote, term: term, context: isTransfer ? Self.transferContext : [])
        sendWhenDurable(Message(.voteResponse, to: id, from: id, term: term))
    }

    private mutating func requestVotes(_ kind: Message.Kind, term: UInt64, context: [UInt8]) {
        for voter in members.all where voter.isVoter && voter.id != id {
            events.append(.voteRequested(of: voter.id, kind: kind, term: term, last: log.last))
            let request = Message(
                kind, to: voter.id, from: id, term: term, logTerm: log.lastTerm,
                index: log.lastIndex, context: context)
            // A pre-vote request makes no promise, so it need not wait for the disk.
            if kind == .preVote { outbox.append(request) } else { sendWhenDurable(request) }
        }
    }

    // MARK: Vote responses

    mutating func receiveVoteResponse(_ message: Message) {
        guard members.position(of: message.from) != nil else { return }
        switch (role, message.kind) {
        case (.candidate, .voteResponse): break
        case (.preCandidate, .preVoteResponse):
            // A grant repeats the requested term. A refusal carries the voter's own term.
            guard message.reject || message.term == term + 1 else { return }
        default: return
        }
        if message.from != id {
            events.append(
                .voteReceived(
                    from: message.from, kind: message.kind, term: message.term,
                    granted: !message.reject))
        }
        record(vote: message.reject ? .rejected : .granted, of: message.from)
        settleElection()
    }

    /// Only a member's first response counts.
    private mutating func record(vote: Progress.Vote, of voter: MemberID) {
        guard let i = members.position(of: voter), members.all[i].vote == .none else { return }
        members.all[i].vote = vote
    }

    private mutating func settleElection() {
        let (granted, rejected) = (members.votes(.granted), members.votes(.rejected))
        events.append(.votesCounted(quorum: members.quorum, granted: granted, rejected: rejected))
        if granted >= members.quorum {
            if role == .preCandidate { becomeCandidate(isTransfer: false) } else { becomeLeader() }
        } else if rejected >= members.quorum {
            becomeFollower(term: term, leader: .none)
        }
    }

    // MARK: Vote requests

    /// Whether to ignore a candidate, because this member hears its leader (thesis, section 4.2.3).
    /// Otherwise a member that was cut off or removed could depose a good leader.
    func isLeaderAlive(for message: Message) -> Bool {
        features.checkQuorum && leader != .none && message.term > term
            && electionElapsedTicks < configuration.electionTicks
            && message.context != Self.transferContext
    }

    mutating func receiveVoteRequest(_ message: Message) {
        let theirs = LogPosition(index: message.index, term: message.logTerm)
        let isFree: Bool
        switch message.kind {
        case .preVote: isFree = message.term > term
        default: isFree = vote == .none || vote == message.from  // a candidate has voted
        }
        let canPromise = !isRejoining && !isDiskStalled
        let granted = isFree && theirs.isUpToDate(with: log.last) && canPromise
        events.append(
            .voteCast(
                candidate: message.from, kind: message.kind, term: message.term, theirs: theirs,
                mine: log.last, granted: granted))
        if granted, message.kind == .vote {
            if role != .follower { becomeFollower(term: term, leader: .none) }
            vote = message.from
            electionElapsedTicks = 0
        }
        answer(message, granted: granted)
        // Only this member could win against its own log, and it cannot campaign.
        if !theirs.isUpToDate(with: log.last) { requestState(of: message.from) }
    }

    /// Sends a granted vote once it is durable. Other responses make no promise and are sent at
    /// once.
    mutating func answer(_ request: Message, granted: Bool) {
        if request.kind == .preVote {
            outbox.append(
                Message(
                    .preVoteResponse, to: request.from, from: id,
                    term: granted ? request.term : term, reject: !granted))
            return
        }
        assert(request.kind == .vote && request.term == term)
        let answer = Message(
            .voteResponse, to: request.from, from: id, term: term, reject: !granted)
        if granted { sendWhenDurable(answer) } else { outbox.append(answer) }
    }
}
