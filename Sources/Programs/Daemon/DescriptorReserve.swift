import Glibc
import Logging
import NIOCore

/// The highest file descriptors, which a port's connections may not keep.
///
///     0 ── anything ──┤ limit − 80 ── no clients ──┤ limit − 48 ── no accepted socket ──┤ limit
///
/// The kernel hands out the lowest free number. So the log can open its files however many sockets
/// the connection limits overlook, such as refused ones that wait for their client to close.
enum DescriptorReserve {
    case ofClientPort
    /// Peers and probes get in when clients no longer do.
    case ofOtherPort

    private static let log = Logger(label: "etcdhttp")

    /// Logs a warning if it returns false. Call this on the channel's event loop.
    func admits(_ channel: any Channel) -> Bool {
        let limit = DescriptorLimit.current
        // SwiftNIO takes microseconds to find the descriptor. A free low number shows that there is
        // no shortage, or that one has just ended.
        guard fcntl(CInt(clamping: limit / 2), F_GETFD) >= 0 else { return true }
        let count = self == .ofClientPort ? min(80, limit / 5) : min(48, limit / 8)
        let descriptor = try? channel.pipeline.syncOperations
            .withUnsafeTransportIfAvailable(of: CInt.self) { Int($0) }
        guard let descriptor, descriptor >= limit - count else { return true }
        Self.log.warning(
            """
            closed a new connection: nearly all of the \(limit) file descriptors are in use. Raise \
            the limit (ulimit -n, or LimitNOFILE= of the unit)
            """)
        return false
    }
}
