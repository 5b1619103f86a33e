import Glibc
import LoadGenerator
import Platform

/// Measures all servers in turns and collects a `SuiteResult`.
final class Suite {
    private let servers: [ServerProgram]
    private let testbed: Testbed
    private let settings: SuiteSettings
    private let report: (String) -> Void
    private let generatorThreadCount: Int
    private(set) var result: SuiteResult
    private var histograms: [RawHistogram] = []

    /// Puts are last, because their snapshots would be charged to the reads after them.
    private static let kinds = [BenchPlan.Kind.get, .qget, .put]
    private static let connectionCount = 64
    /// Connections of the loads that cluster sizes are compared with.
    private static let clusterConnectionCounts = [1, 64, 256]
    private static let keyCount = 10_000
    /// In the first, an event reaches all watchers before the next one is written. In the second,
    /// a server keeps up only if events share a send.
    private static let watchLoads = [
        WatchLoad(watchers: 5000, rate: 4, showsMemory: true),
        WatchLoad(watchers: 100, rate: 1000, showsMemory: false),
    ]
    /// Bounds the memory of a server that keeps large values.
    private static let valueBytesMax = 64 << 20

    private struct WatchLoad {
        let watchers: Int
        let rate: Int
        /// Many writes would hide the memory of few watchers.
        let showsMemory: Bool
    }

    /// - Parameters:
    ///   - command: what the user typed, for the result.
    ///   - report: gets a line about what is measured next.
    init(
        _ servers: [ServerProgram], settings: SuiteSettings, command: String, testbed: Testbed,
        report: @escaping (String) -> Void
    ) throws(BenchError) {
        self.servers = servers
        self.testbed = testbed
        self.settings = settings
        self.report = report
        // The servers get most of the cores.
        generatorThreadCount = max(1, Processors.usableCount / 4)
        report("the machine: fdatasync and loopback round trip")
        result = SuiteResult(
            machine: MachineFacts(folder: testbed.folder),
            date: MachineFacts.today, command: command,
            servers: servers.map(\.name), floor: try MachineFloor(testbed, duration: settings.load))
    }

    func run() throws(BenchError) {
        let start = MonotonicClock.now()
        let trialServers = Array(servers.prefix(settings.trialServersMax))
        result.threads = try settings.inUse.run(trialServers, on: testbed, report: report)
        for members in settings.memberCounts { try compare(members) }
        for server in servers { try measureValueSizes(server) }
        for server in servers { try measureFailover(server) }
        for load in Self.watchLoads {
            for server in servers { try measureFanout(server, load) }
        }
        for server in servers { try measureManyKeys(server) }
        try runTrials(trialServers)
        if let kvd = servers.first { try measureThreads(kvd) }
        result.elapsedSeconds = (Double(MonotonicClock.now() - start) / 1e9).rounded()
    }

    /// Writes `results.json` and `histograms.json`.
    func write(to folder: String) throws(BenchError) {
        try result.write(to: folder)
        try FileText.write(jsonLine(histograms), to: "\(folder)/histograms.json")
    }

    // MARK: Experiments

    /// Machines change their speed within seconds. So all servers stay up, and take each load
    /// directly after one another.
    private func compare(_ memberCount: Int) throws(BenchError) {
        let clusters = try servers.map { server throws(BenchError) in
            try preloadedCluster(server, memberCount)
        }
        for kind in Self.kinds {
            try compareConnections(clusters, kind, connectionCounts(kind, memberCount))
        }
        if memberCount == 1 { try compareRates(clusters) }
    }

    private func connectionCounts(_ kind: BenchPlan.Kind, _ memberCount: Int) -> [Int] {
        switch (kind, memberCount) {
        case (_, 1): settings.connectionCounts
        case (.put, 2...3): Self.clusterConnectionCounts
        // Clusters of more than three are rare: one load shows the trend.
        case (.qget, 2...3), (.put, _): [Self.connectionCount]
        default: []
        }
    }

