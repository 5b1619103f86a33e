import LoadGenerator
import TestSupport

/// Each thread's CPU time for one write, on three members: `Scripts/bench threads`.
///
/// Client threads can be multiplied. So the busiest of the others is the ceiling on a host with
/// enough cores, and two cores are enough to find it.
struct ThreadTrials: Sendable {
    enum Load: String, CaseIterable, Codable, Sendable {
        case putInUse = "put-in-use", updateInUse = "update-in-use", v2InUse = "v2-in-use"
        case v3Put = "v3-put", v2Put = "v2-put", update

        /// See `ClusterUse`.
        static let inUse: [Load] = [.putInUse, .updateInUse, .v2InUse]

        var isInUse: Bool { Self.inUse.contains(self) }
        var isV2: Bool { self == .v2Put || self == .v2InUse }
        var valueSizeBytes: Int { self == .update || self == .updateInUse ? 2750 : 256 }

        var title: String {
            switch self {
            case .putInUse: "v3 put in use, 256 B"
            case .updateInUse: "Kubernetes' update in use, 2750 B"
            case .v2InUse: "v2 put in use, 256 B"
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

    struct Row: Codable, Sendable, Equatable {
        var server: String
        var load: Load
        /// Microseconds for one write, by the name of the thread. Empty unless the server is a kvd.
        var leader: [String: Double] = [:]
        /// The follower with the lower ceiling.
        var follower: [String: Double] = [:]
        /// nil in the results of older versions, as is `cpuMicroseconds`.
        var writesPerSecond: Double?
        /// The time of all members for one write.
        var cpuMicroseconds: Double?
        /// nil for a load without readers.
        var readsPerSecond: Double?

        var serialMicroseconds: Double {
            max(ThreadTrials.serialTime(leader), ThreadTrials.serialTime(follower))
        }
    }

    private static let (connectionCount, depth) = (8, 64)
    static let clientThreads = "kvd-client"

    /// Returns the time of the busiest thread that cannot be multiplied.
    private static func serialTime(_ times: [String: Double]) -> Double {
        times.filter { $0.key != clientThreads }.values.max() ?? 0
    }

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
                    follower: Self.medians(own.map(\.follower)),
                    writesPerSecond: Self.median(own.compactMap(\.writesPerSecond)),
                    cpuMicroseconds: Self.median(own.compactMap(\.cpuMicroseconds)),
                    readsPerSecond: Self.median(own.compactMap(\.readsPerSecond)))
            }
        }
    }

    private static func median(_ rounds: [Double]) -> Double? {
        rounds.isEmpty ? nil : Comparison.median(rounds)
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
        let isKvd = server.takesClientThreads()
        let flags = isKvd ? ["--client-threads", "2"] : ["--enable-v2"]
        let cluster = try ServerCluster(
            server, memberCount: 3, flags: flags + ["--quota-backend-bytes", "\(8 << 30)"])
        defer { withExtendedLifetime(cluster) {} }
        var row = try measure(load, in: cluster, on: testbed)
        // The threads of etcd all have one name.
        if !isKvd { (row.leader, row.follower) = ([:], [:]) }
        return row
    }

    private func measure(
        _ load: Load, in cluster: ServerCluster, on testbed: Testbed
    ) throws(BenchError) -> Row {
        let leader = try cluster.leader()
        guard load.isInUse else {
            let writes = plan(load, to: leader)
            try testbed.preload(writes)
            return try send(writes, of: load, to: cluster, leader: leader, on: testbed)
        }
        let use = ClusterUse(
            load: load, members: cluster.endpoints, leader: leader, keyCount: keyCount,
            duration: duration)
        var row = Row(server: cluster.server.name, load: load)
        let readRate = try use.run(on: testbed) { (writes: any LoadPlan) throws(BenchError) in
            row = try send(writes, of: load, to: cluster, leader: leader, on: testbed)
        }
        row.readsPerSecond = readRate
        return row
    }

    /// Measures until the watchers have their last event, so that a backlog is no gain.
    private func send(
        _ plan: some LoadPlan, of load: Load, to cluster: ServerCluster, leader: Endpoint,
        on testbed: Testbed
    ) throws(BenchError) -> Row {
        let name = cluster.server.name
        let position = cluster.endpoints.firstIndex(of: leader) ?? 0
        let ids = (0..<3).map { cluster.members[(position + $0) % 3].process.id }
        var (before, first) = ([ProcessUsage](), Result<Int, BenchError>.success(0))
        var start: Nanoseconds = 0
        let outcome = try testbed.load(
            plan,
            willMeasure: {
                before = ids.map { ProcessUsage([$0]) }
                start = MonotonicClock.now()
                first = Result { () throws(BenchError) in try writeCount(load, at: leader) }
            })
        let seconds = Double(MonotonicClock.now() - start) / 1e9
        let used = zip(ids, before).map { ProcessUsage([$0]).since($1) }
        if load.isInUse { try outcome.recorder.requireNoFaults(of: "\(load.rawValue) on \(name)") }
        let count = Double(max(1, try writeCount(load, at: leader) - first.get()))
        let times = used.map { $0.cpuByThread.mapValues { Double($0) / 1000 / count } }
        let cpuSeconds: Double = used.map(\.cpuSeconds).reduce(0, +)
        return Row(
            server: name, load: load, leader: times[0],
            follower: Self.serialTime(times[1]) < Self.serialTime(times[2]) ? times[2] : times[1],
            writesPerSecond: count / seconds, cpuMicroseconds: cpuSeconds * 1e6 / count)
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
        (plan.keyCount, plan.valueSizeBytes) = (keyCount, load.valueSizeBytes)
        plan.duration = duration
        return plan
    }

    /// The server counts, because a compare can fail.
    private func writeCount(_ load: Load, at leader: Endpoint) throws(BenchError) -> Int {
        let metric = "etcd_debugging_mvcc_current_revision "
        let response = try leader.request("GET", load.isV2 ? "/v2/keys/ready" : "/metrics")
        let line = response.text.split(separator: "\n").first { $0.hasPrefix(metric) }
        let count = line?.dropFirst(metric.count) ?? response["X-Etcd-Index"]?[...]
        guard let count = count.flatMap({ Double($0) }) else {
            throw BenchError(
                .program(leader.url, reason: "it does not count its writes"),
                advice: "Measure kvd 0.3.0 or a later one.")
        }
        return Int(count)
    }
}
