import Cluster
import Raft
import RaftModel
import StateMachine

/// Members that get the log but do not vote yet. Used only if every member is a kvd that supports
/// them. Otherwise a new member is added by a conf change at once, as in etcd.
struct Learners {
    /// The next step for a client whose change of a learner was applied.
    enum Step {
        case answer(Result<Membership.Effect, MemberChangeError>)
        /// The learner has just become a voter, which a conf change removes.
        case propose(ConfChange)
    }

    /// The learners that waiting clients of this member want to add.
    private var requested: [Ticket: MemberID] = [:]
    /// This leader has proposed the conf change that turns a learner into a voter.
    private var isPromoting = false
    /// The commit index at which each learner came near the end of the log. It has to reach that
    /// index, because one that has stopped can be near, too.
    private var goals: [MemberID: UInt64] = [:]
    /// Attributes that learners published before they became members: see `holdPublications`.
    private var earlyPublications: [MemberID: QueuedCommand] = [:]

    // MARK: Clients' changes

    /// Returns the command for a client's change, or nil if the change concerns no learner.
    ///
    /// - Parameter areSupported: whether all members support learners.
    mutating func command(
        for change: ConfChange, ticket: Ticket, _ membership: Membership, areSupported: Bool
    ) throws(MembershipError) -> ClusterCommand? {
        let id = change.member
        guard !change.isLearner, !change.isPromotion else { return nil }
        guard !membership.isEtcdLearner(id) else {
            // The conf change would make it a voter.
            if change.kind == .add { throw MembershipError(.idExists, id) }
            return nil
        }
        let known = membership.learner(id)
        guard change.kind != .remove else {
            // A learner whose addition is still pending is removed by a command after it.
            return known != nil || requested.values.contains(id) ? .removeLearner(id) : nil
        }
        let isNew = change.kind == .add && areSupported
        guard known != nil || isNew else { return nil }
        guard let member = try Membership.context(of: change) else {
            throw MembershipError(.unreadableContext, id)
        }
        if change.kind == .add, known != nil { throw MembershipError(.idExists, id) }
        try membership.validate(learner: member)
        if isNew { requested[ticket] = id }
        return .setLearner(id, context: change.context, replacing: known)
    }

    static func step(after note: Applied.ClusterNote?, of kind: ConfChange.Kind) -> Step {
        switch note {
        case .learner(let id, .failure(let error))?
        where kind == .remove && error.code == .idExists:
            .propose(ConfChange(kind: .remove, member: id))
        case .learner(_, let result)?: .answer(result.mapError(MemberChangeError.membership))
        // Another change of this learner came first.
        default: .answer(.failure(.refused(.timedOut)))
        }
    }

    mutating func answered(_ ticket: Ticket) { requested[ticket] = nil }

    // MARK: Learners that run etcd

    /// Removes learners' attributes from a proposal whose sender is not a member yet.
    ///
    /// An etcd 2.3 publishes its attributes as soon as it hears a leader, because in etcd it is a
    /// member by then. Other etcds crash when they apply attributes of an unknown member, and
    /// reject a snapshot with them. So the attributes wait here until the conf change is applied,
    /// and follow it in the log.
    mutating func holdPublications(in message: inout Message, _ membership: Membership) {
        message.entries.removeAll { entry in
            guard let (member, id) = ClusterCommand.publication(in: entry) else { return false }
            guard !membership.removed.contains(member) else { return true }
            guard membership.learner(member)?.isEtcdLearner == false else { return false }
            earlyPublications[member] = QueuedCommand(id: id, entry: entry)
            return true
        }
    }

    /// Returns the attributes that were held for a member, or nil.
    @discardableResult
    mutating func releasePublication(of member: MemberID) -> QueuedCommand? {
        earlyPublications.removeValue(forKey: member)
    }

    // MARK: Promotion

    /// Returns the conf change for a learner that has the log, or nil. Call `promotionEnded`
    /// when the change is applied or given up.
    mutating func beginPromotion(_ raft: Raft, _ membership: Membership) -> ConfChange? {
        assert(raft.isLeader, "only a leader knows the learners' logs")
        guard !isPromoting else { return nil }
        // An operator decides on the learners of the v3 API.
        let near = raft.memberStatuses.filter {
            !$0.isVoter && $0.isRecentlyActive && raft.isCaughtUp($0.id)
                && membership.enrolled($0.id) == nil
        }
        goals = goals.filter { membership.learner($0.key) != nil }
        for status in near where goals[status.id] == nil { goals[status.id] = raft.commitIndex }
        let ready = near.first { $0.match >= goals[$0.id] ?? .max }
        guard let ready, let member = membership.learner(ready.id) else { return nil }
        isPromoting = true
        return ConfChange(kind: .add, member: member.id, context: MemberJSON.context(member))
    }

    mutating func promotionEnded() {
        assert(isPromoting, "one promotion at a time, and each ends once")
        isPromoting = false
    }
}
