import LoadGenerator

/// The tables of a result as Markdown, with links to its images.
struct SuiteReport {
    private let result: SuiteResult
    private let folder: String

    /// - Parameter folder: where the images are, relative to the page.
    init(_ result: SuiteResult, images folder: String) {
        self.result = result
        self.folder = folder
    }

    var markdown: String {
        let parts = [
            machine, comparison, image("latency", "Latency of puts against the offered rate"),
            image("connections", "Throughput against connections"),
            image("sizes", "Throughput and written bytes against value size and members"),
            "### The machine's floor", floor, "### CPU time", cpuTimes,
            image("cpu", "CPU time for each request by thread"), fanouts, "### Many keys", keys,
            image("keys", "Memory and disk against keys"),
            image("snapshots", "p99 over time while snapshots are written"),
            "### Failure of the leader", failovers, "### Other machines, by calculation",
            projections,
        ]
        return parts.filter { !$0.isEmpty }.joined(separator: "\n\n") + "\n"
    }

    /// The tables that the docs show in sections of their own, because a command of the section's
    /// name measures each of them alone.
    var sections: [(name: String, title: String, table: String)] {
        let all: [(String, String, String?)] = [
            ("restart", "Restart", result.restarts.map(RestartTrials.table)),
            ("catch-up", "Catching up", result.catchUps.map(CatchUpTrials.table)),
            ("distance", "Distant members", result.distances.map(DistanceTrials.table)),
            ("threads", "The ceiling of a larger host", result.threads.map(ThreadTrials.table)),
            ("replication", "Replication alone", result.replications.map(ReplicationTrial.table)),
        ]
        return all.compactMap { name, title, table in table.map { (name, title, $0) } }
    }

    /// The table of the section `in-use`; nil for the results of older versions.
    var inUse: String? { result.threads.flatMap(ThreadTrials.inUseTable) }

    fileprivate var headline: String {
        inUse.map { "Three members, each with writers, readers and a watcher:\n\n\($0)\n\n" } ?? ""
    }

    /// The comparison of the servers, for a terminal.
    var summary: String { "\(headline)\(machine)\n\n\(comparison)" }

    private func image(_ name: String, _ text: String) -> String {
        "![\(text)](\(folder)\(name).svg)"
    }

    static func title(_ benchmark: String) -> String {
        benchmark == "qget" ? "quorum get" : benchmark
    }

    /// Rounds a calculated rate, which is not exact.
    static func rounded(_ rate: Double) -> String {
        rate < 999_500 ? "\(decimals(rate / 1000, 0)),000" : "\(decimals(rate / 1e6, 1)) million"
    }

    private var machine: String {
        """
        \(result.machine.origin(date: result.date, command: result.command)) The servers \
        share the cores with the load generator. Each figure is the median of its rounds, and \
        brackets have the range of the rounds. Values have 128 bytes unless stated otherwise, and \
        the load goes to the leader.
        """
    }

    // MARK: Servers

    private var comparison: String {
        let servers = result.servers
        let runs = result.measurements.filter { $0.experiment == .connections }.map {
            Comparison.Run(
                server: $0.server, members: $0.members, round: $0.round, result: $0.result)
        }
        let rows = Comparison(runs: runs).rows
        var header = ["members", "connections", "load"]
        for server in servers { header += ["\(server) req/s", "p50", "p99"] }
        let ratios = servers.dropFirst().map { "\(servers[0]) to \($0)" }
        var losses: [String] = []
        let cells = rows.map { row in
            let load = Self.title(row.benchmark)
            var line = ["\(row.members)", "\(row.connections)", load]
            for server in servers {
                let cell = row.servers[server]
                line.append(cell.map { decimals($0.requestsPerSecond, 0) } ?? "")
                line.append(cell.map { BenchReport.Latency.time($0.p50Microseconds) } ?? "")
                line.append(cell.map { BenchReport.Latency.time($0.p99Microseconds) } ?? "")
            }
            for server in servers.dropFirst() {
                let ratios = row.ratios(servers[0], to: server, in: runs)
                line.append(Self.text(of: ratios))
                if !ratios.isEmpty, Comparison.median(ratios) < 1 {
                    losses.append(
                        "\(load) with \(row.connections) connections, \(row.members) member(s), "
                            + "against \(server)")
                }
            }
            return line
        }
        let verdict =
            losses.isEmpty
            ? "\(servers[0]) has the higher throughput in every row."
            : "\(servers[0]) has the lower throughput in: \(losses.joined(separator: "; "))."
        return "\(Markdown.table(header + ratios, cells))\n\n\(verdict)"
    }

