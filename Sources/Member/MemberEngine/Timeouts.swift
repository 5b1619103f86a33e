import Platform

/// The engine's intervals, in nanoseconds.
struct Timeouts {
    /// The interval between SYNC commands, as in etcd.
    static let sync: Int64 = 500_000_000
    /// The interval between SYNC commands while no client and no expiration needs them. An idle
    /// leader writes none.
    static let idleSync: Int64 = 10_000_000_000

    let heartbeat: Int64
    let election: Int64
    let request: Int64

    init(_ configuration: EngineConfiguration) {
        heartbeat = configuration.heartbeatInterval.inNanoseconds
        election = configuration.electionTimeout.inNanoseconds
        request = configuration.requestTimeout.inNanoseconds
    }
}