    private func compareConnections(
        _ clusters: [ServerCluster], _ kind: BenchPlan.Kind, _ counts: [Int]
    ) throws(BenchError) {
        for turn in Turn.all(of: clusters, loads: counts, roundCount: settings.roundCount) {
            try measure(turn.cluster, .connections, kind, round: turn.round) {
                $0.connectionCount = turn.load
                $0.limit = .duration(settings.roundLoad)
            }
        }
    }

    private func compareRates(_ clusters: [ServerCluster]) throws(BenchError) {
        let turns = Turn.all(
            of: clusters, loads: settings.ratePercents, roundCount: settings.rateRoundCount)
        for turn in turns {
            let capacity = Int(capacity(of: turn.cluster.server))
            try measure(turn.cluster, .rate, .put, round: turn.round) {
                $0.ratePerSecond = max(1, capacity * turn.load / 100)
                $0.limit = .duration(settings.rateLoad)
            }
        }
    }

    private func measureValueSizes(_ server: ServerProgram) throws(BenchError) {
        let cluster = try preloadedCluster(server)
        for size in settings.valueSizes {
            try measure(cluster, .valueSize, .put) {
                $0.valueSizeBytes = size
                $0.keyCount = min(Self.keyCount, Self.valueBytesMax / size)
                $0.prefix = "bench-\(size)"
            }
        }
    }

    /// The median throughput of puts with 64 connections to one member.
    private func capacity(of server: ServerProgram) -> Double {
        Comparison.median(
            result.rounds(server.name, "put", members: 1, connections: Self.connectionCount)
                .map(\.result.requestsPerSecond))
    }

    private func measureFailover(_ server: ServerProgram) throws(BenchError) {
        let cluster = try ServerCluster(server, memberCount: 3)
        for number in 1...settings.failoverCount {
            report("\(server.name): kill -9 of the leader, \(number) of \(settings.failoverCount)")
            let leader = try cluster.leader()
            guard let index = cluster.endpoints.firstIndex(of: leader) else { continue }
            let seconds = try Failover.measure(cluster, killing: index, with: testbed)
            result.failovers.append(.init(server: server.name, seconds: seconds))
            try cluster.restart(index)
        }
    }

    private func measureFanout(_ server: ServerProgram, _ load: WatchLoad) throws(BenchError) {
        let (watchers, rate) = (load.watchers, load.rate)
        report("\(server.name): \(watchers) watchers, \(rate) puts a second")
        let cluster = try ServerCluster(server)
        var plan = BenchPlan(.watch, cluster.endpoints)
        (plan.watcherCount, plan.ratePerSecond, plan.connectionCount) = (watchers, rate, 8)
        plan.warmup = .seconds(1)
        plan.limit = .duration(settings.load * 3)
        let before = cluster.usage.residentBytes
        var peak = before
        let outcome = try testbed.load(plan) { _ in peak = max(peak, cluster.usage.residentBytes) }
        guard let watch = BenchReport(outcome).watch else { return }
        let fanout = SuiteResult.Fanout(
            server: server.name, watchers: watchers, ratePerSecond: rate,
            residentBytesEach: load.showsMemory ? (peak - before) / watchers : nil, result: watch)
        result.fanouts = (result.fanouts ?? []) + [fanout]
    }

    private func measureManyKeys(_ server: ServerProgram) throws(BenchError) {
        report("\(server.name): memory and disk up to \(settings.keyCount) keys")
        let cluster = try ServerCluster(server)
        var plan = StoreSize(keys: settings.keyCount).puts(to: cluster.endpoints)
        addSize(of: cluster, keys: 0)
        try testbed.preload(plan) { [self] in addSize(of: cluster, keys: $0.successCount) }
        addSize(of: cluster, keys: settings.keyCount)

        // The same for all servers, and such that the slowest keeps up but for its snapshots.
        let slowest = servers.map(capacity(of:)).min() ?? 0
        let rate = max(100, Int(slowest * 0.4 / 100) * 100)
        let interval = Duration.milliseconds(500)
        report("\(server.name): \(rate) puts a second with \(settings.keyCount) keys")
        plan.ratePerSecond = rate
        plan.limit = .duration(settings.snapshotLoad)
        plan.timelineInterval = interval
        let timeline = try testbed.load(plan).recorder.timeline
        result.timelines.append(
            .init(
                server: server.name, ratePerSecond: rate, intervalSeconds: interval.inSeconds,
                p99Microseconds: timeline.map { BenchReport.Latency($0)?.p99 }))
    }

