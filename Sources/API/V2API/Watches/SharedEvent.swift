internal import RouteServer
internal import V2Store
internal import NIOCore

/// An event as watchers get it, encoded once for all watchers of an event loop.
///
///     +-----------+--------------+------+-----------+
///     | size CRLF | JSON newline | CRLF | 0 CRLF CRLF |
///     +-----------+--------------+------+-----------+
///     |<------ a stream's chunk ------->|
///     |<--------- a long poll's whole rest -------->|
///                 |<- unchunked >|
///
/// All watchers get slices of the same memory. Each client thread encodes the event for itself:
/// encoding costs less than sharing a reference count between processors.
struct SharedEvent {
    private var bytes = ByteBuffer()
    private var json = 0..<0
    private var chunkEnd = 0
    private var id: ObjectIdentifier?
    /// Keeps another event from getting the same `id`.
    private var event: Event?
    private let scratch = Scratch()

    /// A class, because a `SharedEvent` is copied.
    private final class Scratch {
        var writer = ByteWriter()
    }

    func has(_ event: Event) -> Bool { id == event.id }

    /// Does nothing if `event` is the one encoded last.
    mutating func encode(_ event: Event, wallOffset: Int64) {
        if has(event) { return }
        self.event = event
        id = event.id
        scratch.writer.removeAll()
        scratch.writer.append(event: event, wallOffset: wallOffset)
        frame()
    }

    /// Encodes the error that ends a watch.
    mutating func encode(error code: ErrorCode, cause: String, index: UInt64) {
        forget()
        scratch.writer.removeAll()
        var cause = cause
        cause.withUTF8 {
            scratch.writer.append(error: code, cause: UnsafeRawBufferPointer($0), index: index)
        }
        frame()
    }

    private mutating func frame() {
        let count = scratch.writer.bytes.count
        // The size precedes the text, but is known only now. A `String` would format it slowly.
        scratch.writer.append(hex: UInt64(count))
        let written = scratch.writer.bytes
        bytes = ByteBufferAllocator().buffer(capacity: count + 32)
        bytes.writeBytes(UnsafeRawBufferPointer(rebasing: written[count...]))
        bytes.writeStaticString("\r\n")
        json = bytes.writerIndex..<bytes.writerIndex + count
        bytes.writeBytes(UnsafeRawBufferPointer(rebasing: written[..<count]))
        bytes.writeStaticString("\r\n")
        chunkEnd = bytes.writerIndex
        bytes.writeString(ChunkEnd.text)
    }

    /// See `ByteWriter`. Keeps the encoded event.
    func giveBackScratch() { scratch.writer.giveBack() }

    mutating func forget() {
        (id, event) = (nil, nil)
        bytes = ByteBuffer()
    }

    /// Returns the bytes for a watcher of this kind.
    func slice(isStream: Bool, isUnchunked: Bool) -> ByteBuffer {
        let range = isUnchunked ? json : 0..<(isStream ? chunkEnd : bytes.writerIndex)
        guard let slice = bytes.getSlice(at: range.lowerBound, length: range.count) else {
            preconditionFailure("an event was encoded")
        }
        return slice
    }
}
