package import NIOCore
internal import Glibc

/// The bytes in flight on a connection. Use these on the channel's event loop.
extension Channel {
    /// Bytes that wait in this process. A close drops them.
    package var queuedBytes: Int { (try? syncOptions?.getOption(.bufferedWritableBytes)) ?? 0 }

    /// Bytes that the other side has not acknowledged, in this process or in the kernel. A reset
    /// drops them.
    package var undeliveredBytes: Int { queuedBytes + sendQueueBytes }

    /// The part of `undeliveredBytes` that the kernel holds.
    package var sendQueueBytes: Int { kernelBytes(in: TIOCOUTQ) ?? 0 }

    /// Limits the bytes that the kernel takes before it can send them. Bytes in flight do not
    /// count, so the connection keeps its bandwidth. 0 restores the system's default.
    package func limitUnsentBytes(to bytes: Int) {
        guard localAddress?.port != nil else { return }
        // This is Linux's `TCP_NOTSENT_LOWAT`. Sandboxed kernels lack it.
        try? syncOptions?.setOption(.tcpOption(.init(rawValue: 25)), value: .init(bytes))
    }

    /// Whether input waits in the kernel. A close resets such a connection.
    var hasUnreadInput: Bool { (kernelBytes(in: FIONREAD) ?? 0) > 0 }

    /// False for a closed channel, and for an in-memory channel of a test.
    var hasSocket: Bool { descriptor != nil }

    /// Makes the close send a reset instead of the orderly end of the stream.
    package func resetOnClose() {
        _ = (self as? any SocketOptionProvider)?.setSoLinger(linger(l_onoff: 1, l_linger: 0))
    }

    private var descriptor: CInt? {
        guard isActive else { return nil }
        return try? pipeline.syncOperations.withUnsafeTransportIfAvailable { $0 }
    }

    private func kernelBytes(in queue: CInt) -> Int? {
        var count: CInt = 0
        guard let descriptor, ioctl(descriptor, UInt(queue), &count) == 0 else { return nil }
        return Int(count)
    }
}
