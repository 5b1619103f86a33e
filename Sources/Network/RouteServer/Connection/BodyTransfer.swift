package import ClientPort
internal import NIOCore
internal import NIOPosix

/// An answer whose body is a stream.
package struct BodyOpening: Sendable {
    /// The head.
    package var answer: Answer
    var stream: any BodyStream
    /// Called once, when the stream is not used any more.
    var release: @Sendable () -> Void

    package init(
        answer: Answer, stream: any BodyStream, release: @escaping @Sendable () -> Void = {}
    ) {
        (self.answer, self.stream, self.release) = (answer, stream, release)
    }
}

/// Brings a stream to a connection, which asks for each piece when it can send it:
///
///     ClientConnection ─── resume() ──▶ BodyTransfer ──▶ a pool's thread: BodyStream.next()
///            ▲                               │                              │
///            └── .piece, .end or .failed ────┴────────────◀─────────────────┘
///
/// So the memory holds one piece, and the bytes that the channel has not sent. Used on the event
/// loop.
final class BodyTransfer {
    enum Step {
        /// Framed as a chunk if the body is chunked.
        case piece(ByteBuffer)
        case end
        /// The body must not look complete.
        case failed
    }

    /// nil after its release. It may keep a version of the store, and freeing that can take long,
    /// so its last reference is dropped on a thread of the pool.
    private var stream: (any BodyStream)?
    private let isChunked: Bool
    private let eventLoop: any EventLoop
    private let take: (Step) -> Void
    private let release: () -> Void
    private var isMaking = false
    private var isOver = false

    /// - Parameter take: is called once for each `resume`, in a later turn of the event loop.
    init(
        _ opening: BodyOpening, isChunked: Bool, eventLoop: any EventLoop,
        take: @escaping (Step) -> Void
    ) {
        (stream, release) = (opening.stream, opening.release)
        (self.isChunked, self.eventLoop, self.take) = (isChunked, eventLoop, take)
    }

    /// Asks for the next piece, unless one is being made.
    func resume() {
        guard !isMaking, !isOver, let stream else { return }
        isMaking = true
        let isChunked = isChunked
        NIOThreadPool.singleton.runIfActive(eventLoop: eventLoop) {
            try Self.nextPiece(of: stream, isChunked: isChunked)
        }.assumeIsolated().whenComplete { [self] result in
            isMaking = false
            made(result)
        }
    }

    private func made(_ result: Result<ByteBuffer?, any Error>) {
        if isOver { return releaseStream() }
        if case .success(let piece?) = result { return take(.piece(piece)) }
        isOver = true
        releaseStream()
        if case .success = result { take(.end) } else { take(.failed) }
    }

    /// The rest is not wanted.
    func cancel() {
        guard !isOver else { return }
        isOver = true
        if !isMaking { releaseStream() }
    }

    private func releaseStream() {
        release()
        guard let last = stream.take() else { return }
        NIOThreadPool.singleton.submit { _ in withExtendedLifetime(last) {} }
    }

    private static func nextPiece(
        of stream: any BodyStream, isChunked: Bool
    ) throws -> ByteBuffer? {
        var bytes: [UInt8] = []
        // A chunk of no bytes would be the end of the body.
        while bytes.isEmpty {
            guard let next = try stream.next() else { return nil }
            bytes = next
        }
        var piece = ByteBuffer()
        piece.reserveCapacity(bytes.count + 32)
        if isChunked { piece.writeString(String(bytes.count, radix: 16) + "\r\n") }
        piece.writeBytes(bytes)
        if isChunked { piece.writeString("\r\n") }
        return piece
    }
}
