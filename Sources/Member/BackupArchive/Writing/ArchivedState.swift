import Platform
package import StateMachine
import StateRecovery
package import Storage
import StorageIO
import Synchronization

/// A state on its way into the archive. It keeps replaced values in memory, so another thread can
/// drop it while its writer hangs in the file system.
package final class ArchivedState: Sendable {
    private final class Encoding {
        var stream: SnapshotStream
        /// Leaves the freeing to `drop`, because the writer's thread has a low priority.
        let image: StateImage

        init(_ image: StateImage, _ header: SnapshotHeader) {
            self.image = image
            stream = SnapshotStream(image, header, pieceBytes: 1 << 20)
        }
    }

    private let encoding: Mutex<Encoding?>
    private let usedAt = Atomic(MachineClock.monotonicNanoseconds)

    private static let patience: Int64 = 30_000_000_000

    package init(_ image: StateImage, _ header: SnapshotHeader) {
        encoding = Mutex(Encoding(image, header))
    }

    /// Returns the next piece of the snapshot, or nil at its end.
    func next() throws(BackupError) -> [UInt8]? {
        // On a busy machine, the first piece's sort can take longer than a stalled disk may.
        usedAt.store(.max, ordering: .relaxed)
        defer { usedAt.store(MachineClock.monotonicNanoseconds, ordering: .relaxed) }
        return try encoding.withLock { encoding throws(BackupError) in
            guard let running = encoding else {
                throw BackupError("a snapshot was abandoned because the archive's disk stalled")
            }
            do throws(StorageError) { return try running.stream.next() } catch {
                throw BackupError("\(error)")
            }
        }
    }

    package func isStalled(now: Int64) -> Bool {
        now - usedAt.load(ordering: .relaxed) > Self.patience
    }

    /// Frees the state, which can take long.
    package func drop() { encoding.withLock { $0 = nil } }
}
