package import NIOCore
internal import Glibc

/// The TCP options of ports and connections.
package enum SocketOptions {
    /// The interval of TCP keep-alives, as in etcd. They keep firewalls from dropping an idle
    /// watch, and detect a client that has lost power.
    static let keepAliveSeconds = 30
    /// Linux refuses greater values. The user timeout still decides when a connection ends.
    private static let keepIdleSecondsMax = 32_767
    private static let keepCountMax = 127

    /// Sets the options of a port. Accepted connections inherit the keep-alives.
    static func prepareListener(_ channel: any Channel, at address: SocketAddress, reusesPort: Bool)
        throws
    {
        guard let options = channel.syncOptions, address.protocol != .unix else { return }
        if reusesPort { try options.setOption(.socketOption(.reusePort), value: 1) }
        if address.protocol == .inet6 {
            // Makes `[::]` accept IPv4, too, whatever the system's default is.
            let option = ChannelOptions.Types.SocketOption(level: .ipv6, name: .ipv6_v6only)
            try options.setOption(option, value: 0)
        }
        try options.setOption(.socketOption(.so_keepalive), value: 1)
        try options.setOption(.tcpOption(.keepIdle), value: keepAliveSeconds)
        try options.setOption(.tcpOption(.keepInterval), value: keepAliveSeconds)
    }

    /// Sets the options of a connection between members: no delay before sending, keep-alives, and
    /// an end after `silenceMax` if the peer's machine does not respond.
    package static func apply(to channel: any Channel, silenceMax: TimeAmount) throws {
        guard let options = channel.syncOptions, channel.localAddress?.protocol != .unix else {
            return
        }
        try options.setOption(.tcpOption(.tcp_nodelay), value: 1)
        try options.setOption(.socketOption(.so_keepalive), value: 1)
        let half = max(1, Int(silenceMax.nanoseconds / 2_000_000_000))
        try options.setOption(.tcpOption(.keepIdle), value: min(half, keepIdleSecondsMax))
        try options.setOption(.tcpOption(.keepInterval), value: 1)
        try options.setOption(.tcpOption(.keepCount), value: min(half, keepCountMax))
        #if os(Linux)
            let milliseconds = Int(silenceMax.nanoseconds / 1_000_000)
            try options.setOption(.tcpOption(.userTimeout), value: milliseconds)
        #endif
    }
}

extension NIOBSDSocket.Option {
    static let reusePort = NIOBSDSocket.Option(rawValue: SO_REUSEPORT)
    static let keepIdle = NIOBSDSocket.Option(rawValue: TCP_KEEPIDLE)
    static let keepInterval = NIOBSDSocket.Option(rawValue: TCP_KEEPINTVL)
    static let keepCount = NIOBSDSocket.Option(rawValue: TCP_KEEPCNT)
    #if os(Linux)
        static let userTimeout = NIOBSDSocket.Option(rawValue: TCP_USER_TIMEOUT)
    #endif
}
