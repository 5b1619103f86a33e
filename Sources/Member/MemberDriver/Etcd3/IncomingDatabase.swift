package import RaftModel
package import StorageIO

/// The database of an etcd 3's snapshot while it arrives. Its file lasts until the state is saved
/// in kvd's format, or until the next start. Called on threads that can block, one call at a time.
package final class IncomingDatabase<Disk: FileStorage>: @unchecked Sendable {
    package let metadata: SnapshotMetadata
    let path: String
    private(set) var sizeBytes = 0
    private let storage: Disk
    private var file: Disk.File?
    private let arrived: @Sendable (IncomingDatabase) -> Void

    init(
        _ metadata: SnapshotMetadata, at path: String, storage: Disk,
        arrived: @escaping @Sendable (IncomingDatabase) -> Void
    ) {
        (self.metadata, self.path, self.storage, self.arrived) = (metadata, path, storage, arrived)
    }

    package func append(_ bytes: UnsafeRawBufferPointer) throws {
        if file == nil { file = try storage.open(path, for: .replacing) }
        try file?.write(bytes, at: sizeBytes)
        sizeBytes += bytes.count
    }

    package func finish() {
        file = nil
        arrived(self)
    }

    /// An etcd always sends the whole snapshot again.
    package func suspend() { abandon() }

    package func abandon() {
        file = nil
        try? storage.remove(path)
    }
}
