public import RaftModel
public import StorageIO

/// Receives a snapshot file. Not thread-safe.
///
/// The bytes go into a file of their own (`PartialSnapshot`). After an interruption the transfer
/// continues at `receivedBytes` if the sender supports that. Otherwise call `restart`. After a
/// restart of this member call `keepIntact` first. `finish` verifies everything.
public final class SnapshotReceiver<IO: FileStorage> {
    private let storage: IO
    private let directory: String
    private let name: SnapshotName
    private let file: IO.File
    public private(set) var receivedBytes: Int

    private let partPath: String

    init(
        _ name: SnapshotName, identity: String, directory: String, storage: IO
    ) throws(SnapshotError) {
        (self.name, self.directory, self.storage) = (name, directory, storage)
        let fileName =
            PartialSnapshot(name, identity: identity)?.fileName
            ?? "\(name)\(PartialSnapshot.suffix)"
        let path = "\(directory)/\(fileName)"
        partPath = path
        (file, receivedBytes) = try SnapshotError.catching(path) { () throws(StorageError) in
            let file = try storage.open(path, for: .creatingIfMissing)
            return (file, try file.sizeBytes())
        }
    }

    /// Drops what was received.
    public func restart() throws(SnapshotError) {
        guard receivedBytes > 0 else { return }
        try SnapshotError.catching(partPath) { () throws(StorageError) in
            try file.truncate(sizeBytes: 0)
        }
        receivedBytes = 0
    }

    /// Cuts the file after its intact part. Returns the snapshot's header, or nil if nothing is
    /// usable.
    public func keepIntact() throws(SnapshotError) -> SnapshotHeader? {
        let size = receivedBytes
        let file = file
        let prefix = try SnapshotError.catching(partPath) { () throws(StorageError) in
            let prefix = try SnapshotPrefix.find(in: file, sizeBytes: size)
            if let prefix, prefix.bytes < size { try file.truncate(sizeBytes: prefix.bytes) }
            return prefix
        }
        guard let prefix else { return nil }
        receivedBytes = prefix.bytes
        return prefix.header
    }

    public func append(_ bytes: UnsafeRawBufferPointer) throws(SnapshotError) {
        try SnapshotError.catching(partPath) { () throws(StorageError) in
            try file.write(bytes, at: receivedBytes)
        }
        receivedBytes += bytes.count
    }

    /// Verifies the file, passes its state to `body`, and makes it durable under its final name. If
    /// the file is damaged or `body` throws, the file is removed.
    public func finish(
        expecting metadata: SnapshotMetadata,
        _ body: (SnapshotReader<IO>) throws -> Void
    ) throws -> SnapshotFile {
        do {
            try SnapshotError.catching(partPath) { () throws(StorageError) in try file.sync() }
            let reader = try SnapshotReader(partPath, storage: storage)
            let header = reader.header
            guard header.index == metadata.index, header.term == metadata.term else {
                throw SnapshotError(
                    .damaged(.otherSnapshot(term: header.term, index: header.index)),
                    file: partPath)
            }
            try body(reader)
            try reader.verify()
            return try settle(stateBytes: UInt64(reader.stateBytes))
        } catch {
            abandon()
            throw error
        }
    }

    private func settle(stateBytes: UInt64) throws(SnapshotError) -> SnapshotFile {
        let path = "\(directory)/\(name)"
        try SnapshotError.catching(path) { () throws(StorageError) in
            try storage.rename(partPath, to: path)
            try storage.syncDirectory(directory)
        }
        return SnapshotFile(
            name: name, path: path, fileBytes: receivedBytes, stateBytes: stateBytes)
    }

    /// Removes the received part.
    public func abandon() { try? storage.remove(partPath) }
}
