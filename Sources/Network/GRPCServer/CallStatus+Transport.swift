/// The statuses that the transport gives by itself. Clients compare some texts, so those are
/// etcd's and grpc-go's.
extension CallStatus {
    static let deadlineExceeded = CallStatus(code: 4, message: "context deadline exceeded")
    /// Go's client repeats a write on code 4, and does not on code 14.
    static let writeTimedOut = CallStatus(code: 14, message: "etcdserver: request timed out")
    static let stopped = CallStatus(code: 14, message: "etcdserver: server stopped")
    package static let tooManyRequests = CallStatus(
        code: 8, message: "etcdserver: too many requests")
    /// Go's client reopens a stream on code 14, and gives up on code 8.
    static let streamOverloaded = CallStatus(code: 14, message: tooManyRequests.message)
    static let slowRequest = CallStatus(code: 14, message: "grpc: the request arrived too slowly")
    static let portWithoutGRPC = CallStatus(
        code: 12, message: "this port of --listen-client-http-urls has no gRPC; use a client URL")

    static func malformed(_ problem: String) -> CallStatus {
        CallStatus(code: 13, message: "grpc: \(problem)")
    }

    /// Returns the value of `grpc-message`, which is percent-encoded.
    var encodedMessage: [UInt8] {
        let digits = Array("0123456789ABCDEF".utf8)
        // Some clients accept only 8 KiB of headers.
        let bytes = Array(message.utf8.prefix(2048))
        var encoded: [UInt8] = []
        for (index, byte) in bytes.enumerated() {
            // A header's value must not begin or end with a space.
            let first: UInt8 = index == 0 || index == bytes.count - 1 ? 0x21 : 0x20
            if (first...0x7E).contains(byte), byte != UInt8(ascii: "%") {
                encoded.append(byte)
            } else {
                encoded += [UInt8(ascii: "%"), digits[Int(byte >> 4)], digits[Int(byte & 15)]]
            }
        }
        return encoded
    }
}
