internal import EtcdFiles
internal import ProtoWire
internal import StateMachine
internal import Synchronization
internal import V3Model

/// The answers of one `Maintenance.Snapshot` call. Its methods block.
final class SnapshotMessages: Sendable {
    /// A `SnapshotResponse` whose blob is copied only when it is sent.
    struct Message: Sendable {
        private static let blobField = 3

        /// The encoded fields before the blob.
        let head: [UInt8]
        let blob: ArraySlice<UInt8>

        var encodedSize: Int { head.count + WireSize.bytesField(Self.blobField, count: blob.count) }

        func encode(into memory: UnsafeMutableRawBufferPointer) {
            var writer = WireWriter(memory)
            head.withUnsafeBytes { writer.raw($0) }
            blob.withUnsafeBytes { writer.bytesField(Self.blobField, $0) }
        }
    }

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
    func next() -> [Message] {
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
                let blob = piece[start...].prefix(Self.blobBytesMax)
                source.remainingBytes = max(0, source.remainingBytes - blob.count)
                let head = SnapshotResponse(
                    header: header, remainingBytes: UInt64(source.remainingBytes))
                return Message(head: head.encoded(), blob: blob)
            }
        }
    }

    /// Frees the version of the state, which can take long.
    func discard() { source.withLock { $0 = Source() } }
}
