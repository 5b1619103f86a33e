import NIOCore
import ProtoWire
import V3Model

/// One call in flight. It can be started again after it has ended.
final class LoadCall {
    /// The index of its link.
    let link: Int
    /// The client never ends its side.
    let isStream: Bool
    var scheduledAt: Nanoseconds = 0
    var step = V3Workload.Step(operation: .put, key: 0)
    var unsent = ByteBuffer()
    var unread = ByteBuffer()
    var code: Int?
    var message = ""

    init(link: Int, isStream: Bool = false) { (self.link, self.isStream) = (link, isStream) }

    /// nil if the call has ended with OK.
    var failure: String? {
        guard let code else { return "no status" }
        return code == 0 ? nil : "code \(code), \(message)"
    }

    func add(_ request: some WireMessage) {
        let size = request.encodedSize
        unsent.writeInteger(UInt8(0))
        unsent.writeInteger(UInt32(size))
        unsent.writeWithUnsafeMutableBytes(minimumWritableBytes: size) { room in
            var writer = WireWriter(UnsafeMutableRawBufferPointer(rebasing: room[..<size]))
            request.encode(to: &writer)
            return size
        }
    }

    /// Returns nil unless a whole message has arrived. A malformed one is empty.
    func takeResponse<Response: WireMessage>() -> Response? {
        guard let size = unread.getInteger(at: unread.readerIndex + 1, as: UInt32.self),
            var bytes = unread.readSlice(length: 5 + Int(size))
        else { return nil }
        bytes.moveReaderIndex(forwardBy: 5)
        return bytes.withUnsafeReadableBytes { try? Response.decode($0) } ?? Response()
    }

    func reset() {
        unsent.clear()
        unread.clear()
        (code, message) = (nil, "")
    }
}
