internal import NIOCore

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Musl)
    internal import Musl
#else
    internal import Darwin
#endif

/// Ends connections whose server has disappeared without closing them. A watch would wait forever
/// otherwise.
enum Keepalive {
    /// Probes after 30 s of silence. Three unanswered probes end the connection.
    @Sendable static func enable(on channel: any Channel) -> EventLoopFuture<Void> {
        var settings = [channel.setOption(.socketOption(.so_keepalive), value: 1)]
        #if os(Linux)
            for (name, value) in [(TCP_KEEPIDLE, 30), (TCP_KEEPINTVL, 10), (TCP_KEEPCNT, 3)] {
                let option = NIOBSDSocket.Option(rawValue: name)
                settings.append(channel.setOption(.tcpOption(option), value: .init(value)))
            }
        #endif
        return .andAllComplete(settings, on: channel.eventLoop)
    }
}
