import Cluster
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import TextFormats
import V3Store

/// A member's state at a point of its log: from a snapshot, and the committed entries after it.
struct StateSource {
    let state: MemberState
    let metadata: WALMetadata
    /// The last one in the log, or the promise in the vote record if that is later.
    let hardState: HardState
    /// The entries that may not be committed.
    let tail: [Entry]
    /// Sentences for the operator.
    var notes: [String] = []
    /// Each also has a note.
    var flaws: [MemberFlaw] = []

    struct Options {
        var target = RestorePoint.end
        /// If false, the dir of an etcd 3 yields only its v2 state.
        var importsEtcdData = true
        /// A directory with further snapshots.
        var archive: String?
        /// If set, the state must be in this past. That chooses among an archive's histories.
        var lineage: Lineage?
    }

    var lineage: Lineage { Lineage(cluster: metadata.clusterID, history: state.history) }

    /// - Parameters:
    ///   - path: an archive, or see `MemberFiles.find`, also for `wal`.
    ///   - archive: for the points that the member's own files do not have, or nil.
    static func load(
        _ path: String, wal: String?, archive: String? = nil, _ options: Options = Options(),
        _ storage: some FileStorage, _ progress: Progress
    ) throws(DumpError) -> StateSource {
        if path == archive || Archive.exists(at: path, storage) {
            return try ArchiveSource(path, storage).load(options, progress)
        }
        let files = try MemberFiles.find(path, wal: wal, storage: storage)
        if options.target == .end { try files.checkLogIsRestored(storage, progress) }
        guard let archive else {
            let source = try load(files, options, storage, progress)
            try options.lineage?.check(
                source.state, of: source.metadata.clusterID, at: options.target, path)
            return source
        }
        let folders = try ArchiveSource(archive, storage)
        let archived = ArchivedLog(files.walPath, archive: archive, storage: storage)
        var options = options
        options.archive = archive
        do throws(DumpError) { return try load(files, options, archived, progress) } catch {
            // The end of an archive may be earlier than that of a damaged log.
            guard options.target != .end, folders.hasFolders else { throw error }
            options.lineage = try? load(files, Options(), storage, progress).lineage
            return try folders.load(options, progress)
        }
    }

    static func load(
        _ files: MemberFiles, _ options: Options, _ storage: some FileStorage, _ progress: Progress
    ) throws(DumpError) -> StateSource {
        do throws(DumpError) { return try replay(files, options, storage, progress) } catch {
            // The store's history can reach further back than the log.
            var whole = options
            whole.target = .end
            guard case .revision(let revision) = options.target,
                var source = try? replay(files, whole, storage, progress)
            else { throw error }
            source.notes.append(
                try RevisionRewrite.rewind(source.state, to: revision, of: files.walPath))
            return source
        }
    }

    private static func replay(
        _ files: MemberFiles, _ options: Options, _ storage: some FileStorage, _ progress: Progress
    ) throws(DumpError) -> StateSource {
        try LiveFiles.read(
            files.walPath,
            snapshots: { () throws(DumpError) in try snapshots(files, options, storage) },
            failure: { DumpError($0) }
        ) { paths throws(DumpError) in try replay(files, from: paths, options, storage, progress) }
    }

    private static func replay(
        _ files: MemberFiles, from snapshots: [String], _ options: Options,
        _ storage: some FileStorage, _ progress: Progress
    ) throws(DumpError) -> StateSource {
        var passedOver: [String] = []
        for path in snapshots {
            let snapshot: LoadedSnapshot
            do throws(DumpError) {
                snapshot = try progress.readSnapshot(path, storage)
            } catch {
                passedOver.append("\(error)")
                continue
            }
            if case .revision(let revision) = options.target,
                snapshot.image.v3.keys.revision > revision
            {
                continue
            }
            if let source = try follow(
                files, from: snapshot, options, &passedOver, storage, progress)
            {
                return source
            }
        }
        guard let source = try follow(files, from: nil, options, &passedOver, storage, progress)
        else { preconditionFailure("every log contains the empty state") }
        return source
    }