    /// Returns the median, and the range if there are several ratios.
    private static func text(of ratios: [Double]) -> String {
        guard let low = ratios.min(), let high = ratios.max() else { return "" }
        let range = ratios.count > 1 ? " (\(decimals(low, 1)) to \(decimals(high, 1)))" : ""
        return decimals(Comparison.median(ratios), 2) + range
    }

    /// The median of p50 with one connection to one member.
    private func loneLatency(_ server: String, _ benchmark: String) -> Double? {
        let values = result.rounds(server, benchmark, members: 1, connections: 1)
            .compactMap(\.result.latencyMicroseconds?.p50)
        return values.isEmpty ? nil : Comparison.median(values)
    }

    private var floor: String {
        let sync = result.floor.sync
        let trip = result.floor.roundTrip
        func row(_ name: String, _ p50: Double, _ multiple: String) -> [String] {
            [name, BenchReport.Latency.time(p50), multiple]
        }
        var rows = [
            row("write of 256 bytes and fdatasync", sync.p50, ""),
            row("HTTP round trip on one core to a server that does nothing", trip.p50, ""),
        ]
        for server in result.servers {
            if let put = loneLatency(server, "put") {
                let multiple = decimals(put / max(sync.p50, 0.01), 1)
                rows.append(row("put, \(server)", put, "\(multiple) fdatasyncs"))
            }
            if let get = loneLatency(server, "get") {
                let multiple = decimals(get / max(trip.p50, 0.01), 1)
                rows.append(row("get, \(server)", get, "\(multiple) round trips"))
            }
        }
        return "The least that one request can take here, and what one connection gets:\n\n"
            + Markdown.table(["one at a time", "p50", "multiple"], rows) + stalls
    }

    private var stalls: String {
        guard let busy = result.floor.busySync else { return "" }
        return "\n\nWithout any server, p99.9 of that fdatasync is "
            + "\(BenchReport.Latency.time(result.floor.sync.p999)) on idle cores and "
            + "\(BenchReport.Latency.time(busy.p999)) on busy ones."
    }

    private var cpuTimes: String {
        let loads = [(1, "put"), (1, "get"), (1, "qget"), (3, "put"), (3, "qget")]
        let rows = loads.map { members, benchmark in
            ["\(members)", Self.title(benchmark)]
                + result.servers.map { cpuTime($0, benchmark, members: members) }
        }
        return "CPU time of all members for each request, with 64 connections:\n\n"
            + Markdown.table(["members", "load"] + result.servers, rows)
    }

    private func cpuTime(_ server: String, _ benchmark: String, members: Int) -> String {
        let times = result.rounds(server, benchmark, members: members, connections: 64).map {
            $0.cpuMicroseconds.values.reduce(0, +)
        }
        return times.isEmpty ? "" : "\(decimals(Comparison.median(times), 1)) µs"
    }

    private var fanouts: String {
        guard let fanouts = result.fanouts, !fanouts.isEmpty else { return "" }
        let rows = fanouts.map { fanout in
            let latency = fanout.result.latencyMicroseconds
            let times = [latency?.p50, latency?.p99].map { $0.map(BenchReport.Latency.time) ?? "" }
            let rate = fanout.ratePerSecond.map { "\($0)" } ?? ""
            let memory = fanout.residentBytesEach.map { "\($0) B" } ?? ""
            return ["\(fanout.watchers)", rate, fanout.server] + times
                + ["\(fanout.result.missed)", memory]
        }
        let header = [
            "streams", "puts a second", "server", "p50", "p99", "missed", "memory for each stream",
        ]
        return "### Watchers\n\nTime from a write to its event at each stream:\n\n"
            + Markdown.table(header, rows)
    }

