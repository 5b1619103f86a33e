package import Cluster
import Logging
import MemberEngine
package import RaftModel

/// Takes no writes while the clients of an older cluster with a quorum can come to this address.
extension MemberDriver {
    /// Holds the first writes until such a cluster could have called. Call it before `begin`.
    ///
    /// - Parameter isLocal: no other host can reach this member. A new cluster there is for tests
    ///   or development, where calls take no time and a quick start counts.
    package func awaitOlderCluster(isLocal: Bool) {
        contest.begin(isBrief: isLocal && gate.claim.history.origin == .new)
        engine.holdsProposals = true
    }

    package func called(by caller: MemberID, claim: HistoryClaim?, hasSameClusterID: Bool) {
        guard isOfOlderCluster(caller, claim, hasSameClusterID) else { return }
        contest.heardMember(caller)
        guard claim?.hasQuorum == true else { return }
        contested(by: caller, claim) { $0.heardQuorum(now: $1) }
    }

    /// An etcd, or a kvd before 0.5.1, shows its quorum only by the heartbeats of its leader.
    package func refusedHeartbeat(of leader: MemberID, claim: HistoryClaim?, hasSameClusterID: Bool)
    {
        guard claim?.hasQuorum == nil, isOfOlderCluster(leader, claim, hasSameClusterID) else {
            return
        }
        contested(by: leader, claim) { $0.heardLeader(leader, now: $1) }
    }

    private func isOfOlderCluster(_ caller: MemberID, _ claim: HistoryClaim?, _ hasSameID: Bool)
        -> Bool
    {
        if let claim { return historyClaim.isRival(of: claim, hasSameClusterID: hasSameID) }
        let (history, membership) = (gate.claim.history, engine.membership)
        let mayBeSource = history.mayDescend(from: .inherited)
        guard hasSameID else { return mayBeSource }
        // A first member that has lost its disk begins a new cluster with the id of its old one.
        let mayBeEmptied = history.origin == .new && !membership.removed.contains(caller)
        guard mayBeSource || mayBeEmptied else { return false }
        return membership.enrolled(caller) == nil || gate.conflicts.contains { $0.peer == caller }
    }

    private func contested(
        by caller: MemberID, _ claim: HistoryClaim?, _ record: (inout Contest, Int64) -> Void
    ) {
        // In a rolling restore, the old cluster loses its quorum before the new one has a leader.
        if engine.leader == .none {
            contest.awaitCall()
        } else {
            record(&contest, io.clocks.monotonic)
        }
        if contest.refusesWrites, !engine.isContested {
            let history = claim?.history ?? .inherited
            log.error(
                """
                this member refuses writes: the cluster of member \(caller), with \(history), has \
                a quorum and lists this peer URL. To fix it, \(FormerMember.contestHelp)
                """)
        }
        updateHistory()
    }
}
