import Cluster
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// An archive as the source of a command: its folders, and the segments of a kvd before 0.4.
struct ArchiveSource<IO: FileStorage> {
    let archive: Archive<IO>
    private let storage: IO

    init(_ path: String, _ storage: IO) throws(DumpError) {
        archive = try DumpError.catching { () throws(BackupError) in
            try Archive(path, storage, within: Progress.ceiling)
        }
        self.storage = storage
    }

    /// Returns the archive at `path`, or the one that `path` is a folder of.
    static func whole(_ path: String, _ storage: IO) throws(DumpError) -> Archive<IO> {
        // A path such as `.`, or a link, does not show that it is a folder.
        let real = LogSearch.resolved(path)
        let parent = Archive<IO>.root(of: real)
        // Retention can remove a folder during the listing.
        if parent != real, let root = (try? Self(parent, storage)) ?? (try? Self(parent, storage)) {
            return root.archive
        }
        return try Self(path, storage).archive
    }

    var hasFolders: Bool { !archive.histories.all.isEmpty }
    private var hasSegments: Bool { Archive.hasSegments(in: archive.path, storage) }

    func load(_ options: StateSource.Options, _ progress: Progress) throws(DumpError) -> StateSource
    {
        let refusal: BackupError
        do throws(BackupError) {
            let restored = try archive.load(options.target, of: options.lineage, progress)
            let state = restored.state
            let end = HardState(term: state.appliedTerm, vote: .none, commit: state.appliedIndex)
            return StateSource(
                state: state, metadata: restored.metadata, hardState: end, tail: [],
                notes: restored.notes)
        } catch {
            refusal = error
        }
        guard refusal.kind == .pointNotCovered, hasSegments else { throw DumpError(refusal) }
        do throws(DumpError) {
            let source = try loadSegments(options, progress)
            try options.lineage?.check(source.state, of: source.metadata.clusterID, archive.path)
            return source
        } catch {
            throw hasFolders ? DumpError("\(error)\n\(refusal)") : error
        }
    }

    private func loadSegments(
        _ options: StateSource.Options, _ progress: Progress
    ) throws(DumpError) -> StateSource {
        var options = options
        options.archive = archive.path
        let files = MemberFiles(memberPath: nil, walPath: "\(archive.path)/wal")
        let log = ArchivedLog(files.walPath, archive: archive.path, storage: storage)
        return try StateSource.load(files, options, log, progress)
    }

    /// Returns false if something is damaged.
    func verify(_ output: Output, _ progress: Progress) throws(DumpError) -> Bool {
        guard hasFolders || hasSegments else { throw DumpError(archive.emptiness) }
        var isWhole = true
        func report(_ path: String, _ result: Result<String, some Error>) {
            do { output.line("\(path): ok, \(try result.get())") } catch {
                isWhole = false
                output.line("\(path): DAMAGED: \(error)")
            }
        }
        if hasSegments {
            let index = Result { try loadSegments(.init(), progress).state.appliedIndex }
            report(archive.path, index.map { "its closed segments restore index \($0)" })
        }
        archive.verify(progress) { report($0, $1) }
        let choices = archive.choicesAtEnd
        if !choices.isEmpty {
            output.line(
                "\(archive.path): more than one history. A restore needs the directory of one:")
        }
        for choice in choices { output.line("  \(choice)") }
        return isWhole
    }
}

extension Lineage {
    /// Throws unless the state, which was read from `path`, is in this past.
    func check(
        _ state: MemberState, of cluster: ClusterID, at point: RestorePoint = .end, _ path: String
    ) throws(DumpError) {
        var index = state.appliedIndex
        // The keys of a revision can come from the history of a later state.
        if case .revision(let revision) = point, revision <= history.fork.revision {
            index = min(index, max(1, history.fork.index) - 1)
        }
        let source = Lineage(cluster: cluster, history: state.history)
        guard !includes(source, at: index) else { return }
        throw DumpError(
            BackupError(
                "\(path) has index \(state.appliedIndex) of \(source), which is not known to be in "
                    + "the past of \(self).", .otherHistory))
    }
}
