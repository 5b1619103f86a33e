import Cluster
import Logging
import RaftModel
import StateMachine
import Storage
import StorageIO

/// The history with which a member starts.
///
///     the dir                      its claim
///     founds a cluster             fresh, in a new history
///     is restored, and unused      fresh, in the history of its snapshot
///     has `member/history`         that file's, with the name that the log may add, unless the
///                                  log was restored after the file had settled
///     is empty, and joins          joining
///     any other                    settled, in the history of its snapshot and log
extension Recovery {
    /// Runs after the replay, and before this start writes to the log.
    mutating func recallHistory(
        restored: RestoredLog?, _ directory: DataDirectory<IO>, _ options: Options
    ) throws(RecoveryError) {
        let file = HistoryFile(in: directory.memberPath, storage: directory.storage)
        var noted = try note(in: file, options.logger)
        state.learnHistory(from: log.entries.prefix { $0.index <= log.hardState.commit })
        let beginning = isFounding ? ClusterHistory(origin: .new) : history(of: restored)
        if let beginning { state.history = beginning }
        // The member has settled on another log, and this one lacks what it acknowledged there.
        if beginning != nil, restored?.wasStarted == false, noted?.stage == .settled { noted = nil }
        if let noted,
            beginning.map({ $0.beginsLike(noted.history) || $0.yields(to: noted.history) }) ?? true
        {
            state.history.learn(noted.history)
            state.termMarks.recall(noted.marks, through: log.hardState.commit)
            claim = noted
        } else if let beginning {
            claim = HistoryClaim(of: claim.member, .fresh, in: beginning, tag: options.directoryTag)
            try RecoveryError.disk { [claim] () throws(StorageError) in try file.save(claim) }
        } else if log.lastIndex == 0, !isRejoining {
            claim.stage = .joining
        }
    }

    /// Binds a fresh claim to its log: see `RestoredLog.wasStarted`. The mark cannot show that,
    /// because it is written late and without a sync.
    func bindClaim(to restored: RestoredLog?) throws(RecoveryError) {
        guard restored?.wasStarted == false, claim.stage == .fresh else { return }
        try RecoveryError.log { [wal] () throws(WALError) in
            try wal.append(hardState: wal.hardState, entries: [])
            try wal.sync()
        }
    }

    private func note(
        in file: HistoryFile<IO>, _ logger: Logger
    ) throws(RecoveryError) -> HistoryClaim? {
        try RecoveryError.disk { () throws(StorageError) in
            guard try file.exists() else { return nil }
            if let noted = try file.read(), noted.member == claim.member { return noted }
            logger.warning(
                """
                \(file.path) is ignored, because it is damaged or another member's. The history is \
                taken from the snapshot and the log
                """)
            return nil
        }
    }

    /// Returns nil unless the dir is as a restore has left it.
    private func history(of restored: RestoredLog?) -> ClusterHistory? {
        guard let restored, !isRejoining, state.hasOnlyUnstartedMembers else { return nil }
        guard state.history == .inherited else {
            return state.history.founders.isEmpty ? nil : state.history
        }
        var history = state.forkHistory(.restored)
        let v3Hash = state.v3.view.contentHash
        if restored.snapshot.format == .etcd {
            // That tool drops the source's index, and the indices in its v2 store can differ.
            (history.startHash, history.fork.index) = (v3Hash, 0)
        } else {
            (history.startHash, history.startV3Hash) = (state.contentHash, v3Hash)
        }
        (history.founders, history.isByOtherTool) = (state.membership.ids, true)
        return history
    }

    /// Begins the history of a forced cluster, which keeps the entries up to `index`.
    mutating func forkHistory(after index: UInt64, removesMembers: Bool) {
        state.learnHistory(from: log.entries[...])
        let dissolved = removesMembers ? state.history.name : state.history.dissolved
        state.history = state.forkHistory(.forced)
        (state.history.fork.index, state.history.dissolved) = (index, dissolved)
    }

    /// Runs after the removals are in the log. A member that has the history without them would
    /// fence its own cluster.
    mutating func claimForcedHistory(_ directory: DataDirectory<IO>, _ options: Options) {
        claim = HistoryClaim(
            of: claim.member, .settled, in: state.history, tag: options.directoryTag)
        // A full disk must not stop the start. The member's first SYNC has the history, too.
        try? HistoryFile(in: directory.memberPath, storage: directory.storage).save(claim)
    }
}

extension MemberState {
    /// Takes the names in committed entries that are not applied yet.
    fileprivate func learnHistory(from entries: ArraySlice<Entry>) {
        for entry in entries {
            if let forced = ForcedCluster.history(in: entry) { history.learn(forced) }
            guard entry.kind == .normal, LogCommand(entry.data) == .v2 else { continue }
            let named = entry.data.withUnsafeBytes { try? RequestView.decode($0).namedHistory }
            if let named { history.learn(named) }
        }
    }
}
