import LoadGenerator

/// Throughput and latency of three members with a delay between them: `Scripts/bench distance`.
struct DistanceTrials: Sendable {
    var roundTripMilliseconds = [1, 30]
    var connectionCounts: [Int]
    var kinds: [BenchPlan.Kind] = [.put, .qget]
    var load: Duration
    var roundCount: Int

    /// The medians of the rounds of one load.
    struct Row: Codable, Sendable, Equatable {
        var server: String
        var roundTripMilliseconds: Int
        var benchmark: String
        var connections: Int
        var requestsPerSecond: Double
        var p50Microseconds: Double
        var p99Microseconds: Double
        /// The sum of all rounds.
        var errors: Int
    }

    func run(
        _ servers: [ServerProgram], on testbed: Testbed, report: (String) -> Void
    ) throws(BenchError) -> [Row] {
        var rows: [Row] = []
        for time in roundTripMilliseconds {
            rows += try compare(servers, roundTrip: time, on: testbed, report: report)
        }
        return rows
    }

    private func compare(
        _ servers: [ServerProgram], roundTrip: Int, on testbed: Testbed, report: (String) -> Void
    ) throws(BenchError) -> [Row] {
        let comparison = ServerComparison(
            loads: kinds.flatMap { kind in connectionCounts.map { (kind, $0) } }, load: load,
            warmup: load / 5, roundCount: roundCount, size: StoreSize(keys: 1000), memberCount: 3,
            roundTrip: .milliseconds(roundTrip))
        let runs = try comparison.run(
            servers, on: testbed,
            willLoad: { server, plan in
                report(
                    "\(server.name): \(plan.kind.rawValue), \(plan.connectionCount) connections, "
                        + "\(roundTrip) ms between members")
            })
        return Comparison(runs: runs).rows.flatMap { row in
            servers.compactMap { server -> Row? in
                guard let cell = row.servers[server.name] else { return nil }
                return Row(
                    server: server.name, roundTripMilliseconds: roundTrip, benchmark: row.benchmark,
                    connections: row.connections, requestsPerSecond: cell.requestsPerSecond,
                    p50Microseconds: cell.p50Microseconds, p99Microseconds: cell.p99Microseconds,
                    errors: cell.errors)
            }
        }
    }

    static func table(_ rows: [Row]) -> String {
        let header = [
            "round trip", "load", "connections", "server", "req/s", "p50", "p99", "errors",
        ]
        let cells = rows.map { row -> [String] in
            [
                "\(row.roundTripMilliseconds) ms", SuiteReport.title(row.benchmark),
                "\(row.connections)", row.server, decimals(row.requestsPerSecond, 0),
                BenchReport.Latency.time(row.p50Microseconds),
                BenchReport.Latency.time(row.p99Microseconds), "\(row.errors)",
            ]
        }
        return Markdown.table(header, cells)
    }
}
