internal import EtcdFiles
internal import StateMachine
internal import Synchronization
internal import V3Model

/// The encoded answers of one `Maintenance.Snapshot` call. Its methods block.
final class SnapshotMessages: Sendable {
    private static let batchBytes = 512 << 10
    /// As etcd's. Clients limit the size of a message.
    private static let blobBytesMax = 32 << 10

    private struct Source {
        var view: V3View?
        var stream: DatabaseStream?
        /// Counts the bytes before the checksum.
        var remainingBytes = 0
    }

    private let index: UInt64
    private let header: ResponseHeader
    private let source: Mutex<Source>

    /// - Parameter index: the last log entry that `view` has.
    init(_ view: V3View, index: UInt64, header: ResponseHeader) {
        (self.index, self.header) = (index, header)
        source = Mutex(Source(view: view))
    }

    /// Returns the next messages, or none at the end.
    func next() -> [[UInt8]] {
        source.withLock { source in
            if let view = source.view.take() {
                let stream = DatabaseStream(keys: view.keys, users: view.users, index: index)
                (source.stream, source.remainingBytes) = (stream, stream.databaseBytes)
            }
            guard let piece = source.stream?.next(bytesMin: Self.batchBytes) else {
                source.stream = nil
                return []
            }
            return stride(from: 0, to: piece.count, by: Self.blobBytesMax).map { start in
                let blob = Array(piece[start...].prefix(Self.blobBytesMax))
                source.remainingBytes = max(0, source.remainingBytes - blob.count)
                return SnapshotResponse(
                    header: header, remainingBytes: UInt64(source.remainingBytes), blob: blob
                ).encoded()
            }
        }
    }

    /// Frees the version of the state, which can take long.
    func discard() { source.withLock { $0 = Source() } }
}
