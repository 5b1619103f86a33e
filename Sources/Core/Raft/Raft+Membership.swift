public import RaftModel

/// Membership. There is one change at a time, and it takes effect on each member when it is applied
/// there.
extension Raft {
    /// The voters as of the last applied conf change, in ascending order.
    public var confState: ConfState {
        ConfState(members: members.all.filter(\.isVoter).map(\.id))
    }

    public func isMember(_ id: MemberID) -> Bool { members.position(of: id) != nil }

    /// Whether a member answers this leader, and lacks only few committed entries. Under load, some
    /// are always in flight.
    package func isCaughtUp(_ id: MemberID) -> Bool {
        let (lagCountMax, lagBytesMax) = (1000 as UInt64, 4 << 20)
        guard role == .leader, let i = members.position(of: id) else { return false }
        let member = members.all[i]
        return member.state == .replicate && member.match > 0
            && (member.isRecentlyActive || member.wasActive)
            && member.match + lagCountMax >= commitIndex && member.match >= log.offset
            && log.bytes(from: member.match + 1, through: commitIndex) <= lagBytesMax
    }

    /// Applies a committed conf change. Called before `applied(through:)` covers its entry. Pass
    /// nil if the state machine found the change invalid.
    public mutating func applyConfChange(_ change: ConfChange?) {
        guard let change, change.member != .none else { return }
        switch change.kind {
        case .add: addMember(change.member, isVoter: !change.isLearner)
        case .remove: removeMember(change.member)
        case .update: break  // changes addresses only
        }
    }

    mutating func addMember(_ member: MemberID, isVoter: Bool) {
        members.add(member, isVoter: isVoter, next: log.lastIndex + 1)
    }

    /// Sets the learners: members that get the log but do not vote. Ids of voters are ignored. A
    /// learner that is not named gets no more entries.
    ///
    /// This is not a conf change. No majority depends on it, so members may differ in it, and only
    /// the leader's list has an effect. A conf change makes a learner a voter. A snapshot replaces
    /// all members, so the owner has to call this again after it.
    public mutating func setLearners(_ ids: [MemberID]) {
        for known in members.all where !known.isVoter && !ids.contains(known.id) {
            members.remove(known.id)
            snapshotsWanted.removeAll { $0.member == known.id }
        }
        for id in ids where id != .none { addMember(id, isVoter: false) }
    }

    private mutating func removeMember(_ member: MemberID) {
        guard isMember(member) else { return }
        members.remove(member)
        snapshotsWanted.removeAll { $0.member == member }
        if member == transferTarget { abortTransfer() }
        if member == id { return leave() }
        guard role == .leader, members.voterCount > 0 else { return }
        // The smaller quorum may already have answered.
        advanceCommit()
        answerConfirmedRounds()
    }

    /// This member was removed. A leader continues for up to an election timeout without counting
    /// itself, so that the others learn that its removal is committed. Until then they may count on
    /// its vote. It also hands over, if all members support that.
    private mutating func leave() {
        switch role {
        case .follower: break
        case .preCandidate, .candidate: becomeFollower(term: term, leader: .none)
        case .leader:
            guard let target = members.all.filter(\.isVoter).max(by: { $0.match < $1.match }) else {
                return becomeFollower(term: term, leader: .none)
            }
            electionElapsedTicks = 0
            if features.leaderTransfer { startTransfer(to: target.id) }
            advanceCommit()
        }
    }
}
