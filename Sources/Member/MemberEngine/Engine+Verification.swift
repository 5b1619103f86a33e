import Cluster
import Logging
import Raft
import RaftModel
import StateMachine

/// Compares the hashes of the members' stores (`--verify-every`): see `ContentHashes`.
extension Engine {
    /// Called after the entry at `index` is applied.
    func noteContentHash(at index: UInt64) {
        let every = configuration.verifyEntryCount
        guard every > 0, index % every == 0, membership.members.count > 1 else { return }
        let hash = state.contentHash
        hashes.note(hash, at: index)
        // etcd 2.3 would take the report for a SYNC, and has no hash to compare.
        guard raft.features == .kvd else { return }
        let report = HashReport(member: configuration.member, index: index, hash: hash)
        enqueue(owner: nil, ClusterCommand.reportHash(report).entryData)
    }

    /// Called when a member's report is applied.
    func hashReported(_ report: HashReport) {
        let verdict = hashes.report(
            report.hash, at: report.index, by: report.member, voters: membership.ids)
        switch verdict {
        case .fine: return
        case .noMajority(let index):
            serverLog.error(
                """
                the members' stores differ after entry \(index), and no majority agrees on one: \
                compare them with kvd-dump store, and restore from a backup
                """)
        case .differs(let index, let own, let theirs):
            serverLog.critical(
                """
                the store of this member hashes to \(Self.hex(own)) after entry \(index), but that \
                of a majority to \(Self.hex(theirs)): faulty memory or a faulty disk has changed \
                it. This member answers nothing until it has the leader's
                """)
            raft.requestStateTransfer()
            effects.stateIsVoid = true
            refuseWaitingReads(.stateIsVoid)
        }
    }

    private static func hex(_ hash: UInt64) -> String { String(hash, radix: 16) }
}
