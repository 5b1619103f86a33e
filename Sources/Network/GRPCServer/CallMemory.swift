internal import ClientPort
internal import NIOCore

/// The memory of the calls on one event loop: its cap, and buffers for reuse.
final class CallMemory {
    /// What an open call costs here and in libnghttp2, without its messages.
    static var callBytes: Int { 1024 }
    private static var spareBytesMax: Int { 8 << 10 }
    private static var sparesMax: Int { 512 }

    private let bytesMax: Int
    var heldBytes = 0
    private var spares: [ByteBuffer] = []

    init(bytesMax: Int) { self.bytesMax = bytesMax }

    /// Whether a connection that holds `bytes` may take no more.
    ///
    /// One connection gets half of the cap. At the cap, connections that hold less than a
    /// thousandth of it are still served, so that a few clients cannot lock out all others. A
    /// member that is full has a quarter of the cap.
    func isExhausted(forHolderOf bytes: Int) -> Bool {
        let bytesMax = Budget.isMemberFull ? bytesMax / 4 : bytesMax
        return bytes > bytesMax / 2 || (heldBytes > bytesMax && bytes > bytesMax / 1024)
    }

    /// Returns an empty buffer.
    func takeBuffer() -> ByteBuffer {
        spares.popLast() ?? ByteBufferAllocator().buffer(capacity: 512)
    }

    func recycle(_ buffer: consuming ByteBuffer) {
        guard buffer.capacity <= Self.spareBytesMax, spares.count < Self.sparesMax else { return }
        buffer.clear()
        spares.append(buffer)
    }

    func releaseSpares() { spares.removeLast(spares.count / 2) }
}
