package import NIOCore
internal import Glibc

/// The socket below a connection's channel, for sending bytes past the channel's queue.
///
///     bytes ── no TLS, and the channel holds nothing ──▶ send(2) ── all taken ──▶ done
///       │ otherwise                                         │ the rest, or any error
///       └───────────────────────▶ the channel ◀─────────────┘
///
/// The channel stays in charge of back pressure, errors and closing.
package struct ConnectionSocket {
    /// nil if the channel has no socket. Valid only while the channel is active.
    package private(set) var descriptor: CInt?
    private var isPlain = false
    /// Whether the channel was given bytes that it may not have sent yet.
    package private(set) var mayHaveQueued = false

    package init() {}

    package init(_ context: ChannelHandlerContext, isSecure: Bool) {
        descriptor = try? context.pipeline.syncOperations.withUnsafeTransportIfAvailable { $0 }
        isPlain = !isSecure
    }

    /// Must be called for each write to the channel, so that later bytes do not overtake it.
    package mutating func noteQueued() { mayHaveQueued = true }

    /// Whether `channel` has sent all flushed bytes.
    package func isDrained(_ channel: any Channel) -> Bool {
        !mayHaveQueued || channel.queuedBytes == 0
    }

    /// Sends as many bytes as the socket accepts without blocking, and moves the reader index of
    /// `bytes` past them. The caller writes the rest to the channel.
    package mutating func send(_ bytes: inout ByteBuffer, on channel: any Channel) {
        guard isPlain, bytes.readableBytes > 0, let descriptor, channel.isActive, isDrained(channel)
        else { return }
        mayHaveQueued = false
        bytes.readWithUnsafeReadableBytes {
            max(0, sendto(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL), nil, 0))
        }
    }
}
