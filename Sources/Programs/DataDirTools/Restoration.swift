internal import Addresses
import Cluster
import EtcdFiles
import V2Store
import Platform
import RaftModel
import StateMachine
import StateRecovery
package import Storage
package import StorageIO

/// `restore`: makes the data dir of a new cluster's member from a backup or a member's log. To be
/// run once for each member, with the same `initialCluster`.
///
///     source ─▶ store ─▶ members replaced ─▶ <term>-<index>.ksnap, durable
///                                            log: ids, snapshot record, hard state
///
/// Index and term continue from the source. The ids are those of a first start with these flags, so
/// they can be the old cluster's. The new `ClusterHistory` keeps its members out. The snapshot is
/// written first: an incomplete dir has no log, and kvd refuses to start from it.
package struct Restoration {
    /// What to do for a member that a restored cluster waits for: see `WaitingCluster`.
    package enum HistoryChoice: String, CaseIterable, Sendable {
        case join
        case new
    }

    /// The first state of the new cluster.
    struct Start {
        /// The source's state, with the new members.
        let source: MemberState
        private(set) var image: StateImage
        /// Sentences for the operator.
        var notes: [String]

        func raised(by amount: Int64) throws(DumpError) -> Start {
            var start = self
            if amount > 0 { start.image.v3 = try RevisionRewrite.bump(image.v3, by: amount) }
            return start
        }
    }

    /// A snapshot file of kvd or etcd, a member's dir, or an archive.
    package var source = ""
    package var walDirectory: String?
    /// The directory of `--wal-archive`, or nil.
    package var archive: String?
    package var restorePoint = RestorePoint.end
    package var target = ""
    /// The directory of the new log; nil for `member/wal` in the target.
    package var targetWAL: String?
    package var name = ""
    package var initialCluster = ""
    package var token = Cluster.defaultToken
    /// Is added to the v3 revision, so that clients see none that goes back. It is added
    /// repeatedly if an archive has seen a greater one.
    package var revisionBump: Int64 = 0
    /// Compacts the v3 store at the raised revision, so that watchers must read again.
    package var marksCompacted = false
    /// Takes only the v2 state.
    package var dropsV3 = false
    /// Unix nanoseconds. Times to live go on from here if the source does not tell its wall time.
    package var now = WallClock.unixNanoseconds
    /// A simulated disk needs small segments.
    package var logOptions = WALOptions()
    package var history: HistoryChoice?
    /// If set, the source's state must be in this past.
    var lineage: Lineage?
    var origin = ClusterHistory.Origin.restored
    /// See `ClusterHistory.lost`.
    var lost: [MemberID] = []

    package init() {}

    package func run(
        _ storage: some FileStorage, _ output: Output, _ progress: Progress
    ) throws(DumpError) -> Bool {
        _ = try newMembers()
        try checkRevisionFlags()
        try checkIsEmpty(target, option: "--to", storage)
        if let targetWAL { try checkIsEmpty(targetWAL, option: "--wal-dir", storage) }
        let start = try raisedStart(storage, progress)
        let summary = try write(start, storage, progress)
        progress.end()
        for note in start.notes + start.source.etcdReplay.takeDoubts().map(\.description) {
            output.line("\(source): \(note)")
        }
        output.line("\(target): \(summary)")
        return true
    }

    private func raisedStart(
        _ storage: some FileStorage, _ progress: Progress
    ) throws(DumpError) -> Start {
        let isArchive = try DumpError.catching { () throws(StorageError) in
            try Archive.check(at: source, storage)
        }
        guard let path = isArchive ? source : archive else {
            guard history != .join else { throw .usage("--history join needs an archive.") }
            return try start(storage, progress).raised(by: revisionBump)
        }
        let whole = try ArchiveSource.whole(path, storage)
        var start = try ArchiveRestore(
            restoration: self, archive: whole, storage: storage, progress: progress
        ).start()
        let real = LogSearch.resolved(path)
        if whole.path == path, type(of: whole).root(of: real) != real {
            start.notes.append(
                "the rest of its archive cannot be read. It may have greater revisions, or a "
                    + "restored cluster that waits for this member")
        }
        return start
    }

    func start(_ storage: some FileStorage, _ progress: Progress) throws(DumpError) -> Start {
        let (state, notes) = try load(storage, progress)
        return try start(from: state, notes: notes)
    }

    /// Changes the source's state. The revision is not raised yet.
    func start(from state: MemberState, notes: [String] = []) throws(DumpError) -> Start {
        guard state.appliedIndex > 0 else {
            throw DumpError(
                "\(source): nothing was committed by then, so there is nothing to restore.")
        }
        let members = try newMembers().all
        var notes = notes
        if !dropsV3, state.mayLackV2Closure {
            Self.closeV2Keys(of: state)
            notes.append(
                "v3 auth is on, and the backup shows no client of the v2 API since etcd 3, so its "
                    + "keys are closed. To serve them, start the members with --enable-v2")
        }
        var image = try Self.image(of: state, with: members)
        // The new cluster has no entries of etcd, so it has nothing to adopt.
        let view = image.v3
        image.v3 = view.isOn && !dropsV3 ? V3View(keys: view.keys, users: view.users) : .off
        image.history = state.forkHistory(origin)
        image.history.founders = members.map(\.id)
        image.history.lost = lost
        return Start(source: state, image: image, notes: notes)
    }

    /// Makes the data dir. Returns a description.
    func write(
        _ start: Start, _ storage: some FileStorage, _ progress: Progress
    ) throws(DumpError) -> String {
        let ((members, own), state) = (try newMembers(), start.source)
        var image = start.image
        image.history.startHash = image.contentHash
        image.history.startV3Hash = image.v3.contentHash
        let cluster = ClusterID(members: members.map(\.id))
        let header = SnapshotHeader(
            image, member: own.id, cluster: cluster, createdAt: state.clock.syncedAtWall ?? now)
        try write(image, header, mode(hasV3: state.v3.isOn, storage), storage, progress)
        return "member \(own.id) (\(name)) of cluster \(cluster), index \(image.index) "
            + "(term \(image.term)), \(image.nodeCount) nodes, hash "
            + ByteText.hex(image.contentHash, digits: 16) + V3Summary(image.v3).suffix
            + "; a new history, \(image.history.beginning)"
    }

    private func checkRevisionFlags() throws(DumpError) {
        guard revisionBump >= 0 else { throw .usage("--bump-revision cannot be negative.") }
        guard marksCompacted == (revisionBump > 0) else {
            throw .usage(
                "Give --bump-revision and --mark-compacted together: a watcher must not skip the "
                    + "revisions that were lost.")
        }
        if dropsV3, revisionBump > 0 { throw .usage("--drop-v3 leaves no revision to raise.") }
    }

    func newMembers() throws(DumpError) -> (all: [Member], own: Member) {
        let cluster: InitialCluster
        do throws(EndpointURLError) { cluster = try InitialCluster(initialCluster) } catch {
            throw .usage("--initial-cluster: \(error)")
        }
        guard !cluster.isEmpty else {
            throw .usage("--initial-cluster names no member. Give it as NAME=PEERURL,….")
        }
        if let url = cluster.duplicateURLs.first {
            throw .usage("--initial-cluster has \(url) more than once. Give each member its own.")
        }
        let members = cluster.makeMembers(token: token)
        guard let own = members.first(where: { $0.name == name }) else {
            throw .usage(
                "--name \(name) is not in --initial-cluster, which has "
                    + "\(members.map(\.name).joined(separator: ", ")).")
        }
        return (members, own)
    }

    private func checkIsEmpty(
        _ target: String, option: String, _ storage: some FileStorage
    ) throws(DumpError) {
        let names = try DumpError.catching { () throws(StorageError) in
            try storage.kind(of: target) == nil ? [] : try storage.list(target)
        }.filter { !FileSystemNames.contains($0) }
        guard names.isEmpty else {
            throw DumpError(
                "\(target) is not empty (\(names.prefix(3).joined(separator: ", "))). Give "
                    + "\(option) a directory that does not exist yet.")
        }
    }

    // MARK: The store

    /// Returns the state, and sentences for the operator.
    func load(
        _ storage: some FileStorage, _ progress: Progress
    ) throws(DumpError) -> (MemberState, notes: [String]) {
        let kind = try storage.lookUp(source)
        let isArchive = source == archive || Archive.exists(at: source, storage)
        if kind != .file, restorePoint == .end, !isArchive {
            let saved = try SavedState.load(
                source, wal: walDirectory, archive: archive, importsEtcdData: !dropsV3, storage,
                progress)
            try lineage?.check(saved.state, of: saved.cluster, source)
            return (saved.state, saved.notes)
        }
        guard kind == .file else {
            let earlier = try StateSource.load(
                source, wal: walDirectory, archive: archive,
                .init(target: restorePoint, importsEtcdData: !dropsV3, lineage: lineage), storage,
                progress)
            return (earlier.state, earlier.notes)
        }
        return try loadFile(storage, progress)
    }

    private func loadFile(
        _ storage: some FileStorage, _ progress: Progress
    ) throws(DumpError) -> (MemberState, notes: [String]) {
        let revision: Int64? =
            if case .revision(let revision) = restorePoint { revision } else { nil }
        guard restorePoint == .end || revision != nil, archive == nil else {
            throw .usage(
                "\(source) is a snapshot of one point in time. For --at-index and --at-time give "
                    + "the data dir as the source, or --archive without a source.")
        }
        let snapshot = try progress.readSnapshot(source, storage)
        let state = try progress.makeState(from: snapshot)
        if let header = snapshot.header { state.clock.snapshotWasWritten(atWall: header.createdAt) }
        var notes: [String] = []
        if let revision { notes = [try RevisionRewrite.rewind(state, to: revision, of: source)] }
        if let header = snapshot.header {
            try lineage?.check(state, of: header.cluster, at: restorePoint, source)
        } else if lineage != nil {
            notes.append("\(source) is in etcd's format, which does not identify the cluster")
        }
        return (state, notes)
    }

    /// Returns the state with exactly these members, none of which has started yet. All members
    /// must compute the same state, because they compare hashes of their stores.
    static func image(
        of state: MemberState, with members: [Member]
    ) throws(DumpError) -> StateImage {
        for path in [
            StorePath.members, StorePath.removedMembers, StorePath.learners, StorePath.version,
        ] {
            var request = Request(method: .delete, path: Array(path.utf8))
            (request.isDirectory, request.recursive) = (true, true)
            apply(request, to: state.v2Store)
        }
        for member in members {
            var request = Request(
                method: .put, path: Array(StorePath.raftAttributes(member.id).utf8),
                value: MemberJSON.raftAttributes(peerURLs: member.peerURLs))
            request.previousExists = false
            apply(request, to: state.v2Store)
        }
        if state.hasClosedKeysOfEtcd { closeV2Keys(of: state) }
        let image = state.image(confState: ConfState(members: members.map(\.id)))
        let facts = ClusterFacts(image.store.tree)
        guard facts.membership.ids == members.map(\.id), facts.membership.removed.isEmpty,
            facts.version == nil
        else {
            throw DumpError(
                "the members of the source cannot be replaced: its store has something under "
                    + "\(StorePath.cluster) that no kvd or etcd writes there.")
        }
        return image
    }

    private static func closeV2Keys(of state: MemberState) {
        apply(Request(method: .put, path: Array(StorePath.v2Closed.utf8)), to: state.v2Store)
    }

    private static func apply(_ request: Request, to store: Store) {
        request.withView { view in
            guard let command = Command(view) else { preconditionFailure("put and delete only") }
            // Deletions of missing paths fail. `image` checks the result.
            _ = try? store.apply(command, now: 0)
        }
    }

    // MARK: The data dir

    /// A snapshot file does not say which callers its cluster kept out. If it has v3 data, etcd 3's
    /// rules apply, because a restore must let no caller in.
    private func mode(hasV3: Bool, _ storage: some FileStorage) throws(DumpError) -> EtcdMode.Record
    {
        var files: MemberFiles?
        do throws(DumpError) {
            files = try MemberFiles.locate(source, wal: walDirectory, storage: storage)
        } catch {
            if error.isDiskFailure { throw error }
        }
        let database = files?.snapPath.map(EtcdDatabaseName.current.path(in:)) ?? source
        var isEtcd3s = true
        do throws(StorageError) {
            isEtcd3s = try DatabaseContents.check(database, storage: storage)
        } catch {
            // The v2 keys can be saved beside an unreadable database, which keeps its rules.
            guard dropsV3, files != nil, !error.isShortage else { throw DumpError("\(error)") }
        }
        if isEtcd3s { return EtcdMode.Record(hasV3: hasV3, rules: .formerEtcd3) }
        guard let member = files?.memberPath else {
            return EtcdMode.Record(hasV3: hasV3, rules: hasV3 ? .etcd3 : .undecided)
        }
        return try DumpError.catching { () throws(StorageError) in
            try ModeFile(in: member, storage: storage).read()
                .merging(ModeFile(in: "\(member)/snap", storage: storage).read())
                .merging(EtcdMode.Record(hasV3: hasV3))
        }
    }

    private func write(
        _ image: StateImage, _ header: SnapshotHeader, _ mode: EtcdMode.Record,
        _ storage: some FileStorage, _ progress: Progress
    ) throws(DumpError) {
        let directory = try DumpError.catching { () throws(DataDirectoryError) in
            try DataDirectory.open(target, storage: storage, walPath: targetWAL)
        }
        // A server may have started there while the source was read.
        let isTaken = try DumpError.catching { () throws(DataDirectoryError) in
            try directory.hasWAL()
        }
        guard !isTaken else {
            throw DumpError(
                "\(target) is not empty any more: \(directory.walPath) has a log. Give --to a "
                    + "directory that does not exist yet.")
        }
        let note = RestoreNote(in: directory.memberPath, storage: storage)
        try DumpError.catching { () throws(StorageError) in
            try note.leave()
            try ModeFile(in: directory.memberPath, storage: storage).save(mode)
            // Operators copy only snap and wal into the member's dir.
            if mode.rules > .etcd2 {
                try ModeFile(in: directory.snapPath, storage: storage).save(mode)
            }
        }
        _ = try SnapshotFileWriter.write(
            image, header, to: "\(directory.snapPath)/\(header.name)", storage: storage, progress)
        try DumpError.catching(note.remove)
        // A start script may look at the dir before the first start.
        if mode.hasV3 || mode.rules > .etcd2 {
            try DumpError.catching { () throws(StorageError) in
                try DatabasePlaceholder.create(in: directory)
            }
        }
        let metadata = WALMetadata(memberID: header.member, clusterID: header.cluster)
        do throws(WALError) {
            let log = try WAL.create(
                in: directory.walPath, storage: storage, metadata: metadata, options: logOptions)
            try log.append(WALSnapshotRecord(index: image.index, term: image.term))
            try log.append(
                hardState: HardState(term: image.term, vote: .none, commit: image.index),
                entries: [])
            try log.close()
        } catch {
            throw DumpError("\(error)")
        }
    }
}
