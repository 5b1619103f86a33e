package import Cluster
import Logging
import MemberEngine
package import RaftModel

/// Takes no writes while the clients of an older cluster with a quorum can come to this address.
extension MemberDriver {
    /// Holds the first writes until such a cluster could have called. Call it before `begin`.
    package func awaitOlderCluster() {
        contest.awaitCall()
        engine.holdsProposals = true
    }

    package func called(by claim: HistoryClaim, hasSameClusterID: Bool) {
        guard historyClaim.isContested(by: claim, hasSameClusterID: hasSameClusterID) else {
            return
        }
        contested(by: claim.member, in: claim.history) { $0.heardQuorum(now: $1) }
    }

    /// An etcd, or a kvd before 0.5.1, shows its quorum only by the heartbeats of its leader.
    package func refusedHeartbeat(of leader: MemberID, claim: HistoryClaim?, hasSameClusterID: Bool)
    {
        guard claim?.hasQuorum == nil else { return }
        let history = claim?.history ?? .inherited
        let isOlder =
            hasSameClusterID
            ? isOfOtherHistory(leader, claim) : gate.claim.history.mayDescend(from: history)
        if isOlder { contested(by: leader, in: history) { $0.heardLeader(now: $1) } }
    }

    private func isOfOtherHistory(_ leader: MemberID, _ claim: HistoryClaim?) -> Bool {
        if let claim { return !historyClaim.agrees(with: claim) }
        // Any process can send heartbeats, so they count only if this cluster has such a source.
        guard gate.claim.history.mayDescend(from: .inherited) else { return false }
        return engine.membership.enrolled(leader) == nil
            || gate.conflicts.contains { $0.peer == leader }
    }

    private func contested(
        by caller: MemberID, in history: ClusterHistory, _ record: (inout Contest, Int64) -> Void
    ) {
        // In a rolling restore, the old cluster loses its quorum before the new one has a leader.
        if engine.leader == .none {
            contest.awaitCall()
        } else {
            record(&contest, io.clocks.monotonic)
        }
        if contest.refusesWrites, !engine.isContested {
            log.error(
                """
                this member refuses writes: the cluster of member \(caller), with \(history), has \
                a quorum and lists this peer URL. To fix it, \(FormerMember.contestHelp)
                """)
        }
        updateHistory()
    }
}
