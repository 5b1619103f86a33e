internal import Cluster
package import NIOCore

/// The limits of gRPC connections. The defaults are etcd's, where it has one.
package struct GRPCSettings: Sendable {
    /// The largest request message, also after decompression: `--max-request-bytes` + 512 KiB.
    package var messageBytesMax = 2 << 20
    /// `--max-concurrent-streams`, for each connection. nil leaves only the cap on memory.
    package var streamsMax: UInt32?
    /// The limit of a request's headers, counted as HTTP/2 does.
    package var headerBytesMax = 32 << 10
    /// The cap on the open calls of one event loop, with their unread and unsent messages.
    package var memoryBytesMax = 256 << 20
    /// How far an event loop may raise its cap with request memory. A connection has only one loop,
    /// so its share would otherwise fall with their number.
    package var loanBytesMax = 0
    /// A connection may cancel this many calls at once, and a tenth of it each second.
    package var resetsMax = 20_000

    /// `--grpc-keepalive-min-time`: the shortest time between a client's pings; zero for any.
    package var pingIntervalMin = Defaults.pingIntervalMin
    /// `--grpc-keepalive-interval`: the silence after which the server pings; zero for never.
    package var keepaliveInterval = Defaults.keepaliveInterval
    /// `--grpc-keepalive-timeout`
    package var keepaliveTimeout = Defaults.keepaliveTimeout
    /// The time that a request message may take to arrive.
    package var requestTimeout = Duration.seconds(120)
    /// The longest time for which a client may read nothing of a complete response, or of its
    /// socket.
    package var unreadAnswerTimeout = Duration.seconds(60)

    /// Returns the common name in the verified certificate of a TLS connection's client. nil if the
    /// port verifies none.
    package var commonName: (@Sendable (any Channel) -> String?)?

    package var meter: CallMeter?

    package init() {}
}
