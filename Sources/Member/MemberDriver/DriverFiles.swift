import Cluster
import EtcdFiles
import MemberEngine
import Platform
package import RaftModel
import StateMachine
import StateRecovery
package import Storage
package import StorageIO

/// The notes and snapshots of a running member. Its methods block, and are called on one thread at
/// a time. `incoming` can be called on any thread.
package struct DriverFiles<Disk: FileStorage>: Sendable {
    package let directory: DataDirectory<Disk>
    package let snapshots: SnapshotDirectory<Disk>
    package let incoming: IncomingSnapshots<Disk>
    package let identity: WALMetadata
    /// Sets the speed of the snapshot that `save` writes.
    let urgency = SnapshotUrgency()
    /// Measures the process, or returns nil.
    let residentBytes: @Sendable () -> Int?
    /// 0 keeps all.
    private let snapshotsMax: Int
    private let pacing: SnapshotPacing
    private let stopFlag = SleepingLock(false)

    package init(
        _ directory: DataDirectory<Disk>, identity: WALMetadata, snapshotsMax: Int,
        pacing: SnapshotPacing = SnapshotPacing(),
        residentBytes: @escaping @Sendable () -> Int? = { nil }
    ) {
        (self.directory, self.identity) = (directory, identity)
        (self.snapshotsMax, self.pacing, self.residentBytes) = (snapshotsMax, pacing, residentBytes)
        snapshots = SnapshotDirectory(directory.snapPath, storage: directory.storage)
        incoming = IncomingSnapshots(snapshots, identity.clusterID)
    }

    var keepsAllSnapshots: Bool { snapshotsMax == 0 }
    var isStopping: Bool { stopFlag.withLock { $0 } }

    /// Breaks off a snapshot that is being written, which can take a minute. The next start has the
    /// log and an older snapshot. Can be called on any thread.
    func stopSaving() { stopFlag.withLock { $0 = true } }

    // MARK: To the disk

    /// Writes `image`, reads it back, and then removes old snapshots.
    func save(_ image: StateImage, createdAt: Int64) throws(SnapshotError) -> SavedSnapshot {
        let started = MachineClock.monotonicNanoseconds
        let outcome = try write(image, in: snapshots, createdAt: createdAt, urgency)
        var saved = SavedSnapshot(
            metadata: image.metadata, nodeCount: image.nodeCount, keyCounts: image.keyCounts,
            fileBytes: outcome.file.fileBytes, stateBytes: Int(outcome.file.stateBytes),
            nanoseconds: MachineClock.monotonicNanoseconds - started,
            marshallingNanoseconds: outcome.marshallingNanoseconds)
        do throws(StorageError) {
            saved.purgedPaths = try snapshots.purge(keeping: snapshotsMax, upTo: image.index)
                .map(snapshots.path)
        } catch {
            // A `VolumeSweep` may have removed the same file.
            if !error.isMissing { saved.purgeError = error }
        }
        incoming.forget(upTo: image.index)
        saved.oldestIndex = (try? snapshots.list())?.map(\.index).min()
        saved.freeLogBytes = directory.storage.freeBytes(in: directory.walPath)
        return saved
    }

    private func write(
        _ image: StateImage, in snapshots: SnapshotDirectory<Disk>, createdAt: Int64,
        _ urgency: SnapshotUrgency
    ) throws(SnapshotError) -> SnapshotSave<Disk>.Outcome {
        let header = SnapshotHeader(
            image, member: identity.memberID, cluster: identity.clusterID, createdAt: createdAt)
        return try SnapshotSave(
            image, header, in: snapshots, pace: pacing.pace, restRatio: pacing.restRatio,
            urgency: urgency
        ).run(firstOn: pacing.idle, upTo: pacing.idleLimit, thenOn: pacing.slow) {
            [stopFlag] in
            !stopFlag.withLock { $0 }
        }
    }

    // MARK: To a follower

    /// Returns the newest readable snapshot at `indexMin` or later. Converts it to etcd's JSON
    /// unless it is wanted as a file.
    func outgoing(indexMin: UInt64, asFile: Bool) -> OutgoingSnapshot<Disk>? {
        guard let file = newest(indexMin: indexMin) else { return nil }
        guard !asFile else { return .file(file) }
        guard let loaded = try? snapshots.load(file.name) else { return nil }
        let image = loaded.image
        return .data(EtcdSnapshot.encodeStore(image), file.metadata, clusterTime: image.clusterTime)
    }

    /// Reads a snapshot through, and returns its damage.
    func setAsideIfDamaged(_ name: SnapshotName) -> SnapshotError? {
        do throws(SnapshotError) {
            let reader = try snapshots.open(name)
            while try reader.next() != nil, !isStopping {}
        } catch {
            if error.isDamage, (try? snapshots.markBroken(name)) != nil { return error }
        }
        return nil
    }

    private func newest(indexMin: UInt64) -> OpenSnapshot<Disk>? {
        guard let names = try? snapshots.list() else { return nil }
        for name in names where name.format == .kvd && name.index >= indexMin {
            if let file = try? OpenSnapshot(name, in: snapshots) { return file }
        }
        return nil
    }

    // MARK: From a leader

    typealias EtcdData = (database: IncomingDatabase<Disk>, release: EtcdRelease)

    /// Saves the snapshot that an etcd sent inside its message as a file.
    ///
    /// - Parameter v3: an etcd 3 has sent this database, too. Its file is removed.
    func importEtcdSnapshot(
        _ snapshot: Snapshot, v3: EtcdData? = nil, createdAt: Int64, clusterTime: Int64,
        within memory: MemoryCeiling
    ) throws -> ReceivedSnapshot {
        defer { v3?.database.abandon() }
        var image = try MainHeap.run(named: "kvd-build") {
            try readEtcdSnapshot(snapshot, v3, within: memory)
        }
        v3?.database.abandon()
        image.clusterTime = clusterTime
        let saved = try saveAtOnce(image, in: snapshots, createdAt: createdAt)
        return ReceivedSnapshot(
            metadata: snapshot.metadata, image: image, stateBytes: saved.stateBytes)
    }

    /// Reads a verified snapshot of a leader.
    ///
    /// - Parameter isOnlyLeaders: whether a failure may remove the file.
    func load(_ metadata: SnapshotMetadata, isOnlyLeaders: Bool, within memory: MemoryCeiling)
        throws -> ReceivedSnapshot
    {
        do throws(SnapshotLoadError) {
            let loaded = try LoadedSnapshot.read(
                path(of: metadata), storage: directory.storage, within: memory)
            return ReceivedSnapshot(
                metadata: metadata, image: loaded.image, stateBytes: loaded.stateBytes)
        } catch {
            throw reject(metadata, for: error, isOnlyLeaders: isOnlyLeaders)
        }
    }

    /// Returns the error for a load that has failed, and whose state is freed.
    func reject(_ metadata: SnapshotMetadata, for error: SnapshotLoadError, isOnlyLeaders: Bool)
        -> any Error
    {
        let (path, storage) = (path(of: metadata), directory.storage)
        defer { if isOnlyLeaders { try? storage.remove(path) } }
        guard case .memoryShortage = error else { return error }
        return OversizedSnapshot { try MemoryEstimate(snapshot: path, storage: storage) }
    }

    private func path(of metadata: SnapshotMetadata) -> String {
        snapshots.path(of: SnapshotName(term: metadata.term, index: metadata.index, format: .kvd))
    }

    func saveAtOnce(_ image: StateImage, in folder: SnapshotDirectory<Disk>, createdAt: Int64)
        throws -> ReceivedSnapshot
    {
        let urgency = SnapshotUrgency()
        urgency.hurry()
        let file = try write(image, in: folder, createdAt: createdAt, urgency).file
        return ReceivedSnapshot(
            metadata: image.metadata, image: image, stateBytes: Int(file.stateBytes))
    }

    func contents(of database: IncomingDatabase<Disk>, within memory: MemoryCeiling)
        throws -> DatabaseContents
    {
        try DatabaseContents(database.path, storage: directory.storage, within: memory)
    }

    private func readEtcdSnapshot(
        _ snapshot: Snapshot, _ v3: EtcdData?, within memory: MemoryCeiling
    ) throws -> StateImage {
        do {
            var image = try snapshot.data.withUnsafeBytes {
                try EtcdSnapshot.decodeStore($0, snapshot.metadata, within: memory)
            }
            guard let (database, release) = v3 else { return image }
            let contents = try contents(of: database, within: memory)
            image.v3 = contents.view(after: image.index, release: release)
            try memory.requireBriefly(image.v3.savingBytes)
            return image
        } catch let error as EtcdSnapshotError where error.code == .memoryShortage {
            throw oversized(jsonBytes: snapshot.data.count, v3?.database)
        } catch EtcdDatabaseError.memoryShortage, is MemoryShortage {
            throw oversized(jsonBytes: snapshot.data.count, v3?.database)
        }
    }

    func oversized(jsonBytes: Int, _ database: IncomingDatabase<Disk>?) -> OversizedSnapshot {
        OversizedSnapshot {
            var estimate = MemoryEstimate()
            estimate.addEtcdStore(jsonBytes: jsonBytes)
            if let database {
                try estimate.addEtcdDatabase(database.path, storage: directory.storage)
            }
            return estimate
        }
    }
}

