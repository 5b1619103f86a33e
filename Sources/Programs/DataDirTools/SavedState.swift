import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// The state after the last entry that a member has saved, for a new cluster.
///
/// The commit index in a log lags behind the answers to clients. So this includes the entries that
/// are not known to be committed, as `--force-new-cluster` does.
struct SavedState {
    let state: MemberState
    let cluster: ClusterID
    /// See `CopiedLog.notes` and `MemberFlaw`.
    let notes: [String]

    /// Takes the arguments of `StateSource.load`.
    static func load(
        _ path: String, wal: String?, archive: String?, importsEtcdData: Bool = true,
        _ storage: some FileStorage, _ progress: Progress
    ) throws(DumpError) -> SavedState {
        let files = try MemberFiles.find(path, wal: wal, storage: storage)
        try files.checkLogIsRestored(storage, progress)
        // Before the log, which then contains what a running member has applied.
        let mark = try files.mark(storage)
        if archive == nil,
            let saved = try fromNewestSnapshot(files, mark, importsEtcdData, storage, progress)
        {
            return saved
        }
        // This tries older snapshots and the archive, and explains damage.
        let source = try StateSource.load(
            path, wal: wal, archive: archive, .init(importsEtcdData: importsEtcdData), storage,
            progress)
        let committed = source.state.appliedIndex
        try apply(source.tail, to: source.state, files)
        let lastIndex = source.state.appliedIndex
        if let applied = mark?.lostIndex(of: source.metadata.memberID, logEndingAt: lastIndex) {
            throw DumpError(
                "\(files.walPath) is truncated: the member had applied entries up to \(applied). "
                    + "The remaining entries are available with --at-index \(committed)."
            )
        }
        return SavedState(
            state: source.state, cluster: source.metadata.clusterID, notes: source.notes)
    }

    private static func fromNewestSnapshot(
        _ files: MemberFiles, _ mark: CommitMarkContents?, _ importsEtcdData: Bool,
        _ storage: some FileStorage,
        _ progress: Progress
    ) throws(DumpError) -> SavedState? {
        let snapshot = try progress.readNewestSnapshot(files, storage)
        // Before the log, which then has all that the database of a running etcd has.
        let state = try progress.makeState(
            from: snapshot, files, importsEtcdData: importsEtcdData, storage)
        guard let log = try progress.readCopiedLog(files, after: snapshot, mark: mark, storage)
        else { return nil }
        try apply(log.entries, to: state, files)
        let lacksDatabase = importsEtcdData && files.memberPath == nil && !state.v3.isOn
        if lacksDatabase, log.entries.contains(where: { EtcdLogSign($0) == .v3Write }) {
            return nil
        }
        let notes = try log.notes + files.flaws(storage).map(\.note)
        return SavedState(state: state, cluster: log.metadata.clusterID, notes: notes)
    }

    private static func apply(
        _ entries: [Entry], to state: MemberState, _ files: MemberFiles
    ) throws(DumpError) {
        var replayed = ReplayedLog(reading: state, within: Progress.ceiling)
        for entry in entries {
            guard let problem = replayed.follow(entry, on: state) else { continue }
            throw DumpError(
                "\(files.walPath): \(problem). Earlier entries are available with --at-index "
                    + "\(entry.index - 1).")
        }
    }
}
