internal import NIOCore

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Musl)
    internal import Musl
#else
    internal import Darwin
#endif

/// Ends connections whose server is gone without a word. A watch would wait for ever otherwise.
enum Keepalive {
    /// Probes after half a minute of silence. Three that are not answered end the connection.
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