    private var keys: String {
        var rows: [[String]] = []
        for server in result.servers {
            let sizes = result.sizes.filter { $0.server == server }
            guard let first = sizes.first, let last = sizes.last, last.keys > 0 else { continue }
            let timeline = result.timelines.first { $0.server == server }
            let p99s = timeline?.p99Microseconds.compactMap(\.self) ?? []
            rows.append([
                server, "\(last.keys)", "\(last.residentBytes >> 20) MiB",
                "\((last.residentBytes - first.residentBytes) / last.keys) B",
                "\(last.diskBytes >> 20) MiB", BenchReport.Latency.time(Comparison.median(p99s)),
                BenchReport.Latency.time(p99s.max() ?? 0),
            ])
        }
        let rate = result.timelines.first?.ratePerSecond ?? 0
        let header = [
            "server", "keys", "memory", "for each key", "disk", "median p99", "worst p99",
        ]
        return Markdown.table(header, rows)
            + "\n\np99 is taken for each half second of \(rate) puts a second, while the server "
            + "writes snapshots."
    }

    private var failovers: String {
        let rows = result.servers.compactMap { server -> [String]? in
            let times = result.failovers.filter { $0.server == server }.map(\.seconds)
            guard let longest = times.max() else { return nil }
            return [
                server, "\(times.count)", "\(decimals(Comparison.median(times), 2)) s",
                "\(decimals(longest, 2)) s",
            ]
        }
        return "Time without an acknowledged write after `kill -9` of the leader of three "
            + "(election timeout of 1 s):\n\n"
            + Markdown.table(["server", "kills", "median", "longest"], rows)
    }

    // MARK: Other machines

    /// Leaves out writes, because `ThreadTrials` measures their ceiling on three members.
    private var projections: String {
        let coreCounts = [4, 8, 32]
        let rows = ["get", "qget"].compactMap { benchmark -> [String]? in
            guard let projection = result.projection(benchmark) else { return nil }
            return [Self.title(benchmark)]
                + coreCounts.map { cores in
                    let limit = projection.limit(cores: cores)
                    return "\(Self.rounded(limit.requestsPerSecond)) (\(limit.bottleneck))"
                }
        }
        return """
            The table has the reads a second of one member, and their limit, if clients run \
            elsewhere behind a network of 10 Gb/s. It is calculated from the CPU time of each \
            thread with 256 connections: the threads of engine and log fill one core each at most, \
            and client threads share all others. It leaves out contention between the cores, so it \
            is an upper bound.

            \(Markdown.table(["load"] + coreCounts.map { "\($0) cores" }, rows))

            \(disks)
            """
    }

    private var disks: String {
        guard let server = result.servers.first, let put = loneLatency(server, "put") else {
            return ""
        }
        let rest = max(0, put - result.floor.sync.p50)
        let disks = [
            ("this one", result.floor.sync.p50), ("with power-loss protection", 25),
            ("without power-loss protection", 2000),
        ]
        let rows = disks.map { name, sync in
            [
                name, BenchReport.Latency.time(sync), BenchReport.Latency.time(rest + sync),
                Self.rounded(256e6 / (rest + 1.5 * sync)),
            ]
        }
        return
            "The disk limits writes. A request waits for the sync that runs, half of one on "
            + "average, and then for its own:\n\n"
            + Markdown.table(
                ["disk", "fdatasync", "one put", "puts a second that 256 connections can ask for"],
                rows)
    }
}

extension SuiteResult {
    /// Writes `report.md` and its images to `folder`.
    func report(in folder: String) throws(BenchError) {
        try SuitePlots(result: self).draw(in: folder)
        let report = SuiteReport(self, images: "")
        let sections = report.sections.map { "\n### \($0.title)\n\n\($0.table)\n" }.joined()
        try FileText.write(
            "# Benchmarks\n\n\(report.headline)\(report.markdown)\(sections)",
            to: "\(folder)/report.md")
    }
}
