public import RaftModel

/// Leadership transfer without an election timeout (Ongaro's thesis, section 3.10).
extension Raft {
    /// Hands leadership to a voter. This leader refuses proposals until the target takes over or an
    /// election timeout has passed. The target is told to campaign once it has the whole log.
    ///
    /// A follower can request leadership for itself.
    public mutating func transferLeadership(to target: MemberID) throws(TransferError) {
        guard features.leaderTransfer else { throw .unsupported }
        guard members.isVoter(target) else { throw .notAVoter(target) }
        guard leader != target else { throw .alreadyLeader }
        if role == .leader { return startTransfer(to: target) }
        guard target == id, leader != .none else { throw .notLeader(leader: leader) }
        outbox.append(Message(.transferLeader, to: leader, from: id, term: term))
    }

    /// The active voter with the highest match index, or nil if no other voter is active.
    package var successor: MemberID? {
        let others = members.all.filter { $0.isVoter && $0.id != id }
        let active = others.filter(\.isRecentlyActive)
        // No member counts as active between a quorum check and the next answers.
        let able = active.isEmpty ? others.filter(\.wasActive) : active
        return able.max { $0.match < $1.match }?.id
    }

    /// Whether this member is the leader and is handing over.
    public var isTransferring: Bool { transferTarget != .none }

    mutating func receiveTransferRequest(_ message: Message) {
        guard role == .leader, features.leaderTransfer, members.isVoter(message.from) else {
            return
        }
        startTransfer(to: message.from)
    }

    mutating func startTransfer(to target: MemberID) {
        guard let i = members.position(of: target) else {
            preconditionFailure("only a member is handed leadership")
        }
        guard transferTarget != target else { return }
        abortTransfer()
        transferTarget = target
        electionElapsedTicks = 0
        events.append(.transferStarted(to: target, term: term))
        handOverIfCaughtUp(memberAt: i)
    }

    mutating func handOverIfCaughtUp(memberAt i: Int) {
        guard transferTarget != .none, members.all[i].id == transferTarget,
            members.all[i].match == log.lastIndex
        else { return }
        outbox.append(Message(.timeoutNow, to: transferTarget, from: id, term: term))
    }

    mutating func abortTransfer() {
        guard transferTarget != .none else { return }
        events.append(.transferAborted(to: transferTarget, term: term))
        transferTarget = .none
    }

    mutating func receiveTimeoutNow(_ message: Message) {
        guard role == .follower, message.from == leader, members.isVoter(id) else { return }
        startCampaign(isTransfer: true)
    }
}
