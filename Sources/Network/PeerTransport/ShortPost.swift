internal import NIOCore
internal import NIOHTTP1
internal import RaftModel

/// A copy of a request that may hold a heartbeat. The connection drops the body of a refused one.
struct ShortPost {
    private static let bytesMax = 256

    let headers: HTTPHeaders
    private var body = ByteBuffer()

    init?(_ head: HTTPRequestHead) {
        guard head.method == .POST, head.uri == "/raft" else { return nil }
        // A web page can make a browser post to any port, but not with this header.
        guard head.headers.contains(name: PeerHeader.cluster) else { return nil }
        headers = head.headers
    }

    /// Returns false if the request is too long.
    mutating func append(_ bytes: ByteBuffer) -> Bool {
        guard body.readableBytes + bytes.readableBytes <= Self.bytesMax else { return false }
        body.writeImmutableBuffer(bytes)
        return true
    }

    /// The sender, if the message is a heartbeat.
    var leader: MemberID? {
        guard let message = PeerServerConnection.decode(body) else { return nil }
        return message.kind == .heartbeat && message.from != message.to ? message.from : nil
    }
}
