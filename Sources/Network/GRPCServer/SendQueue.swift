internal import DequeModule
internal import NIOCore

/// The response messages of one call that HTTP/2 has not taken yet.
struct SendQueue {
    private enum Segment {
        case bytes(ByteBuffer)
        case pieces(bytesLeft: Int, MessagePieces)
    }

    /// The next bytes; never empty.
    private var head: ByteBuffer?
    /// Begins with a large message, and is empty for most calls.
    private var tail = Deque<Segment>()
    /// The bytes in memory, which excludes pieces that were not pulled.
    private(set) var bytesCount = 0

    /// A buffer stays whole until its last byte is sent.
    var heldBytes: Int { bytesCount + (head?.readerIndex ?? 0) }
    var isEmpty: Bool { head == nil && tail.isEmpty }

    mutating func append(
        size: Int, _ memory: CallMemory, _ fill: (UnsafeMutableRawBufferPointer) -> Void
    ) {
        let total = MessageFrame.prefixBytes + size
        append(count: total, memory) { room in
            MessageFrame.writePrefix(size: size, to: room)
            fill(UnsafeMutableRawBufferPointer(rebasing: room[MessageFrame.prefixBytes..<total]))
        }
    }

    mutating func append(size: Int, _ memory: CallMemory, pieces: @escaping MessagePieces) {
        append(count: MessageFrame.prefixBytes, memory) {
            MessageFrame.writePrefix(size: size, to: $0)
        }
        tail.append(.pieces(bytesLeft: size, pieces))
    }

    private mutating func append(
        count: Int, _ memory: CallMemory, _ fill: (UnsafeMutableRawBufferPointer) -> Void
    ) {
        var buffer = (tail.isEmpty ? head.take() : nil) ?? memory.takeBuffer()
        // A buffer that never runs empty would grow for ever.
        if buffer.readerIndex > buffer.readableBytes { buffer.discardReadBytes() }
        buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: count) { room in
            fill(room)
            return count
        }
        bytesCount += count
        if tail.isEmpty { head = buffer } else { tail.append(.bytes(buffer)) }
    }

    /// The source of the next bytes, if those have to be pulled and given to `add`.
    var duePieces: MessagePieces? {
        guard head == nil, case .pieces(_, let pieces)? = tail.first else { return nil }
        return pieces
    }

    /// Returns false if the pieces do not add up to the size that was announced.
    mutating func add(piece: ByteBuffer, hasMore: Bool) -> Bool {
        guard case .pieces(let before, let pieces)? = tail.popFirst() else { return false }
        let left = before - piece.readableBytes
        guard hasMore ? left >= 0 : left == 0 else { return false }
        if hasMore { tail.prepend(.pieces(bytesLeft: left, pieces)) }
        bytesCount += piece.readableBytes
        if piece.readableBytes > 0 { head = piece } else { advance() }
        return true
    }

    /// Moves the next bytes into `room`, and returns their number.
    mutating func read(into room: UnsafeMutableRawBufferPointer, _ memory: CallMemory) -> Int {
        guard var buffer = head.take() else { return 0 }
        let count = buffer.readWithUnsafeReadableBytes { bytes in
            let part = UnsafeRawBufferPointer(rebasing: bytes.prefix(room.count))
            room.copyMemory(from: part)
            return part.count
        }
        bytesCount -= count
        if buffer.readableBytes > 0 {
            head = buffer
        } else {
            memory.recycle(consume buffer)
            advance()
        }
        return count
    }

    private mutating func advance() {
        guard !tail.isEmpty, case .bytes(let next) = tail[0] else { return }
        tail.removeFirst()
        head = next
    }
}