/// How much of the machine's time saving a snapshot can use, while it is not urgent.
package struct SnapshotPacing: Sendable {
    var pace = WritePace.unlimited
    /// Pauses this many times as long as it works, piece by piece.
    var restRatio: Int64 = 0
    /// A thread of the idle class, which does the work first, for up to `idleLimit`.
    var idle: SerialWorker?
    var idleLimit = Duration.zero
    /// A thread of low priority, which continues it.
    var slow: SerialWorker?

    /// At full speed.
    package init() {}

    package init(
        _ pace: WritePace, restRatio: Int64, idle: SerialWorker, upTo limit: Duration,
        slow: SerialWorker
    ) {
        (self.pace, self.restRatio) = (pace, restRatio)
        (self.idle, idleLimit, self.slow) = (idle, limit, slow)
    }
}

/// A snapshot that this member has saved and read back.
package struct SavedSnapshot: Sendable {
    package var metadata: SnapshotMetadata
    package var nodeCount: Int
    /// See `StateImage.keyCounts`.
    package var keyCounts: String
    package var fileBytes: Int
    /// Uncompressed.
    package var stateBytes: Int
    package var nanoseconds: Int64
    /// The part of `nanoseconds` spent on encoding. The rest was writing or waiting.
    package var marshallingNanoseconds: Int64
    package var purgedPaths: [String] = []
    package var purgeError: StorageError?
    /// The index of the oldest snapshot that is left, after which the log is needed. nil if the
    /// directory cannot be read.
    package var oldestIndex: UInt64?
    /// The free space of the log's disk; nil if it is unknown.
    var freeLogBytes: Int?
}

/// A snapshot for a follower.
enum OutgoingSnapshot<Disk: FileStorage>: Sendable {
    case file(OpenSnapshot<Disk>)
    /// For an etcd 2.x: etcd's JSON, sent inside the message.
    case data([UInt8], SnapshotMetadata, clusterTime: Int64)

    var metadata: SnapshotMetadata {
        switch self {
        case .file(let file): file.metadata
        case .data(_, let metadata, _): metadata
        }
    }
}
