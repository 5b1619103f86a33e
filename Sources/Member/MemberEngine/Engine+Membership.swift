import Cluster
import Logging
import Raft
import RaftModel
import StateMachine

/// Applies conf changes to Raft, and logs them.
extension Engine {
    func confChangeApplied(
        _ change: ConfChange?, _ result: Result<Membership.Effect, MembershipError>, _ entry: Entry
    ) {
        raft.applyConfChange(change)
        answerMemberChange(entry, result)
        switch result {
        case .success(let effect):
            noteMembership()
            describe(effect)
            releasePublication(after: effect)
            effects.peersChanged = true
            if case .removed(let id) = effect { removed(id) }
        case .failure(let error):
            // Nothing changes. Raft only has to know that the next conf change may come.
            serverLog.warning("conf change at index \(entry.index) was not carried out: \(error)")
        }
    }

    /// Called when the membership has changed.
    func noteMembership() {
        isMember = membership.enrolled(configuration.member) != nil
        raft.setLearners(membership.learners.map(\.id))
    }

    func describe(_ effect: Membership.Effect) {
        switch effect {
        case .added(let member):
            // Members of the first configuration have their names from the start.
            let kind = member.id == configuration.member ? "local member" : "member"
            serverLog.notice(
                """
                added \(kind) \(member.id) [\(member.peerURLs.joined(separator: " "))] to cluster \
                \(configuration.cluster)
                """)
        case .updated(let member):
            serverLog.notice(
                """
                updated member \(member.id) [\(member.peerURLs.joined(separator: " "))] in cluster \
                \(configuration.cluster)
                """)
        case .removed(let id):
            serverLog.notice("removed member \(id) from cluster \(configuration.cluster)")
        }
    }
}
