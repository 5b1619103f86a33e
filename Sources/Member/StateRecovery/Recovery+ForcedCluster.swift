import Cluster
import Logging
import RaftModel
import StateMachine
import Storage
import StorageIO

extension Recovery {
    /// `--force-new-cluster`: keeps the writes in the log, and makes this member the only one.
    mutating func forceNewCluster(
        in directory: DataDirectory<IO>, _ options: Options
    ) throws(RecoveryError) {
        let (base, logger) = (replayed.end, options.logger)
        let kept = Array(ForcedCluster.kept(log.entries, commit: log.hardState.commit))
        let (commit, metadata) = (kept.last?.index ?? base.index, log.metadata)
        logger.notice(
            """
            forcing restart of member \(metadata.memberID) in cluster \(metadata.clusterID) at \
            commit index \(commit)
            """)
        var hardState = log.hardState
        // A crash can tear a batch between its entries and its hard state.
        let lastTerm = kept.last?.term ?? base.term
        if hardState.term < lastTerm { (hardState.term, hardState.vote) = (lastTerm, .none) }
        let members = raftMembers(after: kept)
        let learners = ForcedCluster.learners(state.membership.learners.map(\.id), after: kept)
        log.entries = kept
        forkHistory(
            after: commit,
            removesMembers: Set(members + learners) != [metadata.memberID] || members.isEmpty)
        let added = ForcedCluster.entries(
            own: metadata.memberID, asLearner: state.membership.learner(metadata.memberID),
            members: members, learners: learners, history: state.history, term: hardState.term,
            lastIndex: commit)
        hardState.commit = commit + UInt64(added.count)
        do throws(WALError) {
            try wal.append(hardState: hardState, entries: added)
            try wal.sync()
        } catch {
            throw RecoveryError("etcdmain", "\(error)", storage: error.storage)
        }
        // The new log can end before the last entry that this member had applied. Until the
        // others are removed, that index keeps it from voting among them.
        try RecoveryError.disk { () throws(StorageError) in
            try AppliedIndexFile(directory, of: metadata.memberID).reset()
        }
        (log.entries, log.hardState, log.lastIndex) = (kept + added, hardState, hardState.commit)
        log.lastTerm = log.entries.last?.term ?? base.term
        claimForcedHistory(directory, options)
        try stopWaitingForPeers(in: directory, logger)
    }

    /// Returns the voters, and the other learners that only a conf change can remove.
    private func raftMembers(after entries: [Entry]) -> [MemberID] {
        let voters = ForcedCluster.members(replayed.end.confState.members, after: entries)
        let learners = state.membership.learners.filter(\.isEtcdLearner).map(\.id)
        let enrolled = ForcedCluster.members(learners, after: entries, countsLearners: true)
        return voters + enrolled.filter { $0 != log.metadata.memberID && !voters.contains($0) }
    }

    /// No other member is left to repair this one, so it goes on with what it has. Runs after the
    /// others are removed, because this member must not vote among them.
    private mutating func stopWaitingForPeers(
        in directory: DataDirectory<IO>, _ logger: Logger
    ) throws(RecoveryError) {
        if isRejoining {
            logger.warning(
                """
                --force-new-cluster: this member's log had lost its last entries. Writes that were \
                acknowledged after its last entry are lost, unless a backup has them
                """)
        }
        if needsStateTransfer {
            logger.warning(
                """
                --force-new-cluster: this member's store had differed from the others'. It is \
                rebuilt from this member's files: compare it with a backup
                """)
        }
        try RecoveryError.disk { () throws(StorageError) in
            for note in DataDirectoryNote.allCases { try directory.remove(note) }
        }
        (isRejoining, needsStateTransfer) = (false, false)
    }
}

extension StartingPoint {
    /// Logs what an etcd left, at the first start on its data dir.
    func describeEtcd(_ logger: Logger) {
        let log = verified.log
        let version = state.clusterVersion.map { " of cluster version \($0.majorMinor)" }
        let family = log.report.writer == .etcd3 ? "etcd 3" : "etcd 2"
        let entryCount = log.lastIndex - self.snapshot.index
        let snapshot = snapshot.index > 0 ? "snapshot at index \(snapshot.index)" : "no snapshot"
        logger.notice(
            """
            \(family) data dir\(version ?? ""): \(snapshot), \(entryCount) entries up to \
            index \(log.lastIndex). Its files stay until kvd's first own snapshot is safe
            """)
    }
}
