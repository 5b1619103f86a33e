import Cluster
import Logging
import RaftModel
import StateMachine
import Storage
import StorageIO

extension Recovery {
    /// `--force-new-cluster`: keeps the writes in the log, and makes this member the only one.
    mutating func forceNewCluster(
        in directory: DataDirectory<IO>, _ logger: Logger
    ) throws(RecoveryError) {
        let kept = Array(ForcedCluster.kept(log.entries, commit: log.hardState.commit))
        let (commit, metadata) = (kept.last?.index ?? snapshot.index, log.metadata)
        logger.notice(
            """
            forcing restart of member \(metadata.memberID) in cluster \(metadata.clusterID) at \
            commit index \(commit)
            """)
        let members = ForcedCluster.members(snapshot.confState.members, after: kept)
        let added = ForcedCluster.entries(
            own: metadata.memberID, members: members,
            learners: ForcedCluster.learners(
                state.membership.learners.map(\.id), after: kept),
            term: log.hardState.term, lastIndex: commit)
        var hardState = log.hardState
        hardState.commit = commit + UInt64(added.count)
        // The new log can end before the last entry that this member had applied.
        try RecoveryError.disk { () throws(StorageError) in
            try AppliedIndexFile(directory, of: metadata.memberID).write(0)
        }
        do throws(WALError) {
            try wal.append(hardState: hardState, entries: added)
            try wal.sync()
        } catch {
            throw RecoveryError("etcdmain", "\(error)", storage: error.storage)
        }
        (log.entries, log.hardState, log.lastIndex) = (kept + added, hardState, hardState.commit)
        log.lastTerm = log.entries.last?.term ?? snapshot.term
    }

    /// Logs what an etcd left, at the first start on its data dir.
    func describeEtcd(_ logger: Logger) {
        let version = state.clusterVersion.map { " of cluster version \($0.majorMinor)" }
        let family = log.report.writer == .etcd3 ? "etcd 3" : "etcd 2"
        let snapshot = snapshot.index > 0 ? "snapshot at index \(snapshot.index)" : "no snapshot"
        logger.notice(
            """
            \(family) data dir\(version ?? ""): \(snapshot), \(log.entries.count) entries up to \
            index \(log.lastIndex). Its files stay until kvd's first own snapshot is safe
            """)
    }
}
