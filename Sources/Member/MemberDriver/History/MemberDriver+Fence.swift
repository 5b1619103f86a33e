package import Cluster
import Logging
import MemberEngine
package import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// Keeps two clusters from taking writes at the addresses of one. An operator's command can make a
/// second cluster without a quorum of the first.
///
///     the second cluster is    the first one           so
///     recovered                                        its members are fenced
///     forced                   has lost its quorum     its members are fenced
///     any other                has a quorum            it keeps running: see `Contest`
extension MemberDriver {
    package var formerMember: FormerMember? { gate.former?.member }

    private var fenceFile: FenceFile<IO.Disk> {
        FenceFile(in: files.directory.memberPath, storage: files.directory.storage)
    }

    package func refused(ofOtherCluster caller: MemberID) {
        guard let former = gate.notice(caller, now: io.clocks.monotonic) else { return }
        log.error("\(former). To fix it, \(FormerMember.help)")
    }

    /// Fences this member if a recovery has counted it as lost. Each quorum of the old cluster
    /// includes such a member, so that cluster commits nothing more, not even an expiry.
    package func found(otherCluster history: ClusterHistory, at peer: MemberID) {
        if historyClaim.isSuperseded(by: history, sharesLog: engine.state.logMode != .own) {
            raiseFence(for: history, at: peer)
        }
    }

    /// Whether a removal by a peer of another history counts. It does if that peer has forced a new
    /// cluster from this one, unless this one has had a leader and a quorum since.
    package func acceptsRemoval(by claim: HistoryClaim) -> Bool {
        guard historyClaim.isSucceeded(by: claim) else { return false }
        guard engine.leader == .none else {
            if reachesQuorum(without: claim.member) {
                updateHistory { $0.outlive(forced: claim.member) }
            }
            return false
        }
        // A service manager restarts the member, perhaps while the forced cluster is down.
        raiseFence(for: claim.history, at: claim.member)
        // Start scripts delete the data dir of a removed member.
        let hasOwnWrites =
            engine.acknowledgedIndex > claim.history.fork.index
            || historyClaim.marks.contradicts(claim.marks)
        return fence == .saved && !hasOwnWrites
    }

    func reachesQuorum(without peer: MemberID = .none) -> Bool {
        let voters = engine.membership.ids
        return 2 * voters.count { $0 == ownID || ($0 != peer && engine.isConnected($0)) }
            > voters.count
    }

    /// Continues the fence of an earlier run.
    func recallFence() {
        fence = .saved
        engine.setHistoryRefusal(.fenced)
        logFence("\(fenceFile.path) shows that its cluster was replaced")
    }

    private func raiseFence(for successor: ClusterHistory, at peer: MemberID) {
        guard !fence.isUp else { return }
        fence = .unsaved(nextAttemptAt: .min)
        updateHistory()
        logFence("\(successor) has replaced its cluster, and runs at the URL of member \(peer)")
    }

    private func logFence(_ cause: String) {
        log.error("this member is fenced: \(cause). To fix it, \(FormerMember.help)")
    }

    func saveFence() {
        guard fence.beginSaving(now: io.clocks.monotonic) else { return }
        writeNote { [fenceFile] directory throws(StorageError) in
            directory.setLogBound(true)
            try fenceFile.create()
        } then: { [weak self] error in
            guard let self else { return }
            if let error { log.warning("the fence could not be saved: \(error)") }
            fence.endSaving(succeeded: error == nil, now: io.clocks.monotonic)
        }
    }
}
