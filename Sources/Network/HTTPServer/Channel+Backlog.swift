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
    package var sendQueueBytes: Int { KernelQueues(of: self)?.sendBytes ?? 0 }

    /// Limits the bytes that the kernel takes before it can send them. Bytes in flight do not
    /// count, so the connection keeps its bandwidth. 0 restores the system's default.
    package func limitUnsentBytes(to bytes: Int) {
        guard localAddress?.port != nil else { return }
        // This is Linux's `TCP_NOTSENT_LOWAT`. Sandboxed kernels lack it.
        try? syncOptions?.setOption(.tcpOption(.init(rawValue: 25)), value: .init(bytes))
    }

    /// Makes the close send a reset instead of the orderly end of the stream. That includes the
    /// kernel's close after this process is killed.
    package func resetOnClose(_ resets: Bool = true) {
        let option = linger(l_onoff: resets ? 1 : 0, l_linger: 0)
        _ = (self as? any SocketOptionProvider)?.setSoLinger(option)
    }
}
