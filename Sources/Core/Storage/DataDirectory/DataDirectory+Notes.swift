public import StorageIO

/// Flags for the next start: empty files in `member/`, which are durable when `leave` returns.
public enum DataDirectoryNote: String, Sendable, CaseIterable {
    /// The log lost entries, and the member does not have all of them back. It must not vote.
    case rejoining = "REJOIN"
    /// The store does not match the log. No client may read it before a leader's state replaces it.
    case stateIsVoid = "VOID"
    /// The member was added to a running cluster, and has not received an entry from a leader yet.
    case joining = "JOINING"
}

extension DataDirectory {
    private func path(of note: DataDirectoryNote) -> String { "\(memberPath)/\(note.rawValue)" }

    public func has(_ note: DataDirectoryNote) throws(StorageError) -> Bool {
        try storage.kind(of: path(of: note)) != nil
    }

    /// An empty file beside a log outside `member`. It says that `member` has a note without which
    /// the log is unsafe to start.
    package static func bindingPath(in walPath: String) -> String { "\(walPath)/.needs-member" }

    package var hasLogElsewhere: Bool { walPath != "\(memberPath)/wal" }

    /// Creates or removes the file at `bindingPath`. A failure must not keep the note itself from
    /// its place, and the next start tries again.
    package func setLogBound(_ isBound: Bool) {
        let path = Self.bindingPath(in: walPath)
        guard hasLogElsewhere, ((try? storage.kind(of: path)) != nil) != isBound
        else { return }
        try? isBound ? storage.open(path, for: .creatingIfMissing).sync() : storage.remove(path)
        try? storage.syncDirectory(walPath)
    }

    public func leave(_ note: DataDirectoryNote) throws(StorageError) {
        if note == .rejoining { setLogBound(true) }
        let file = try storage.open(path(of: note), for: .creatingIfMissing)
        try file.sync()
        try storage.syncDirectory(memberPath)
    }

    public func remove(_ note: DataDirectoryNote) throws(StorageError) {
        guard try has(note) else { return }
        try storage.remove(path(of: note))
        try storage.syncDirectory(memberPath)
    }
}
