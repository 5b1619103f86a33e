package import RaftModel
package import Storage
package import StorageIO
import Synchronization

/// A snapshot file that is being sent. It stays readable even if it is purged meanwhile.
package final class OpenSnapshot<Disk: FileStorage>: Sendable {
    package let name: SnapshotName
    package let metadata: SnapshotMetadata
    package let sizeBytes: Int
    /// Equal only for files with identical bytes.
    package let identity: String
    private let file: Disk.File
    private let farthest = Mutex(0)

    /// The end of the farthest read.
    var reachedBytes: Int { farthest.withLock { $0 } }

    package init(
        _ name: SnapshotName, in directory: SnapshotDirectory<Disk>
    ) throws(SnapshotError) {
        self.name = name
        let reader = try directory.open(name)
        metadata = reader.header.metadata
        sizeBytes = reader.fileBytes
        identity = reader.identity
        file = reader.file
    }

    package func read(into memory: UnsafeMutableRawBufferPointer, at offset: Int) throws -> Int {
        let count = try file.read(into: memory, at: offset)
        farthest.withLock { $0 = max($0, offset + count) }
        return count
    }
}
