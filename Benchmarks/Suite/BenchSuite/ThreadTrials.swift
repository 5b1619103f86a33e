import LoadGenerator
import TestSupport

/// Each thread's CPU time for one write, on three members: `Scripts/bench threads`.
///
/// Client threads can be multiplied. So the busiest of the others is the ceiling on a host with
/// enough cores, and two cores are enough to find it.
struct ThreadTrials: Sendable {
    enum Load: String, CaseIterable, Codable, Sendable {
        case v3Put = "v3-put", v2Put = "v2-put", update

        var title: String {
            switch self {
            case .v3Put: "v3 put, 256 B"
            case .v2Put: "v2 put, 256 B"
            case .update: "Kubernetes' update, 2750 B"
            }
        }
    }

    var loads = Load.allCases
    var duration: Duration
    var roundCount: Int
    var keyCount = 100_000

    /// Microseconds for one write, by the name of the thread.
    struct Row: Codable, Sendable, Equatable {
        var server: String
        var load: Load
        var leader: [String: Double]
        var follower: [String: Double]

        /// Writes a second; 0 if no time was seen.
        var ceiling: Double {
            let serial = [leader, follower].joined().filter { $0.key != clientThreads }
            return serial.map(\.value).max().flatMap { $0 > 0 ? 1e6 / $0 : nil } ?? 0
        }
    }

    private static let (connectionCount, depth) = (8, 64)
    private static let flags = ["--client-threads", "2", "--quota-backend-bytes", "\(8 << 30)"]
    private static let (engineThread, logThread) = ("kvd-engine", "kvd-wal")
    private static let clientThreads = "kvd-client"

    /// Returns the medians of the rounds.
    func run(
        _ servers: [ServerProgram], on testbed: Testbed, report: (String) -> Void
    ) throws(BenchError) -> [Row] {
        var rows: [Row] = []
        for turn in Turn.all(of: servers, loads: loads, roundCount: roundCount) {
            report("\(turn.cluster.name): \(turn.load.title), round \(turn.round)")
            rows.append(try measure(turn.load, turn.cluster, on: testbed))
        }
        return loads.flatMap { load in
            servers.map { server in
                let own = rows.filter { $0.load == load && $0.server == server.name }
                return Row(
                    server: server.name, load: load, leader: Self.medians(own.map(\.leader)),
                    follower: Self.medians(own.map(\.follower)))
            }
        }
    }

    private static func medians(_ rounds: [[String: Double]]) -> [String: Double] {
        Set(rounds.flatMap(\.keys)).reduce(into: [:]) { medians, name in
            medians[name] = Comparison.median(rounds.map { $0[name] ?? 0 })
        }
    }

    /// Each load gets a new cluster, because the history of an earlier one would stay in it.
    private func measure(
        _ load: Load, _ server: ServerProgram, on testbed: Testbed
    ) throws(BenchError) -> Row {
        let cluster = try ServerCluster(server, memberCount: 3, flags: Self.flags)
        let endpoint = try cluster.leader()
        let leader = cluster.endpoints.firstIndex { $0.url == endpoint.url } ?? 0
        let ids = [leader, (leader + 1) % 3].map { cluster.members[$0].process.id }
        var (before, first) = ([ProcessUsage](), Result<Int, BenchError>.success(0))
        try send(plan(load, to: endpoint), on: testbed) {
            before = ids.map { ProcessUsage([$0]) }
            first = Result { () throws(BenchError) in try writeCount(load, at: endpoint) }
        }
        let used = zip(ids, before).map { ProcessUsage([$0]).since($1).cpuByThread }
        let count = max(1, try writeCount(load, at: endpoint) - first.get())
        let times = used.map { $0.mapValues { Double($0) / 1000 / Double(count) } }
        return Row(server: server.name, load: load, leader: times[0], follower: times[1])
    }

    /// - Parameter willMeasure: is called when all keys exist.
    private func send(
        _ plan: some LoadPlan, on testbed: Testbed, willMeasure: () -> Void
    ) throws(BenchError) {
        try testbed.preload(plan)
        _ = try testbed.load(plan, willMeasure: willMeasure)
    }

    private func plan(_ load: Load, to leader: Endpoint) -> any LoadPlan {
        guard load != .v2Put else {
            var plan = StoreSize(keys: keyCount, valueSizeBytes: 256).puts(to: [leader])
            (plan.connectionCount, plan.pipelineDepth) = (Self.connectionCount, Self.depth)
            plan.limit = .duration(duration)
            return plan
        }
        var plan = V3Plan(load == .v3Put ? .put : .update, V3Servers([leader.url]))
        (plan.connectionCount, plan.depth) = (Self.connectionCount, Self.depth)
        (plan.keyCount, plan.valueSizeBytes) = (keyCount, load == .v3Put ? 256 : 2750)
        plan.duration = duration
        return plan
    }

    /// The server counts, because a compare can fail.
    private func writeCount(_ load: Load, at leader: Endpoint) throws(BenchError) -> Int {
        let metric = "etcd_debugging_mvcc_current_revision "
        let response = try leader.request("GET", load == .v2Put ? "/v2/keys/ready" : "/metrics")
        let line = response.text.split(separator: "\n").first { $0.hasPrefix(metric) }
        let count = line?.dropFirst(metric.count) ?? response["X-Etcd-Index"]?[...]
        guard let count = count.flatMap({ Double($0) }) else {
            throw BenchError(
                .program(leader.url, reason: "it does not count its writes"),
                advice: "Measure kvd 0.3.0 or a later one.")
        }
        return Int(count)
    }

    static func table(_ rows: [Row]) -> String {
        let header = [
            "load", "server", "member", "`\(engineThread)`", "client threads", "`\(logThread)`",
            "others", "ceiling",
        ]
        let cells = rows.flatMap { row -> [[String]] in
            let ceiling = decimals((row.ceiling / 1000).rounded() * 1000, 0) + "/s"
            return [
                [row.load.title, row.server, "leader"] + columns(row.leader) + [ceiling],
                ["", "", "follower"] + columns(row.follower) + [""],
            ]
        }
        return Markdown.table(header, cells)
    }

    private static func columns(_ times: [String: Double]) -> [String] {
        let named = [engineThread, clientThreads, logThread]
        let others = times.filter { !named.contains($0.key) }.values.reduce(0, +)
        return (named.map { times[$0] ?? 0 } + [others]).map { decimals($0, 1) + " µs" }
    }
}
