import Cluster
import RaftModel
import StateRecovery
import Storage
package import StorageIO

/// The files of the member at a path.
package struct MemberFiles: Equatable, Sendable {
    /// nil if the path names only a log.
    package var memberPath: String?
    package var walPath: String

    var snapPath: String? { memberPath.map { "\($0)/snap" } }
    var votePath: String? { memberPath.map { "\($0)/vote" } }
    var markPath: String? { memberPath.map { "\($0)/mark" } }
    var kvdNotePath: String? { memberPath.map { "\($0)/kvds" } }

    /// Finds a member by the path of its data dir, its `member` dir or its `wal` dir.
    ///
    /// - Parameter wal: the value of the member's `--wal-dir`, or nil.
    package static func find(
        _ path: String, wal: String? = nil, storage: some FileStorage
    ) throws(DumpError) -> MemberFiles {
        let files = try locate(path, wal: wal, storage: storage)
        try files.checkLogIsInPlace(storage)
        return files
    }

    /// Throws if a start has stopped while it replaced the log. The segments are then a part of the
    /// old log, a part of the new one, or none.
    private func checkLogIsInPlace(_ storage: some FileStorage) throws(DumpError) {
        guard Self.isBeingReplaced(walPath, storage) else { return }
        throw DumpError(
            "\(walPath) cannot be read yet: a start with --rejoin or --force-new-cluster stopped "
                + "while it replaced the log. Start kvd on this data dir as before, which finishes "
                + "that, and try again.")
    }

    /// Throws if the dir is from a restore, and `--wal-dir` names the log from before it.
    func checkLogIsRestored(_ storage: some FileStorage, _ progress: Progress) throws(DumpError) {
        // Each start of kvd makes a vote record, and etcd's tool restores in term 1.
        guard let memberPath, let votePath, walPath != "\(memberPath)/wal",
            "/\(memberPath)".hasSuffix("/member"), storage.lacks(votePath),
            let newest = try snapshots(storage).names.first,
            newest.format == .kvd || newest.term == 1
        else { return }
        do throws(RecoveryError) {
            try StartPreview.checkSnapshot(
                parentPath(of: memberPath), walPath: walPath, within: progress.memory,
                storage: storage)
        } catch {
            // The readers of the files report all other faults.
            if error.isPartialRestore { throw DumpError("\(error).") }
        }
    }

    /// Readers of the log report a directory that cannot be listed.
    private static func isBeingReplaced(_ walPath: String, _ storage: some FileStorage) -> Bool {
        (try? LogReplacement.interrupted(in: walPath, storage: storage)) != nil
    }

    /// Like `find`, for a reader that does not need the log.
    static func locate(
        _ path: String, wal: String? = nil, storage: some FileStorage
    ) throws(DumpError) -> MemberFiles {
        let path = path.count > 1 && path.hasSuffix("/") ? String(path.dropLast()) : path
        let names = try list(path, storage)
        if names.contains("member") {
            return try inMember("\(path)/member", wal: wal, storage)
        }
        if names.contains("wal") || names.contains("snap") {
            return try inMember(path, wal: wal, storage)
        }
        if names.contains(where: { WALSegmentName($0) != nil }) || isBeingReplaced(path, storage) {
            return MemberFiles(memberPath: try parent(ofLog: path, storage), walPath: path)
        }
        guard !names.contains("proxy") else {
            throw DumpError(
                "\(path) is the data dir of a proxy, which keeps no data. Name a member's data dir."
            )
        }
        let sample = names.isEmpty ? "is empty" : "holds \(names.prefix(3).joined(separator: ", "))"
        throw DumpError(
            "\(path) is not a data dir, member dir or wal dir: it \(sample). Specify the directory "
                + "that kvd or etcd uses as --data-dir.")
    }

    private static func list(
        _ path: String, _ storage: some FileStorage
    ) throws(DumpError) -> [String] {
        guard let kind = try storage.lookUp(path) else {
            throw DumpError("\(path) does not exist. Check the path.")
        }
        guard kind == .directory else {
            throw DumpError("\(path) is a file. Name the data dir that it belongs to.")
        }
        return try DumpError.catching { () throws(StorageError) in try storage.list(path) }
    }

    private static func inMember(
        _ path: String, wal: String?, _ storage: some FileStorage
    ) throws(DumpError) -> MemberFiles {
        let walPath = wal ?? "\(path)/wal"
        guard try storage.lookUp(walPath) == .directory else {
            throw DumpError(
                "\(path) has no log: \(walPath) is not a directory. If --wal-dir put the log "
                    + "elsewhere, give that directory with --wal-dir here too.")
        }
        return MemberFiles(memberPath: path, walPath: walPath)
    }

    private static func parent(ofLog path: String, _ storage: some FileStorage) throws(DumpError)
        -> String?
    {
        guard path.split(separator: "/").last == "wal" else { return nil }
        let parent = parentPath(of: path)
        return try storage.lookUp("\(parent)/snap") == .directory ? parent : nil
    }

    // MARK: What lies there

    /// The member's snapshots, newest first. Each file's path is `directory.path(of: name)`.
    func snapshots<IO: FileStorage>(
        _ storage: IO
    ) throws(DumpError) -> (directory: SnapshotDirectory<IO>, names: [SnapshotName]) {
        let directory = SnapshotDirectory(snapPath ?? "", storage: storage)
        guard let snapPath else { return (directory, []) }
        return try DumpError.catching { () throws(StorageError) in
            let exists = try storage.kind(of: snapPath) == .directory
            return (directory, exists ? try directory.list() : [])
        }
    }

    /// Returns nil unless an etcd 3 has left its database.
    func databasePath(_ storage: some FileStorage) -> String? {
        guard let snapPath, EtcdDatabaseName.current.exists(in: snapPath, storage) else {
            return nil
        }
        return EtcdDatabaseName.current.path(in: snapPath)
    }

    /// The size of all segments of the log.
    func logBytes(_ storage: some FileStorage) throws(DumpError) -> Int {
        try DumpError.catching { () throws(StorageError) in
            var bytes = 0
            for name in try storage.list(walPath) where WALSegmentName(name) != nil {
                do throws(StorageError) {
                    bytes += try storage.open("\(walPath)/\(name)", for: .reading).sizeBytes()
                } catch  where error.isMissing {
                    // A running server has released it since.
                }
            }
            return bytes
        }
    }

    func mark(_ storage: some FileStorage) throws(DumpError) -> CommitMarkContents? {
        guard let markPath else { return nil }
        return try DumpError.catching { () throws(StorageError) in
            try CommitMark.look(at: markPath, storage: storage)
        }
    }

    func vote(_ storage: some FileStorage) throws(DumpError) -> VoteRecordContents? {
        guard let votePath else { return nil }
        return try DumpError.catching { () throws(StorageError) in
            try VoteRecord.look(at: votePath, storage: storage)
        }
    }

    /// Returns nil if `member/history` is missing, unreadable or damaged.
    func historyClaim(_ storage: some FileStorage) -> HistoryClaim? {
        memberPath.flatMap { try? HistoryFile(in: $0, storage: storage).read() }
    }

    func knownKvds(_ storage: some FileStorage) throws(DumpError) -> KnownKvdPeersLookup {
        guard let kvdNotePath else { return .none }
        return try DumpError.catching { () throws(StorageError) in
            try KnownKvdPeers.look(at: kvdNotePath, storage: storage)
        }
    }

    func notes(_ storage: some FileStorage) throws(DumpError) -> Set<DataDirectoryNote> {
        guard let memberPath else {
            let binding = DataDirectory<PosixStorage>.bindingPath(in: walPath)
            return try storage.lookUp(binding) == nil ? [] : [.rejoining]
        }
        return try DumpError.catching { () throws(StorageError) in
            var notes: Set<DataDirectoryNote> = []
            for note in DataDirectoryNote.allCases
            where try storage.kind(of: "\(memberPath)/\(note.rawValue)") != nil {
                notes.insert(note)
            }
            return notes
        }
    }
}
