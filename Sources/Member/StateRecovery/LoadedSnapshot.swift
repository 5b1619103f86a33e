import EtcdFiles
package import Platform
package import StateMachine
package import Storage
package import StorageIO

/// A snapshot file of kvd or etcd that was read into a state. Every byte and count was checked.
package struct LoadedSnapshot: Sendable {
    package let image: StateImage
    /// nil for etcd's files, which have none.
    package let header: SnapshotHeader?
    package let fileBytes: Int
    /// The size of the uncompressed state.
    package let stateBytes: Int
    /// Whether the file is a database or snapshot of etcd 3, which has only the v3 state.
    package private(set) var isDatabase = false

    /// Reads a database or snapshot of etcd 3.
    package static func readDatabase(
        _ path: String, storage: some FileStorage, within memory: MemoryCeiling,
        progress: (Int, Int) -> Void
    ) throws(SnapshotLoadError) -> LoadedSnapshot {
        let contents: DatabaseContents
        do throws(EtcdDatabaseError) {
            contents = try DatabaseContents(
                path, storage: storage, within: memory, progress: progress)
        } catch {
            if case .changing = error { throw .changing("\(error).") }
            guard case .damaged(_, let problem) = error else { throw .unreadable("\(error).") }
            throw .damaged("\(path): \(problem). Use another snapshot or a backup.")
        }
        var image = MemberState().image()
        (image.term, image.index) = (1, max(1, contents.consistentIndex))
        let view = V3View(keys: contents.keys, users: contents.users)
        if !view.isEmpty { image.v3 = view }
        return LoadedSnapshot(
            image: image, header: nil, fileBytes: contents.fileBytes,
            stateBytes: contents.fileBytes, isDatabase: true)
    }

    /// Reads the file at `path`. A name that ends in `.snap` is etcd's, unless it is a backup's.
    ///
    /// - Parameter progress: called with the size of each piece of the state that was read.
    package static func read<IO: FileStorage>(
        _ path: String, storage: IO, within memory: MemoryCeiling = .unlimited,
        progress: LoadProgress = { _ in }
    ) throws(SnapshotLoadError) -> LoadedSnapshot {
        if path.hasSuffix(".snap"), !SnapshotReader.recognizes(path, storage: storage) {
            return try readEtcd(path, storage, memory, progress)
        }
        let reader: SnapshotReader<IO>
        do throws(SnapshotError) { reader = try SnapshotReader(path, storage: storage) } catch {
            throw SnapshotLoadError(error)
        }
        try checkName(path, reader.header)
        return LoadedSnapshot(
            image: try StateImage.read(reader, within: memory, progress: progress),
            header: reader.header, fileBytes: reader.fileBytes, stateBytes: reader.stateBytes)
    }

    private static func readEtcd(
        _ path: String, _ storage: some FileStorage, _ memory: MemoryCeiling,
        _ progress: LoadProgress
    ) throws(SnapshotLoadError) -> LoadedSnapshot {
        // `readAll` would hold the file twice.
        var bytes: [UInt8]
        do {
            let file = try storage.open(path, for: .reading)
            let fileBytes = try file.sizeBytes()
            try memory.require(fileBytes)
            bytes = [UInt8](repeating: 0, count: fileBytes)
            let count = try bytes.withUnsafeMutableBytes { try file.read(into: $0, at: 0) }
            bytes.removeLast(bytes.count - count)
        } catch is MemoryShortage {
            throw .memoryShortage
        } catch {
            throw .unreadable("\(error)", error as? StorageError)
        }
        do throws(EtcdSnapshotError) {
            return LoadedSnapshot(
                image: try EtcdSnapshot.decode(bytes, within: memory, progress: progress),
                header: nil, fileBytes: bytes.count, stateBytes: bytes.count)
        } catch {
            guard error.code != .memoryShortage else { throw .memoryShortage }
            throw .damaged("\(path): \(error). Use another snapshot or a backup.")
        }
    }

    func restore(
        into state: MemberState, monotonic: Int64, within memory: MemoryCeiling
    ) throws(RecoveryError) {
        do { try state.restore(image, monotonic: monotonic, within: memory) } catch {
            throw .memoryShortage
        }
    }

    /// A start would take a renamed snapshot for the one that had the name. Backups may have any
    /// name.
    private static func checkName(
        _ path: String, _ header: SnapshotHeader
    ) throws(SnapshotLoadError) {
        let last = path.split(separator: "/").last.map(String.init) ?? path
        guard let name = SnapshotName(last), name != header.name else { return }
        throw .damaged(
            "\(path) holds the snapshot \(header.name): it was renamed. Restore its original name.")
    }
}

