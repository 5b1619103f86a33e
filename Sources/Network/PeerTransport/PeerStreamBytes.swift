internal import NIOCore
package import RaftModel

/// Reads and writes the bytes of a peer's stream without a connection, for `Fuzzing`.
package struct PeerStreamBytes {
    /// Whether a message may go to Raft.
    package enum CheckResult: Equatable, Sendable {
        case delivered, ignored, refused
    }

    private enum Reader {
        case append(FrameReader<AppendStreamDecoder>)
        case message(FrameReader<MessageStreamDecoder>)
    }

    private var reader: Reader
    package private(set) var messages: [Message] = []
    /// Why the stream is invalid. Nothing is read after it.
    package private(set) var fault: String?

    /// A stream of appends from `peer`.
    package init(appendsOf peer: MemberID, to local: MemberID, frameBytesMax: Int) {
        reader = .append(
            FrameReader(
                AppendStreamDecoder(local: local, peer: peer, frameBytesMax: frameBytesMax)))
    }

    /// A stream of messages of any kind.
    package init(messageBytesMax: Int) {
        reader = .message(FrameReader(MessageStreamDecoder(messageBytesMax: messageBytesMax)))
    }

    /// Takes one read of a socket.
    package mutating func read(_ bytes: UnsafeRawBufferPointer) {
        guard fault == nil else { return }
        var buffer = ByteBuffer(bytes: bytes)
        do throws(StreamError) {
            switch reader {
            case .append(var frames):
                defer { reader = .append(frames) }
                try frames.read(&buffer, into: &messages)
            case .message(var frames):
                defer { reader = .message(frames) }
                try frames.read(&buffer, into: &messages)
            }
        } catch {
            fault = "\(error)"
        }
    }

    package static func check(
        _ message: Message, local: MemberID, peer: MemberID
    ) -> CheckResult {
        switch MessageCheck.check(message, local: local, peer: peer) {
        case .deliver: .delivered
        case .ignore: .ignored
        case .refuse: .refused
        }
    }

    /// The frames of a message stream.
    package static func encoded(_ messages: [Message]) -> [UInt8] {
        var buffer = ByteBuffer()
        for message in messages { MessageStream.encode(message, into: &buffer) }
        return Array(buffer.readableBytesView)
    }

    /// The frames of an append stream. All messages must be appends.
    package static func encoded(appends: [Message]) -> [UInt8] {
        var buffer = ByteBuffer()
        var encoder = AppendStreamEncoder()
        for message in appends { encoder.encode(message, into: &buffer) }
        return Array(buffer.readableBytesView)
    }
}
