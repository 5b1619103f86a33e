internal import NIOCore
internal import ProtoWire
internal import RaftModel

/// The stream for messages of any kind, `GET /raft/stream/message/ID`.
///
///     0         8          8+L
///     +---------+----------+---------+--
///     | L       | Message  | L       | …      L: u64, big-endian
///     | 8 bytes | L bytes  |         |
///     +---------+----------+---------+--
///
/// A heartbeat from member 0 to member 0 only shows that the connection is alive.
///
/// Source: `reference/peer-protocol.md` §5.1; `Fixtures/peer/message-*.bin`.
enum MessageStream {
    static let linkHeartbeat = Message(.heartbeat)

    static func isLinkHeartbeat(_ message: Message) -> Bool {
        message.kind == .heartbeat && message.from == .none && message.to == .none
    }

    static func encode(_ message: Message, into buffer: inout ByteBuffer) {
        let size = message.encodedSize
        buffer.write(bytesMax: 8 + size) { writer in
            writer.bigEndian(UInt64(size))
            message.encode(into: &writer)
        }
    }
}

struct MessageStreamDecoder: FrameDecoder {
    private enum Unit {
        case size
        case message
    }

    private var unit = Unit.size
    private(set) var wantedBytes = 8
    private let messageBytesMax: Int
    private(set) var linkHeartbeatCount = 0

    init(messageBytesMax: Int) {
        precondition(messageBytesMax > 0, "the limit is above zero")
        self.messageBytesMax = messageBytesMax
    }

    mutating func decode(
        _ bytes: UnsafeRawBufferPointer, into messages: inout [Message]
    ) throws(StreamError) {
        switch unit {
        case .size:
            wantedBytes = try bytes.sizeUnit(max: messageBytesMax)
            unit = .message
        case .message:
            let message = try Message.decodeUnit(bytes)
            if MessageStream.isLinkHeartbeat(message) {
                linkHeartbeatCount += 1
            } else {
                messages.append(message)
            }
            unit = .size
            wantedBytes = 8
        }
    }
}

extension ByteBuffer {
    /// Lets `body` append at most `bytesMax` bytes in place.
    mutating func write(bytesMax: Int, _ body: (inout WireWriter) -> Void) {
        writeWithUnsafeMutableBytes(minimumWritableBytes: bytesMax) { memory in
            var writer = WireWriter(memory)
            body(&writer)
            assert(writer.count <= bytesMax, "the bound was too small")
            return writer.count
        }
    }
}

extension UnsafeRawBufferPointer {
    /// Reads a length from a unit of 8 bytes. Throws if it is above `limit`.
    func sizeUnit(max limit: Int) throws(StreamError) -> Int {
        let size = bigEndianUnit
        guard size <= UInt64(limit) else {
            throw StreamError(.tooLong(bytes: size, limit: limit))
        }
        return Int(size)
    }
}

extension Message {
    static func decodeUnit(_ bytes: UnsafeRawBufferPointer) throws(StreamError) -> Message {
        do throws(WireError) { return try decode(bytes) } catch {
            throw StreamError(.malformed(error))
        }
    }
}
