import Cluster
package import Platform
package import StateMachine
package import Storage
package import StorageIO

package struct RestoredState {
    package let state: MemberState
    package let metadata: WALMetadata
    package let folderPath: String
    /// Sentences for the operator.
    package var notes: [String] = []
}

/// Is told how far a long read is.
package protocol ReadProgress {
    var memory: MemoryCeiling { get }
    func begin(_ label: String, totalBytes: Int)
    func add(_ bytes: Int)
    /// Is called before a record of the log is decoded.
    func add(record bytes: Int)
}

/// An archive, or one of its folders, for a reader. It chooses the history that has a point.
package struct Archive<IO: FileStorage> {
    package let path: String
    package let histories: HistoryTree<IO>
    /// The newest folder if it has no files, as in a copy that was interrupted.
    private let emptyFolder: String?

    private static var choicesMax: Int { 20 }
    private static var lackOfFiles: String {
        "it is the newest directory, but has no files. Fetch them, or remove it if there are none"
    }

    /// Whether the path is an archive, or one of its folders.
    package static func exists(at path: String, _ storage: IO) -> Bool {
        (try? check(at: path, storage)) ?? false
    }

    /// As `exists`, but throws if a directory cannot be listed.
    package static func check(at path: String, _ storage: IO) throws(StorageError) -> Bool {
        guard try storage.kind(of: path) == .directory else { return false }
        let names = try storage.list(path)
        return !names.contains("member")
            && names.contains {
                $0.hasSuffix(".wal.lz4") || ArchiveFolder<IO>.isName($0) || ArchiveFile($0) != nil
            }
    }

    /// Whether it has the closed segments of a kvd before 0.4, which `ArchivedLog` reads.
    package static func hasSegments(in path: String, _ storage: IO) -> Bool {
        ((try? storage.list(path)) ?? []).contains { $0.hasSuffix(".wal.lz4") }
    }

    /// Returns the archive that `path` is a folder of, or else `path`.
    package static func root(of path: String) -> String {
        let folder = String(path.dropLast(path.reversed().prefix { $0 == "/" }.count))
        let name = String(folder.split(separator: "/").last ?? "")
        return ArchiveFolder<IO>.isName(name) ? parentPath(of: folder) : path
    }

    package init(
        _ path: String, _ storage: IO, within memory: MemoryCeiling = .unlimited
    ) throws(BackupError) {
        let kind = try BackupError.catching { () throws(StorageError) in
            try storage.kind(of: path)
        }
        guard kind == .directory else {
            throw BackupError(
                "\(path) is not a directory. Set --archive to the --wal-archive path.")
        }
        let itself = ArchiveFolder(name: "", path: path, storage: storage)
        var folders: [FolderContents<IO>] = []
        let listed = try ArchiveFolder.all(in: path, storage)
        for folder in listed + [itself] {
            if let found = try FolderContents(folder, loadingWithin: memory) {
                folders.append(found)
            }
        }
        // The files of a member's own folder are of one history.
        if Self.root(of: path) == path { try itself.checkHasOneHistory() }
        (self.path, histories) = (path, HistoryTree(folders))
        emptyFolder =
            listed.last { last in
                folders.allSatisfy {
                    $0.folder.name != last.name && $0.end.time < last.createdAt ?? 0
                }
                    && !last.isLocked
            }?.path
    }

    /// Returns the state at the target.
    ///
    /// - Parameter lineage: the cluster whose past is wanted. With nil there must be one meaning.
    package func load(
        _ target: RestorePoint, of lineage: Lineage? = nil, _ progress: (any ReadProgress)? = nil
    ) throws(BackupError) -> RestoredState {
        guard !histories.all.isEmpty else { throw emptiness }
        if let failure = histories.readFailure {
            throw BackupError(
                "\(path) may have more than one history: \(failure) If the error stays, specify "
                    + "one of its directories.")
        }
        if let lineage { return try load(target, inPastOf: lineage, progress) }
        let meanings = histories.meanings(of: target)
        guard let only = meanings.first else { throw .absence(of: target, in: path, histories.all) }
        guard meanings.count == 1 else { throw ambiguity(meanings, target) }
        var restored = try only.load(target, progress)
        if target == .end, let emptyFolder {
            restored.notes.append("\(emptyFolder): \(Self.lackOfFiles)")
        }
        return restored
    }

    private func load(
        _ target: RestorePoint, inPastOf lineage: Lineage, _ progress: (any ReadProgress)?
    ) throws(BackupError) -> RestoredState {
        var own = histories.all.filter { lineage.mayBe($0.lineage) }
        let named = own.filter { $0.history.name == lineage.history.name }
        if !named.isEmpty { own = named }
        guard own.count < 2 else { throw ambiguity(own, target) }
        guard let newest = own.first ?? HistoryTree.parent(of: lineage, among: histories.all) else {
            throw BackupError(
                "\(path) has nothing of \(lineage). It has:"
                    + histories.all.suffix(Self.choicesMax).map { "\n  \($0.summary)" }.joined(),
                .otherHistory)
        }
        let line = [newest] + histories.ancestors(of: newest)
        var lastShared = own.isEmpty ? lineage.history.fork.index : .max
        for history in line {
            defer { lastShared = min(lastShared, history.history.fork.index) }
            guard target == .end || !history.stretches(with: target).isEmpty else { continue }
            let restored = try history.load(target, progress)
            guard restored.state.appliedIndex > lastShared else { return restored }
            throw BackupError(
                "\(path) has that point at index \(restored.state.appliedIndex) of "
                    + "\(history.history), from which the cluster diverged at index \(lastShared).",
                .otherHistory)
        }
        throw .absence(of: target, in: path, line)
    }

    package var emptiness: BackupError {
        BackupError(
            "\(path) has no archived snapshot. Specify the --wal-archive path.", .pointNotCovered)
    }

    private func ambiguity(_ rivals: [ArchivedHistory<IO>], _ point: RestorePoint) -> BackupError {
        // A service that restarts empty again and again must not push the real backup off the list.
        let listed = rivals.sorted { $0.end.index > $1.end.index }.prefix(Self.choicesMax)
        let rest = rivals.count > listed.count ? " (`kvd-dump verify` lists all)" : ""
        return BackupError(
            "\(path) has more than one history\(rest). Specify the directory of the one to use:",
            .historyNotChosen, choices: listed.map { $0.choice(for: point, in: path) })
    }

    /// Restores every stretch from its first snapshot to its end, and reads its other snapshots.
    ///
    /// - Parameter report: gets a path, and what it restores or what is wrong with it.
    package func verify(
        _ progress: (any ReadProgress)? = nil,
        _ report: (String, Result<String, BackupError>) -> Void
    ) {
        if let emptyFolder { report(emptyFolder, .failure(BackupError(Self.lackOfFiles))) }
        for history in histories.all {
            for stretch in history.stretches {
                do throws(BackupError) {
                    try stretch.verify(progress)
                    let text = "restores \(stretch.range), \(history.history)"
                    report(stretch.folder.path, .success(text))
                } catch {
                    report(stretch.folder.path, .failure(error))
                }
            }
            let holes = history.folders.compactMap { $0.strays.first.map($0.folder.path(of:)) }
            for hole in holes { report(hole, .failure(.init("the file before it is missing"))) }
            // A target that expires files leaves the last logs of a superseded history.
            guard history.stretches(with: .end).isEmpty, !histories.isSuperseded(history) else {
                continue
            }
            let problem = "the end of \(history.history) cannot be restored: \(history.lostEnd)"
            report(path, .failure(BackupError(problem)))
        }
    }

    /// The choices that a restore of the archive's end would offer; empty if it needs none.
    package var choicesAtEnd: [RestoreChoice] {
        histories.heads.count > 1 ? ambiguity(histories.heads, .end).choices : []
    }
}
