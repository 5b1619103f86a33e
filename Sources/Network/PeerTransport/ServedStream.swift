internal import HTTPServer
internal import NIOCore
internal import RaftModel

/// A stream that a peer dialled: an endless HTTP answer that carries messages to it.
///
/// All messages between two `flush` calls share a buffer, and leave as one chunk in one write:
///
///     +----------------+-------+-------+-- --+------+
///     | LLLLLLLL \r\n  | frame | frame | …   | \r\n |     L: the frames' bytes, 8 hex digits
///     +----------------+-------+-------+-- --+------+
final class ServedStream {
    let kind: StreamKind
    let peer: MemberID
    /// Whether the peer is a kvd, by the request's headers.
    let isKvds: Bool
    private let context: ChannelHandlerContext
    private let channel: any Channel
    private var socket: ConnectionSocket
    private let messagesMax: Int
    private let bytesMax: Int

    private var encoder = AppendStreamEncoder()
    private var chunk = ByteBuffer()
    private var isChunkOpen = false
    private var chunkMessageCount = 0
    private var chunkKinds = MessageKinds()
    /// Counts the sent messages.
    weak var link: PeerLink?
    /// Written, but not yet in the kernel's buffer.
    private var queuedMessageCount = 0
    private var lastFlushAt = NIODeadline.now()

    /// Bytes written so far, how many of them had left at the last `tick`, and when that number
    /// last grew.
    private var writtenBytes: UInt64 = 0
    private var departedBytes: UInt64 = 0
    private var departedAt = NIODeadline.now()

    private static let chunkHeadBytes = 10
    /// A larger buffer is not reused for the next chunk.
    private static let keptBytesMax = 1 << 20

    init(
        _ kind: StreamKind, peer: MemberID, isKvds: Bool, context: ChannelHandlerContext,
        isSecure: Bool, bounds: TransportConfiguration.Bounds
    ) {
        self.kind = kind
        self.peer = peer
        self.isKvds = isKvds
        (self.context, channel) = (context, context.channel)
        socket = ConnectionSocket(context, isSecure: isSecure)
        // The head of the answer went through the channel.
        socket.noteQueued()
        messagesMax = bounds.streamQueueMessagesMax
        bytesMax = bounds.streamQueueBytesMax
    }

    /// Whether the queue has room for another message.
    var hasRoom: Bool {
        queuedMessageCount + chunkMessageCount < messagesMax && channel.isWritable
            && (!isChunkOpen || chunk.readableBytes < bytesMax)
    }

    /// Encodes `message`; it leaves with the next `flush`.
    func add(_ message: Message) {
        beginChunkIfNeeded()
        chunkMessageCount += 1
        chunkKinds.add(message.kind)
        switch kind {
        case .append: encoder.encode(message, into: &chunk)
        case .message: MessageStream.encode(message, into: &chunk)
        }
    }

    /// Sends the added messages, and returns their size in bytes.
    @discardableResult
    func flush() -> Int {
        guard isChunkOpen else { return 0 }
        let (count, kinds) = (chunkMessageCount, chunkKinds)
        endChunk()
        lastFlushAt = .now()
        let bytes = chunk.readableBytes
        writtenBytes += UInt64(bytes)
        socket.send(&chunk, on: channel)
        if chunk.readableBytes > 0 {
            queueChunk(count: count, kinds)
        } else {
            link?.sentMessages.left(kinds, by: kind.way, after: .now() - lastFlushAt)
        }
        return bytes
    }

    /// Gives the channel the unsent rest of a chunk with `count` messages.
    private func queueChunk(count: Int, _ kinds: MessageKinds) {
        socket.noteQueued()
        queuedMessageCount += count
        let begun = lastFlushAt
        let departure = channel.eventLoop.makePromise(of: Void.self)
        departure.futureResult.assumeIsolated().whenComplete { [self] result in
            queuedMessageCount -= count
            if case .success = result {
                link?.sentMessages.left(kinds, by: kind.way, after: .now() - begun)
            } else {
                link?.sentMessages.failed(kinds, by: kind.way)
            }
        }
        channel.writeAndFlush(chunk, promise: departure)
    }

    /// Sends a heartbeat if one is due. Returns false if the connection is dead: bytes wait, and
    /// none have left for `silenceMax`.
    func tick(
        now: NIODeadline, linkHeartbeat: TimeAmount, silenceMax: TimeAmount
    ) -> Bool {
        if now - lastFlushAt >= linkHeartbeat, channel.isWritable {
            beginChunkIfNeeded()
            switch kind {
            case .append: AppendStreamEncoder.encodeLinkHeartbeat(into: &chunk)
            case .message: MessageStream.encode(MessageStream.linkHeartbeat, into: &chunk)
            }
            flush()
        }
        let waiting = channel.queuedBytes
        let departed = writtenBytes - min(writtenBytes, UInt64(waiting))
        if departed > departedBytes || waiting == 0 {
            departedBytes = departed
            departedAt = now
        }
        return now - departedAt <= silenceMax
    }

    /// Ends the answer and closes the connection.
    func end() {
        channel.writeAndFlush(ByteBuffer(string: "0\r\n\r\n"), promise: nil)
        context.closeGracefully(.stream)
    }

    /// Closes the connection without an end of the answer.
    func abort() { context.cutConnection(resets: false) }

    private func beginChunkIfNeeded() {
        guard !isChunkOpen else { return }
        isChunkOpen = true
        // `clear` reuses the memory unless the last write still holds it.
        if chunk.capacity > Self.keptBytesMax {
            chunk = channel.allocator.buffer(capacity: 4096)
        } else {
            chunk.clear(minimumCapacity: 4096)
        }
        chunk.writeRepeatingByte(UInt8(ascii: "0"), count: Self.chunkHeadBytes)
    }

    private func endChunk() {
        isChunkOpen = false
        (chunkMessageCount, chunkKinds) = (0, MessageKinds())
        var size = chunk.readableBytes - Self.chunkHeadBytes
        precondition(size > 0 && size <= Int(UInt32.max), "a chunk's length has 8 digits")
        let start = chunk.readerIndex
        for position in (start..<start + 8).reversed() {
            let digit = UInt8(size & 15)
            chunk.setInteger(digit < 10 ? 0x30 + digit : 0x57 + digit, at: position)
            size >>= 4
        }
        chunk.setInteger(UInt16(0x0D0A), at: start + 8)
        chunk.writeInteger(UInt16(0x0D0A))
    }
}
