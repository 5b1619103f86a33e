package import NIOCore

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Musl)
    internal import Musl
#endif

/// The bytes in flight on a connection. Use these on the channel's event loop.
extension Channel {
    /// Bytes that wait in this process. A close drops them.
    package var queuedBytes: Int { (try? syncOptions?.getOption(.bufferedWritableBytes)) ?? 0 }

    /// Bytes that the other side has not acknowledged, in this process or in the kernel. A reset
    /// drops them.
    package var undeliveredBytes: Int { queuedBytes + (kernelBytes(in: TIOCOUTQ) ?? 0) }

    /// Whether input waits in the kernel. A close resets such a connection.
    var hasUnreadInput: Bool { (kernelBytes(in: FIONREAD) ?? 0) > 0 }

    /// False for a closed channel, and for an in-memory channel of a test.
    var hasSocket: Bool { descriptor != nil }

    /// Makes the close send a reset instead of the orderly end of the stream.
    func resetOnClose() {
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
