import LoadGenerator

/// Servers in turns, loaded by gRPC: `Scripts/bench v3`. Each load gets a new cluster, because the
/// history of an earlier one would stay in it.
struct V3Comparison: Sendable {
    var trials: [V3Trial]
    var load: Duration
    var warmup: Duration
    var roundCount: Int
    var largeStore: StoreSize

    /// etcd's default of 2 GiB is too small for the large store.
    private static let flags = ["--quota-backend-bytes", "\(8 << 30)"]

    func run(
        _ servers: [ServerProgram], on testbed: Testbed, report: (String) -> Void
    ) throws(BenchError) -> V3Results {
        var results = V3Results(servers: servers.map(\.name), largeStore: largeStore)
        func add(_ sample: V3Results.Sample, _ trial: V3Trial, _ server: ServerProgram) {
            report("\(trial.rawValue), \(server.name): \(sample.text(of: trial))")
            results.add(sample, trial, server: server.name)
        }
        let small = trials.filter { !$0.needsLargeStore }
        for turn in Turn.all(of: servers, loads: small, roundCount: roundCount) {
            add(try measure(turn.load, turn.cluster, on: testbed), turn.load, turn.cluster)
        }
        for server in servers where small.count < trials.count {
            report("\(server.name): writing \(largeStore.keys) keys")
            try measureLargeStore(server, on: testbed) { add($0, $1, server) }
        }
        return results
    }

    private func measure(
        _ trial: V3Trial, _ server: ServerProgram, on testbed: Testbed
    ) throws(BenchError) -> V3Results.Sample {
        var (servers, flags) = (V3Servers([]), Self.flags)
        if trial == .kubernetes {
            let (certificate, key) = try testbed.makeCertificate()
            servers.urls = [try ServerCluster.freeSecureURL()]
            (servers.authority, servers.certificate, servers.key) = (certificate, certificate, key)
            flags += ["--cert-file", certificate, "--key-file", key]
            flags += ["--trusted-ca-file", certificate, "--client-cert-auth"]
        }
        let cluster = try ServerCluster(
            server, memberCount: trial.memberCount, otherClientURL: servers.urls.first,
            flags: flags, takesWrite: V3Probe.takesWrite)
        if servers.urls.isEmpty { servers.urls = [try leader(of: cluster).url] }
        let plan = plan(trial, servers)
        if plan.readsKeys { try testbed.preload(plan) }
        return try sample(trial, plan, cluster, on: testbed)
    }

    /// The restart comes first, directly after the last write. Later ones would find a snapshot.
    private func measureLargeStore(
        _ server: ServerProgram, on testbed: Testbed, add: (V3Results.Sample, V3Trial) -> Void
    ) throws(BenchError) {
        let cluster = try ServerCluster(server, flags: Self.flags, takesWrite: V3Probe.takesWrite)
        let servers = V3Servers([cluster.endpoints[0].url])
        try testbed.preload(plan(.restart, servers))
        if trials.contains(.restart) { add(try restart(cluster), .restart) }
        let reads = trials.filter { $0.needsLargeStore && $0 != .restart }
        for turn in Turn.all(of: [cluster], loads: reads, roundCount: roundCount) {
            add(try sample(turn.load, plan(turn.load, servers), cluster, on: testbed), turn.load)
        }
    }

    private func restart(_ cluster: ServerCluster) throws(BenchError) -> V3Results.Sample {
        cluster.kill(0)
        let start = try cluster.timeRestart(0, until: "take a write", V3Probe.takesWrite)
        let lostCount = largeStore.keys - (V3Probe.keyCount(cluster.endpoints[0]) ?? 0)
        return V3Results.Sample(
            figure: start.seconds * 1e6, peakBytes: start.peakBytes, faultsCount: abs(lostCount))
    }

    private func plan(_ trial: V3Trial, _ servers: V3Servers) -> V3Plan {
        var plan = trial.plan(servers, largeStore)
        (plan.duration, plan.warmup) = (load, warmup)
        return plan
    }

    private func sample(
        _ trial: V3Trial, _ plan: V3Plan, _ cluster: ServerCluster, on testbed: Testbed
    ) throws(BenchError) -> V3Results.Sample {
        var before = ProcessUsage()
        let report = V3Report(try testbed.load(plan, willMeasure: { before = cluster.usage }))
        let cpu = cluster.usage.since(before).cpuByThread.values.reduce(0, +)
        return V3Results.Sample(
            figure: trial == .watch
                ? report.eventLatencyMicroseconds?.p99 ?? 0 : report.requestsPerSecond,
            cpuMicroseconds: Double(cpu) / 1000 / Double(max(1, report.requests)),
            faultsCount: report.faultsCount)
    }

    private func leader(of cluster: ServerCluster) throws(BenchError) -> Endpoint {
        guard let leader = cluster.endpoints.first(where: V3Probe.isLeader) else {
            throw BenchError(
                .noLeader(urls: cluster.endpoints.map(\.url), reason: "no Status names its member"),
                advice: "Run it again on a quiet machine.")
        }
        return leader
    }
}
