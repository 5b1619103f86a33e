internal import FoundationEssentials

/// The measurements of `Scripts/bench compare`: the same load on two servers, in several rounds.
package struct Comparison: Sendable {
    /// A line of the script's output file.
    package struct Run: Codable, Sendable, Equatable {
        package var server: String
        package var members: Int
        package var round: Int
        package var result: BenchReport

        package init(server: String, members: Int, round: Int, result: BenchReport) {
            (self.server, self.members, self.round, self.result) = (server, members, round, result)
        }
    }

    /// The medians of a server's runs with the same load.
    package struct Cell: Codable, Sendable, Equatable {
        package var requestsPerSecond: Double
        package var p50Microseconds: Double
        package var p99Microseconds: Double
        package var errors: Int
        package var runs: Int
    }

    /// The results of one load on all servers.
    package struct Row: Codable, Sendable, Equatable {
        package var members: Int
        package var connections: Int
        package var benchmark: String
        package var servers: [String: Cell]
        /// The first server's throughput divided by the second's: the median of the rounds.
        package var ratio: Double?
    }

    private struct File: Codable {
        var machine: String
        /// In the order of the ratio: the first divided by the second.
        var servers: [String]
        var rows: [Row]
        var runs: [Run]
    }

    package let runs: [Run]
    /// In the order of their first run.
    package let servers: [String]
    package let rows: [Row]

    package init(runs: [Run]) {
        self.runs = runs
        var servers: [String] = []
        for run in runs where !servers.contains(run.server) { servers.append(run.server) }
        self.servers = servers
        var rows: [Row] = []
        for run in runs where !rows.contains(where: { $0.isOf(run) }) {
            var row = Row(
                members: run.members, connections: run.result.config.connections,
                benchmark: run.result.benchmark, servers: [:])
            for server in servers {
                row.servers[server] = Cell(
                    runs.filter { row.isOf($0) && $0.server == server }.map(\.result))
            }
            let ratios =
                servers.count == 2 ? row.ratios(servers[0], to: servers[1], in: runs) : []
            if !ratios.isEmpty { row.ratio = (Self.median(ratios) * 100).rounded() / 100 }
            rows.append(row)
        }
        self.rows = rows
    }

    /// Reads lines of JSON. Throws `.badResults`.
    package init(file: String) throws(BenchError) {
        func bad(_ reason: String) -> BenchError {
            BenchError(.badResults(file: file, reason: reason), advice: "Run the comparison again.")
        }
        guard let text = try? String(contentsOfFile: file, encoding: .utf8) else {
            throw bad("it cannot be read")
        }
        var runs: [Run] = []
        for (number, line) in text.split(separator: "\n").enumerated() {
            guard let run = try? JSONDecoder().decode(Run.self, from: Data(line.utf8)) else {
                throw bad("line \(number + 1) is not a run")
            }
            runs.append(run)
        }
        guard !runs.isEmpty else { throw bad("it is empty") }
        self.init(runs: runs)
    }

    /// Writes rows and runs as one JSON object.
    package func write(to path: String, machine: String) throws(BenchError) {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .prettyPrinted, .withoutEscapingSlashes]
        let file = File(machine: machine, servers: servers, rows: rows, runs: runs)
        do {
            try encoder.encode(file).write(to: URL(filePath: path))
        } catch {
            throw BenchError(
                .badResults(file: path, reason: "it cannot be written (\(error))"),
                advice: "Choose another file with --out.")
        }
    }

    /// The medians and the ratio of the throughputs as a text table.
    package var table: String {
        var header = "members  conns  load "
        for server in servers {
            header += "│" + "\(server) req/s".aligned(to: 16) + "p50".aligned(to: 10)
            header += "p99".aligned(to: 10) + " "
        }
        var lines = [servers.count == 2 ? header + "│ ratio" : header]
        for row in rows {
            var line = "\(row.members)".aligned(to: 7) + "\(row.connections)".aligned(to: 7)
            line += "  " + row.benchmark.padded(to: 5)
            for server in servers { line += "│" + Self.text(row.servers[server]) + " " }
            if let ratio = row.ratio { line += "│ " + decimals(ratio, 2).aligned(to: 5) }
            lines.append(line)
        }
        return lines.joined(separator: "\n")
    }

    private static func text(_ cell: Cell?) -> String {
        guard let cell else { return "–".aligned(to: 36) }
        let mark = cell.errors > 0 ? "!" : ""
        return (mark + decimals(cell.requestsPerSecond, 0)).aligned(to: 16)
            + BenchReport.Latency.time(cell.p50Microseconds).aligned(to: 10)
            + BenchReport.Latency.time(cell.p99Microseconds).aligned(to: 10)
    }
}

extension Comparison.Row {
    /// Returns the ratio of throughputs within each round, where the machine had the same speed.
    package func ratios(_ one: String, to other: String, in runs: [Comparison.Run]) -> [Double] {
        let runs = runs.filter(isOf)
        return runs.filter { $0.server == one }.compactMap { run in
            let partner = runs.first { $0.server == other && $0.round == run.round }
            guard let rate = partner?.result.requestsPerSecond, rate > 0 else { return nil }
            return run.result.requestsPerSecond / rate
        }
    }

    fileprivate func isOf(_ run: Comparison.Run) -> Bool {
        members == run.members && connections == run.result.config.connections
            && benchmark == run.result.benchmark
    }
}

extension Comparison.Cell {
    /// Returns nil if there are no reports.
    init?(_ reports: [BenchReport]) {
        guard !reports.isEmpty else { return nil }
        requestsPerSecond = Comparison.median(reports.map(\.requestsPerSecond))
        p50Microseconds = Comparison.median(reports.compactMap(\.latencyMicroseconds?.p50))
        p99Microseconds = Comparison.median(reports.compactMap(\.latencyMicroseconds?.p99))
        errors = reports.reduce(0) { $0 + $1.errors.values.reduce(0, +) }
        runs = reports.count
    }
}

extension Comparison {
    /// Returns the middle value, the mean of the two middle values, or 0 if there are none.
    package static func median(_ values: [Double]) -> Double {
        let sorted = values.sorted()
        guard !sorted.isEmpty else { return 0 }
        let middle = sorted.count / 2
        return sorted.count % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2
    }
}
