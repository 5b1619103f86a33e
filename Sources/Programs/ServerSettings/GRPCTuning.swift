/// The settings of etcd 3 for gRPC connections. A time of zero or less switches its rule off.
package struct GRPCTuning: Equatable, Sendable {
    package let pingIntervalMin: Duration
    package let keepaliveInterval: Duration
    package let keepaliveTimeout: Duration
    /// nil for no limit.
    package let streamsMax: UInt32?

    init(_ values: FlagValues) {
        pingIntervalMin = values.grpcKeepaliveMinTime ?? .zero
        keepaliveInterval = values.grpcKeepaliveInterval ?? .zero
        keepaliveTimeout = values.grpcKeepaliveTimeout ?? .zero
        let streams = UInt32(clamping: values.maxConcurrentStreams)
        streamsMax = streams == 0 || streams == .max ? nil : streams
    }
}