    private func runTrials(_ servers: [ServerProgram]) throws(BenchError) {
        result.restarts = try settings.restarts.run(servers, on: testbed, report: report)
        result.catchUps = try settings.catchUps.run(servers, on: testbed, report: report)
        result.distances = try settings.distances.run(servers, on: testbed, report: report)
        let kvd = Array(servers.prefix(1))
        let threads = try settings.threads?.run(kvd, on: testbed, report: report)
        result.threads?.append(contentsOf: threads ?? [])
        result.replications = try (settings.replication?.run()).map { [$0] }
    }

    private func addSize(of cluster: ServerCluster, keys: Int) {
        result.sizes.append(
            .init(
                server: cluster.server.name, keys: keys, residentBytes: cluster.usage.residentBytes,
                diskBytes: ProcessUsage.diskBytes(cluster.members[0].dataDir)))
    }

    /// On few processors kvd serves clients on the engine's thread, which hides what each part
    /// costs. Two client threads show it.
    private func measureThreads(_ kvd: ServerProgram) throws(BenchError) {
        guard kvd.takesClientThreads() else { return }
        let cluster = try preloadedCluster(kvd, flags: ["--client-threads", "2"])
        for kind in Self.kinds {
            try measure(cluster, .threads, kind) { $0.connectionCount = 256 }
        }
    }

    // MARK: One measurement

    private func preloadedCluster(
        _ server: ServerProgram, _ memberCount: Int = 1, flags: [String] = []
    ) throws(BenchError) -> ServerCluster {
        report("\(server.name): start of \(memberCount) member\(memberCount == 1 ? "" : "s")")
        return try testbed.cluster(
            server, holding: StoreSize(keys: Self.keyCount), memberCount: memberCount, flags: flags)
    }

    private func measure(
        _ cluster: ServerCluster, _ experiment: SuiteResult.Measurement.Experiment,
        _ kind: BenchPlan.Kind, round: Int = 1, adjust: (inout BenchPlan) -> Void
    ) throws(BenchError) {
        var plan = BenchPlan(kind, [try cluster.leader()])
        plan.connectionCount = Self.connectionCount
        plan.keyCount = Self.keyCount
        plan.warmup = settings.warmup
        plan.limit = .duration(settings.load)
        adjust(&plan)
        plan.threadCount = min(generatorThreadCount, plan.connectionCount)
        report("\(cluster.server.name): \(Self.text(plan, members: cluster.members.count))")
        let before = cluster.usage
        let outcome = try testbed.load(plan)
        let used = cluster.usage.since(before)
        let count = Double(max(1, outcome.successCountWithWarmup))
        histograms.append(
            RawHistogram(
                measurement: result.measurements.count, outcome.recorder.allLatencies))
        result.measurements.append(
            .init(
                experiment: experiment, server: cluster.server.name,
                members: cluster.members.count, round: round, result: BenchReport(outcome),
                cpuMicroseconds: used.cpuByThread.mapValues {
                    (Double($0) / count / 10).rounded() / 100
                }.filter { $0.value > 0 },
                writtenBytes: (Double(used.writtenBytes) / count).rounded()))
    }

    private static func text(_ plan: BenchPlan, members: Int) -> String {
        var text = "\(plan.kind.rawValue), \(plan.connectionCount) connections"
        if let rate = plan.ratePerSecond { text += ", \(rate) a second" }
        if plan.valueSizeBytes != 128 { text += ", \(plan.valueSizeBytes)-byte values" }
        return members == 1 ? text : "\(text), \(members) members"
    }
}