    /// Returns the paths of the snapshots that are not after the target, newest first.
    private static func snapshots(
        _ files: MemberFiles, _ options: Options, _ storage: some FileStorage
    ) throws(DumpError) -> [String] {
        var places = [try files.snapshots(storage)]
        if let archive = options.archive {
            let directory = SnapshotDirectory(archive, storage: storage)
            let names = try DumpError.catching { () throws(StorageError) in try directory.list() }
            places.append((directory, names))
        }
        return places.flatMap { directory, names in
            names.filter { isBefore(options.target, $0, directory) }.map { directory.path(of: $0) }
        }
    }

    private static func isBefore(
        _ target: RestorePoint, _ name: SnapshotName,
        _ directory: SnapshotDirectory<some FileStorage>
    ) -> Bool {
        switch target {
        case .end, .revision: return true
        case .index(let index): return name.index <= index
        case .storeIndex(let index):
            guard name.format == .kvd, let reader = try? directory.open(name) else { return false }
            return reader.header.storeIndex <= index
        case .time(let time):
            // etcd's snapshots have no time.
            guard name.format == .kvd, let reader = try? directory.open(name) else { return false }
            // The cluster's time can be behind the wall clock.
            let header = reader.header
            return header.clusterTime > 0 && max(header.clusterTime, header.createdAt) <= time
        }
    }

    /// Returns nil if the log does not contain the snapshot.
    private static func follow(
        _ files: MemberFiles, from loaded: LoadedSnapshot?, _ options: Options,
        _ passedOver: inout [String], _ storage: some FileStorage, _ progress: Progress
    ) throws(DumpError) -> StateSource? {
        let state = try progress.makeState(
            from: loaded, files, importsEtcdData: options.importsEtcdData, for: options.target,
            storage)
        let (target, index) = (options.target, state.appliedIndex)
        let follower = LogFollower(state, until: target)
        let mark = try files.mark(storage)
        let scan = try progress.readLog(files.walPath, storage, from: index > 0 ? index : nil) {
            follower.take($0)
        }
        follower.finish(mark: mark)
        switch follower.problem {
        case .otherSnapshot(let text) where loaded != nil:
            passedOver.append("snapshot of index \(index): \(text)")
            return nil
        case .otherSnapshot(let text)?, .broken(let text)?:
            throw failure(scan, "\(files.walPath): \(text)", state, passedOver)
        case nil: break
        }
        if let cluster = loaded?.header?.cluster, let own = follower.replay.metadata?.clusterID,
            cluster != own
        {
            throw DumpError(
                "the snapshot of index \(index) belongs to cluster \(cluster), but the log in "
                    + "\(files.walPath) to cluster \(own). Check the path and --wal-dir.")
        }
        try check(target, follower, scan, files, passedOver)
        if options.importsEtcdData, files.memberPath == nil, follower.hasSkippedV3 {
            throw DumpError(
                "\(files.walPath) is the log of an etcd 3, whose v3 data are in its data dir. Name "
                    + "that, and the log with --wal-dir.")
        }
        if let search = follower.search {
            return try settle(search, follower, files, loaded, options, storage, progress)
        }
        var source = try source(of: follower, files, storage)
        let lost = mark?.lostIndex(
            of: source.metadata.memberID, logEndingAt: source.tail.last?.index ?? state.appliedIndex
        )
        // An earlier point does not need the lost entries.
        source.flaws = try files.flaws(isTruncated: lost != nil, storage)
            .filter { target == .end || $0 == .hasWrongKeys }
        source.notes = source.flaws.map(\.note)
        return source
    }