/// Why a snapshot file could not be read into a state. The texts say what to do.
package enum SnapshotLoadError: Error, CustomStringConvertible {
    /// Another snapshot may do.
    case damaged(String)
    /// The disk failed, or a later kvd wrote the file.
    case unreadable(String, StorageError? = nil)
    /// A running etcd writes the file.
    case changing(String)
    case memoryShortage

    init(_ error: SnapshotError) {
        let cause: StorageError? = if case .storage(let cause) = error.code { cause } else { nil }
        self = error.isDamage ? .damaged("\(error)") : .unreadable("\(error)", cause)
    }

    init(_ error: StateError, in path: String) {
        self = error.code == .memoryShortage ? .memoryShortage : .damaged("\(path): \(error).")
    }

    package var description: String {
        switch self {
        case .damaged(let text), .unreadable(let text, _), .changing(let text): text
        case .memoryShortage: "\(MemoryShortage())"
        }
    }
}

extension SnapshotDirectory {
    /// - Parameter report: gets the bytes of state that are loaded, every few seconds.
    package func load(
        _ name: SnapshotName, within memory: MemoryCeiling = .unlimited,
        report: (Int) -> Void = { _ in }
    ) throws(SnapshotLoadError) -> LoadedSnapshot {
        var (pace, loadedBytes) = (ProgressPace(), 0)
        return try LoadedSnapshot.read(path(of: name), storage: storage, within: memory) { bytes in
            loadedBytes += bytes
            if pace.isDue() { report(loadedBytes) }
        }
    }

    /// Returns nil if the snapshot is damaged. Throws if it is unreadable or too large, because an
    /// older one must not take its place then.
    func loadIfIntact(
        _ name: SnapshotName, within memory: MemoryCeiling
    ) throws(RecoveryError) -> LoadedSnapshot? {
        do throws(SnapshotLoadError) { return try load(name, within: memory) } catch {
            guard case .damaged = error else { throw RecoveryError(error) }
            return nil
        }
    }

    /// Returns 0 for a file that cannot be read. Its load reports why.
    func fileBytes(of name: SnapshotName) -> Int {
        (try? storage.open(path(of: name), for: .reading).sizeBytes()) ?? 0
    }
}

extension StateImage {
    /// Reads a whole snapshot of kvd, and compares it with its header.
    ///
    /// - Parameter earlier: a state whose keys are used in place of equal new ones.
    package static func read(
        _ reader: SnapshotReader<some FileStorage>, sharing earlier: ReadView? = nil,
        within memory: MemoryCeiling = .unlimited, progress: LoadProgress = { _ in }
    ) throws(SnapshotLoadError) -> StateImage {
        let threadCount = StateLoad.threadCount(
            stateBytes: reader.stateBytes, processorCount: Processors.usableCount)
        let image = try MainHeap.run(named: "kvd-build") { () throws(SnapshotLoadError) in
            try StateLoad.run(
                reader, sharing: earlier, threadCount: threadCount, within: memory,
                progress: progress)
        }
        try check(image, reader.header, reader.path)
        return image
    }

    private static func check(
        _ image: StateImage, _ header: SnapshotHeader, _ path: String
    ) throws(SnapshotLoadError) {
        guard image.contentHash == header.contentHash else {
            throw .damaged(
                "\(path): its keys hash to \(hex(image.contentHash)), but when it was written they "
                    + "hashed to \(hex(header.contentHash)). Use another snapshot or a backup.")
        }
        guard image.storeIndex == header.storeIndex,
            UInt64(image.nodeCount) == header.nodeCount,
            UInt64(image.eventCount) == header.eventCount
        else {
            throw .damaged(
                "\(path): the counts in its header do not match its state. Use another snapshot or "
                    + "a backup.")
        }
    }

    private static func hex(_ hash: UInt64) -> String {
        let digits = String(hash, radix: 16)
        return String(repeating: "0", count: 16 - digits.utf8.count) + digits
    }
}
