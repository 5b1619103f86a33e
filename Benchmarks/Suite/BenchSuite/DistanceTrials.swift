package import LoadGenerator

/// Throughput and latency of three members with a delay between them: `Scripts/bench distance`.
package struct DistanceTrials: Sendable {
    package var roundTripMilliseconds: [Int]
    package var connectionCounts: [Int]
    package var kinds: [BenchPlan.Kind] = [.put, .qget]
    package var load: Duration
    package var roundCount: Int

    private static let keyCount = 1000

    package init(
        roundTripMilliseconds: [Int] = [1, 30], connectionCounts: [Int], load: Duration,
        roundCount: Int
    ) {
        self.roundTripMilliseconds = roundTripMilliseconds
        (self.connectionCounts, self.load, self.roundCount) = (connectionCounts, load, roundCount)
    }

    /// The medians of the rounds of one load.
    package struct Row: Codable, Sendable, Equatable {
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

    package func run(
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
        let size = StoreSize(keys: Self.keyCount)
        let clusters = try servers.map { server throws(BenchError) in
            let cluster = try testbed.cluster(
                server, memberCount: 3, roundTrip: .milliseconds(roundTrip))
            try testbed.preload(size.puts(to: cluster.leader()))
            return cluster
        }
        let loads = kinds.flatMap { kind in connectionCounts.map { (kind: kind, count: $0) } }
        var results: [[Int]: [BenchReport]] = [:]
        let turns = Turn.all(
            of: Array(clusters.indices), loads: Array(loads.indices), roundCount: roundCount)
        for turn in turns {
            var plan = size.puts(to: try clusters[turn.cluster].leader())
            (plan.kind, plan.connectionCount) = loads[turn.load]
            (plan.limit, plan.warmup) = (.duration(load), load / 5)
            report(
                "\(servers[turn.cluster].name): \(plan.kind.rawValue), \(plan.connectionCount) "
                    + "connections, \(roundTrip) ms between members")
            results[[turn.load, turn.cluster], default: []].append(
                BenchReport(try testbed.load(plan)))
        }
        return results.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map { key, rounds in
            let latencies = rounds.compactMap(\.latencyMicroseconds)
            return Row(
                server: servers[key[1]].name, roundTripMilliseconds: roundTrip,
                benchmark: loads[key[0]].kind.rawValue, connections: loads[key[0]].count,
                requestsPerSecond: Comparison.median(rounds.map(\.requestsPerSecond)),
                p50Microseconds: Comparison.median(latencies.map(\.p50)),
                p99Microseconds: Comparison.median(latencies.map(\.p99)),
                errors: rounds.flatMap(\.errors.values).reduce(0, +))
        }
    }

    package static func table(_ rows: [Row]) -> String {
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
