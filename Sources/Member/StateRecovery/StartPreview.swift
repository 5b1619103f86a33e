package import Cluster
import Logging
package import Platform
import RaftModel
package import StateMachine
import Storage
package import StorageIO

/// The steps of `Recovery` that only read: the `StartingPoint`, the import from an etcd 3, and the
/// committed entries. Takes no lock, so a server may be running on the data dir.
package struct StartPreview {
    /// As of the committed entries.
    package let members: KnownMembers
    /// The index that the member had applied, if the log ends before it.
    package let lostIndex: UInt64?
    package let keys: HashedKeys

    /// Throws what a start would refuse the data dir for, or why the member would stop at an entry.
    ///
    /// - Parameters:
    ///   - importsEtcdData: if false, the dir of an etcd 3 yields only its v2 state.
    ///   - release: see `Recovery.Options.etcdRelease`.
    package init(
        _ dataDirectory: String, walPath: String, importsEtcdData: Bool = true,
        as release: EtcdRelease? = nil,
        store: StateOptions = StateOptions(), within memory: MemoryCeiling = .unlimited,
        storage: some FileStorage
    ) throws(RecoveryError) {
        let directory = DataDirectory.unlocked(dataDirectory, storage: storage, walPath: walPath)
        self = try LiveFiles.read(
            walPath, snapshots: { () throws(RecoveryError) in try Self.snapshots(in: directory) },
            failure: { RecoveryError("etcdmain", $0) }
        ) { names throws(RecoveryError) in
            try StartPreview(directory, names, importsEtcdData, release, store, memory)
        }
    }

    private init<IO: FileStorage>(
        _ directory: DataDirectory<IO>, _ snapshots: [SnapshotName], _ importsEtcdData: Bool,
        _ release: EtcdRelease?, _ store: StateOptions, _ memory: MemoryCeiling
    ) throws(RecoveryError) {
        let (storage, walPath) = (directory.storage, directory.walPath)
        var options: Recovery<IO>.Options = Self.silentOptions(store, memory)
        options.etcdRelease = release
        // Before the log, which then contains what a running server has applied.
        let mark = try RecoveryError.disk { () throws(StorageError) in
            try CommitMark.look(at: directory.markPath, storage: storage)
        }
        var damaged: [String] = []
        let point: StartingPoint<IO>
        do throws(RecoveryError) {
            point = try StartingPoint.find(among: snapshots, in: directory, options) {
                _, problem throws(RecoveryError) in
                damaged.append(" Skipped: \(problem)")
            }
        } catch {
            guard !error.isMemoryShortage, !error.mayPass, !error.isPartialRestore else {
                throw error
            }
            // A start logs these before it refuses.
            throw RecoveryError(error.label, error.description + damaged.joined())
        }
        let (state, log) = (point.state, point.verified.log)
        let member = log.metadata.memberID
        let (replay, _) = try point.replay(
            directory, options, appliesAll: true, importsEtcdData: importsEtcdData)
        // The engine would apply these.
        try replay.applyKept { state.knowsCommitted($0, savedBy: member, mark: mark) }
        if let problem = replay.replayed.problem {
            throw RecoveryError("etcdserver", "\(walPath): \(problem).")
        }
        members = KnownMembers(identity: log.metadata, membership: state.membership)
        keys = state.hashedKeys
        lostIndex = mark?.lostIndex(of: member, logEndingAt: log.lastIndex)
    }

    /// Throws if the snapshot that a start takes does not belong to the log. Applies no entry.
    package static func checkSnapshot(
        _ dataDirectory: String, walPath: String, within memory: MemoryCeiling,
        storage: some FileStorage
    ) throws(RecoveryError) {
        let directory = DataDirectory.unlocked(dataDirectory, storage: storage, walPath: walPath)
        _ = try StartingPoint.find(
            among: snapshots(in: directory), in: directory, silentOptions(StateOptions(), memory)
        ) { _, _ throws(RecoveryError) in }
    }

    private static func silentOptions<IO: FileStorage>(
        _ store: StateOptions, _ memory: MemoryCeiling
    ) -> Recovery<IO>.Options {
        let silent = Logger(label: "etcdserver") { (_: String) in SwiftLogNoOpLogHandler() }
        var options = Recovery<IO>.Options(
            store: store, wal: WALOptions(), monotonic: 0, unixSeconds: 0, logger: silent)
        options.memory = memory
        return options
    }

    /// A start creates a missing `snap`.
    private static func snapshots(
        in directory: DataDirectory<some FileStorage>
    ) throws(RecoveryError) -> [SnapshotName] {
        let (path, storage) = (directory.snapPath, directory.storage)
        return try RecoveryError.disk { () throws(StorageError) -> [SnapshotName] in
            guard try storage.kind(of: path) == .directory else { return [] }
            return try SnapshotDirectory(path, storage: storage).list()
        }
    }
}
