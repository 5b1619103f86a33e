/// The bytes of one stream in both directions.
final class StreamState {
    var id: Int32 = 0
    var unsent: ArraySlice<UInt8> = []
    var endsSending = false
    var unread: ArraySlice<UInt8> = []
    /// Received bytes for which the window has not been opened again.
    var uncreditedBytes = 0
    var headers: [String: String] = [:]
    /// HTTP/2's error code, once the stream has closed.
    var closeCode: UInt32?

    var hasEnded: Bool { closeCode != nil || headers["grpc-status"] != nil }

    /// nil unless a whole message has arrived.
    var nextMessageSize: Int? {
        let size = unread.prefix(5).dropFirst().reduce(0) { $0 << 8 | Int($1) }
        return unread.count >= 5 + size ? size : nil
    }

    func takeMessage() -> [UInt8]? {
        guard let size = nextMessageSize else { return nil }
        defer { unread.removeFirst(5 + size) }
        return Array(unread.dropFirst(5).prefix(size))
    }

    /// `grpc-message` without its percent-encoding.
    var statusMessage: String {
        var rest = Array(headers["grpc-message", default: ""].utf8)[...]
        var bytes: [UInt8] = []
        while let byte = rest.popFirst() {
            let digits = String(decoding: rest.prefix(2), as: UTF8.self)
            let escaped = byte == UInt8(ascii: "%") ? UInt8(digits, radix: 16) : nil
            if escaped != nil { rest = rest.dropFirst(2) }
            bytes.append(escaped ?? byte)
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