    /// Returns the state of a time, or throws if the log does not tell it.
    private static func settle(
        _ search: TimeSearch, _ follower: LogFollower, _ files: MemberFiles,
        _ loaded: LoadedSnapshot?, _ options: Options, _ storage: some FileStorage,
        _ progress: Progress
    ) throws(DumpError) -> StateSource {
        var found: StateSource? = try source(of: follower, files, storage)
        if let index = search.index, index < follower.state.appliedIndex {
            var (earlier, passedOver) = (options, [String]())
            earlier.target = .index(index)
            found = try follow(files, from: loaded, earlier, &passedOver, storage, progress)
        }
        let isEtcd3s = !options.importsEtcdData && files.databasePath(storage) != nil
        guard let found, search.holds(for: found.state, isEtcd3s: isEtcd3s) else {
            throw DumpError("\(files.walPath): \(search.refusal)")
        }
        return found
    }

    private static func source(
        of follower: LogFollower, _ files: MemberFiles, _ storage: some FileStorage
    ) throws(DumpError) -> StateSource {
        guard let metadata = follower.replay.metadata else {
            throw DumpError("\(files.walPath): the log does not identify its member.")
        }
        var hardState = follower.replay.hardState
        if let vote = try files.vote(storage), vote.member == metadata.memberID {
            hardState.recall(term: vote.term, vote: vote.vote)
        }
        if let claim = files.historyClaim(storage), claim.member == metadata.memberID {
            learnForcedStart(of: claim.history, in: follower.state)
        }
        return StateSource(
            state: follower.state, metadata: metadata, hardState: hardState,
            tail: follower.replay.entries)
    }

    /// The log may record a forced start only with the next SYNC. Without this, the entries until
    /// then would count as the parent's.
    private static func learnForcedStart(of noted: ClusterHistory, in state: MemberState) {
        guard noted.origin == .forced, noted.generation >= state.history.generation,
            state.appliedIndex > noted.fork.index
        else { return }
        state.history.learn(noted)
    }

    /// Throws if the target was not reached, or if damage precedes it.
    private static func check(
        _ target: RestorePoint, _ follower: LogFollower, _ scan: LogScanSummary,
        _ files: MemberFiles, _ passedOver: [String]
    ) throws(DumpError) {
        guard follower.isDone || scan.damage.isEmpty else {
            throw failure(scan, "\(files.walPath) is damaged", follower.state, passedOver)
        }
        if let search = follower.search, search.index == nil {
            throw DumpError("\(files.walPath): \(search.refusal) An --archive may have more.")
        }
        try checkV3(target, follower.state, files)
        guard !follower.isDone else { return }
        if case .storeIndex(let index) = target {
            throw DumpError(
                "\(files.walPath): the log does not reach v2 index \(index). "
                    + RestorePoint.nearest(.storeIndex(follower.state.storeIndex), nil))
        }
        if case .index(let index) = target {
            throw DumpError(
                "\(files.walPath): index \(index) is not known to be committed: the log is up to "
                    + "\(follower.state.appliedIndex). Give a smaller index.")
        }
    }

    /// Throws if the v3 state is not that of the target.
    private static func checkV3(
        _ target: RestorePoint, _ state: MemberState, _ files: MemberFiles
    ) throws(DumpError) {
        let (revision, importIndex) = (state.v3.view.keys.revision, state.v3.skipsThrough)
        switch target {
        case .revision(let wanted) where wanted != revision:
            throw DumpError("\(files.walPath): the log does not reach revision \(wanted).")
        case .index where state.appliedIndex < importIndex,
            .time where state.appliedIndex < importIndex:
            throw DumpError(
                "\(files.walPath): etcd's database has the v3 data as of index \(importIndex), and "
                    + "of no earlier one. Give a later point or an --at-revision, or take the v2 "
                    + "keys alone with `restore --drop-v3`.")
        default: break
        }
    }

    private static func failure(
        _ scan: LogScanSummary, _ problem: String, _ state: MemberState, _ passedOver: [String]
    ) -> DumpError {
        var text = scan.damage.first.map { "\($0)" } ?? "\(problem)."
        for line in passedOver { text += " Passed over: \(line.withFullStop)" }
        if state.appliedIndex > 0 {
            text += " Earlier entries are available with --at-index \(state.appliedIndex)."
        }
        return DumpError(text)
    }
}
