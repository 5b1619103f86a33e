import EtcdFiles

/// The database for an etcd 3, made while it is sent. Called on threads that can block, one call at
/// a time.
package final class OutgoingDatabase: @unchecked Sendable {
    package let sizeBytes: Int
    private var stream: DatabaseStream
    private var rest: ArraySlice<UInt8> = []
    private var sentBytes = 0

    init(_ stream: DatabaseStream) { (self.stream, sizeBytes) = (stream, stream.databaseBytes) }

    /// Empty, because a transfer cannot be continued.
    package var identity: String { "" }

    package func read(into memory: UnsafeMutableRawBufferPointer, at offset: Int) -> Int {
        assert(offset == sentBytes, "it is read once, from front to back")
        var count = 0
        while count < memory.count {
            if rest.isEmpty {
                guard let piece = stream.next(bytesMin: memory.count - count) else { break }
                rest = piece[...]
            }
            let part = rest.prefix(memory.count - count)
            UnsafeMutableRawBufferPointer(rebasing: memory[count...]).copyBytes(from: part)
            (count, rest) = (count + part.count, rest.dropFirst(part.count))
        }
        sentBytes += count
        return count
    }
}
