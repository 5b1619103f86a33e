import LoadGenerator

/// What another machine would give, calculated from the CPU time that each thread needs for a
/// request.
///
/// A thread that exists once uses at most one core. Client threads share their work, so only the
/// cores limit them. The throughput is the lowest of these limits.
struct Projection: Sendable, Equatable {
    struct Limit: Sendable, Equatable {
        var requestsPerSecond: Double
        /// The resource that is busy first.
        var bottleneck: String
    }

    /// Microseconds for each request, by thread.
    let costs: [String: Double]
    /// The larger of what a request receives and sends, with TCP's and Ethernet's headers.
    let wireBytes: Double

    private static let networkBytesPerSecond = 10e9 / 8
    /// Ethernet with its gap, IP and TCP with time stamps.
    static let packetHeaderBytes = 90.0

    /// Whether every request waits for this one thread. Snapshots become rarer when their threads
    /// fall behind.
    private static func isSerial(_ thread: String) -> Bool {
        !["client", "idle", "snapshot"].contains { thread.contains($0) }
    }

    func limit(cores: Int) -> Limit {
        var limit = Limit(
            requestsPerSecond: 1e6 * Double(cores) / max(costs.values.reduce(0, +), 0.001),
            bottleneck: "all cores")
        for (thread, cost) in costs.sorted(by: { $0.key < $1.key })
        where Self.isSerial(thread) && cost > 0 && 1e6 / cost < limit.requestsPerSecond {
            limit = Limit(requestsPerSecond: 1e6 / cost, bottleneck: thread)
        }
        let network = Self.networkBytesPerSecond / max(wireBytes, 1)
        if network < limit.requestsPerSecond {
            limit = Limit(requestsPerSecond: network, bottleneck: "10 Gb/s network")
        }
        return limit
    }
}

extension SuiteResult {
    /// The projection for a load of 256 connections to the first server, from the run with separate
    /// client threads if there is one.
    func projection(_ benchmark: String) -> Projection? {
        guard let server = servers.first else { return nil }
        let runs = measurements.filter {
            $0.server == server && $0.members == 1 && $0.result.benchmark == benchmark
                && $0.result.config.connections == 256 && $0.result.requests > 0
        }
        guard let run = runs.last(where: { $0.experiment == .threads }) ?? runs.last else {
            return nil
        }
        let count = Double(run.result.requests)
        let bytes = Double(max(run.result.bytesSent, run.result.bytesReceived)) / count
        return Projection(
            costs: run.cpuMicroseconds, wireBytes: bytes + Projection.packetHeaderBytes)
    }
}
