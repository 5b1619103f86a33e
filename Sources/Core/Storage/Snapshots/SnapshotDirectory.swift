public import StorageIO

/// The snapshots of a member, in `member/snap`.
///
///     <term>-<index>.ksnap          complete
///     <term>-<index>.ksnap.tmp      being written
///     <term>-<index>.snap           written by etcd
///     <name>.broken                 damaged
///     <term>-<index>.ksnap.<identity>.part
///                                   being received; the transfer can continue
///     <term>-<index>.ksnap.part     the same, from a sender that gives no identity
///
/// One thread at a time may use it.
public struct SnapshotDirectory<IO: FileStorage>: Sendable {
    private static var temporarySuffixes: [String] { [".tmp", PartialSnapshot.suffix] }

    public let path: String
    public let storage: IO

    public init(_ path: String, storage: IO) {
        (self.path, self.storage) = (path, storage)
    }

    public func path(of name: SnapshotName) -> String { "\(path)/\(name)" }

    /// Returns the complete snapshots, newest first.
    public func list() throws(StorageError) -> [SnapshotName] {
        try storage.list(path).compactMap(SnapshotName.init).sorted { $0.isNewer(than: $1) }
    }

    public func create(
        _ header: SnapshotHeader, pace: WritePace = .unlimited
    ) throws(SnapshotError) -> SnapshotWriter<IO> {
        try SnapshotWriter(header, directory: path, storage: storage, pace: pace)
    }

    /// Opens a snapshot in kvd's format.
    public func open(_ name: SnapshotName) throws(SnapshotError) -> SnapshotReader<IO> {
        precondition(name.format == .kvd)
        return try SnapshotReader(path(of: name), storage: storage)
    }

    /// Begins or continues to receive a snapshot.
    ///
    /// - Parameter identity: The identity of the sender's file. With it the transfer can continue
    ///   after a restart.
    public func receive(
        _ name: SnapshotName, identity: String = ""
    ) throws(SnapshotError) -> SnapshotReceiver<IO> {
        precondition(name.format == .kvd)
        return try SnapshotReceiver(name, identity: identity, directory: path, storage: storage)
    }

    /// Returns the newest unfinished transfer, if it is newer than all complete snapshots.
    public func partial() throws(StorageError) -> PartialSnapshot? {
        let names = try storage.list(path)
        let newestIndex = names.compactMap(SnapshotName.init).map(\.index).max() ?? 0
        return names.compactMap { PartialSnapshot(fileName: $0) }
            .filter { $0.name.index > newestIndex }
            .min { $0.name.isNewer(than: $1.name) }
    }

    /// Renames a damaged snapshot, as etcd does.
    public func markBroken(_ name: SnapshotName) throws(StorageError) {
        try storage.rename(path(of: name), to: "\(path(of: name)).broken")
        try storage.syncDirectory(path)
    }

    /// Removes the snapshots that were set aside as damaged, and returns their paths.
    package func removeBroken() throws(StorageError) -> [String] {
        let paths = try storage.list(path).filter { $0.hasSuffix(".broken") }.map {
            "\(path)/\($0)"
        }
        for path in paths { try storage.remove(path) }
        return paths
    }

    /// Removes unfinished files that cannot be continued.
    public func removeTemporaries() throws(StorageError) {
        let kept = try partial()?.fileName
        let names = try storage.list(path).filter { name in
            name != kept && Self.temporarySuffixes.contains { name.hasSuffix($0) }
        }
        guard !names.isEmpty else { return }
        for name in names { try storage.remove("\(path)/\(name)") }
        try storage.syncDirectory(path)
    }

    /// Removes all but the newest `count` snapshots, and returns their names; 0 removes none.
    /// etcd's snapshots stay until one of kvd's is newer.
    ///
    /// Snapshots after `index` do not count. They come from a leader, and the log may never adopt
    /// them. So they must not displace the ones that the log needs.
    public func purge(
        keeping count: Int, upTo index: UInt64 = .max
    ) throws(StorageError) -> [SnapshotName] {
        guard count > 0 else { return [] }
        let names = try list().filter { $0.index <= index }
        guard names.first?.format == .kvd else { return [] }
        let old = names.dropFirst(count)
        guard !old.isEmpty else { return [] }
        // Oldest first, so that the newest remain after a crash.
        for name in old.reversed() { try storage.remove(path(of: name)) }
        try storage.syncDirectory(path)
        return Array(old)
    }
}
