internal import TextFormats

/// The settings of etcd 3 for gRPC connections. A time of zero or less switches its rule off.
package struct GRPCTuning: Equatable, Sendable {
    package let pingIntervalMin: Duration
    package let keepaliveInterval: Duration
    package let keepaliveTimeout: Duration
    /// nil for no limit.
    package let streamsMax: UInt32?

    init(_ arguments: ServerArguments) {
        pingIntervalMin = GoValue.duration(arguments.grpcKeepaliveMinTime) ?? .zero
        keepaliveInterval = GoValue.duration(arguments.grpcKeepaliveInterval) ?? .zero
        keepaliveTimeout = GoValue.duration(arguments.grpcKeepaliveTimeout) ?? .zero
        let streams = UInt32(clamping: arguments.maxConcurrentStreams)
        streamsMax = streams == 0 || streams == .max ? nil : streams
    }
}

extension FlagTable {
    static let grpcTuning: [FlagDefinition] = [
        .init(
            "grpc-keepalive-min-time", .syntax(.duration), default: "5s", .etcd3, since: "3.2",
            "The shortest time between the pings of a gRPC client without TLS; 0 for any."),
        .init(
            "grpc-keepalive-interval", .syntax(.duration), default: "2h", .etcd3, since: "3.2",
            "The silence after which a gRPC client is pinged; 0 for never."),
        .init(
            "grpc-keepalive-timeout", .syntax(.duration), default: "20s", .etcd3, since: "3.2",
            "How long a gRPC client has to answer a ping before its connection is closed."),
        .init(
            "max-concurrent-streams", .unsigned(0...UInt64(UInt32.max)), default: "4294967295",
            .etcd3, since: "3.4", "The most gRPC calls at a time on one connection."),
    ]
}
