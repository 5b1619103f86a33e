internal import GRPCServer
internal import NIOCore
internal import ProtoWire

/// Consecutive bytes of a message, which usually belong to the store.
struct MessagePart {
    /// If set, the head of this field precedes the bytes.
    var field: Int?
    /// The size of that field, if it goes on in the next parts.
    var fieldBytes: Int?
    var bytes: ArraySlice<UInt8>

    private var valueBytes: Int { fieldBytes ?? bytes.count }

    var headBytes: Int {
        field.map { WireSize.bytesField($0, count: valueBytes) - valueBytes } ?? 0
    }

    func writeHead(to writer: inout WireWriter) {
        if let field { writer.bytesFieldHeader(field, count: valueBytes) }
    }
}

/// Cuts the parts of a message into pieces. A piece may end within a value, so a call that waits
/// for its client holds no copy of one.
struct PieceWriter {
    /// The size of a piece while the calls are short of memory.
    static let shortBytes = 1 << 10
    /// A buffer's capacity is a power of two, and the head of a piece's last field must fit, too.
    private static let usualBytes = (32 << 10) - 16

    fileprivate var bytesLeft: Int
    private var rest: ArraySlice<UInt8> = []

    fileprivate init(size: Int) { bytesLeft = size }

    /// Returns whether more pieces follow.
    fileprivate mutating func write(
        to buffer: inout ByteBuffer, isShort: Bool, next: () -> MessagePart?
    ) -> Bool {
        let start = buffer.writerIndex
        let end = start + min(bytesLeft, isShort ? Self.shortBytes : Self.usualBytes)
        buffer.reserveCapacity(end)
        while buffer.writerIndex < end {
            let part = rest.isEmpty ? next() : MessagePart(bytes: exchange(&rest, with: []))
            guard let part else { return false }
            let count = buffer.write(part, countMax: end - buffer.writerIndex)
            if count < part.bytes.count { rest = part.bytes.dropFirst(count) }
        }
        bytesLeft -= buffer.writerIndex - start
        return bytesLeft > 0
    }
}

extension Call {
    /// Sends one message as the client takes it. `next` is not called after `size` bytes.
    func send(size: Int, parts next: @escaping () -> MessagePart?) {
        var writer = PieceWriter(size: size)
        send(size: size) { buffer, isShort in
            writer.write(to: &buffer, isShort: isShort, next: next)
        }
    }
}

extension ByteBuffer {
    /// Writes the head of the part's field, and returns how many of its bytes follow that.
    fileprivate mutating func write(_ part: MessagePart, countMax: Int) -> Int {
        let count = Swift.min(part.bytes.count, countMax)
        let size = part.headBytes + count
        writeWithUnsafeMutableBytes(minimumWritableBytes: size) { memory in
            var writer = WireWriter(memory)
            part.writeHead(to: &writer)
            part.bytes.withUnsafeBytes {
                writer.raw(UnsafeRawBufferPointer(rebasing: $0[..<count]))
            }
            return size
        }
        return count
    }
}
