import LoadGenerator

/// The loads of a cluster in use: every member has writers, readers and a watcher.
struct ClusterUse {
    let load: ThreadTrials.Load
    let members: [Endpoint]
    let leader: Endpoint
    let keyCount: Int
    let duration: Duration

    /// For all three members.
    static let readsPerSecond = 900
    /// About 512 calls in flight, in equal shares.
    private static let (connectionCount, depth) = (9, 57)
    /// Longer than any trial: no key expires, and the readers outlast the writers.
    private static let lifetimeSeconds = 86_400

    /// The first compaction that has work comes after two seconds.
    private var warmup: Duration { min(duration, .seconds(2)) }

    /// Writes the keys, and runs the loads. Returns the gets that were answered in a second.
    /// - Parameter measure: runs the plan of the writers and watchers.
    func run(
        on testbed: Testbed, measure: (any LoadPlan) throws(BenchError) -> Void
    ) throws(BenchError) -> Double {
        if load == .v2InUse { return try runV2(on: testbed, measure: measure) }
        return try runV3(on: testbed, measure: measure)
    }

    private func runV3(
        on testbed: Testbed, measure: (any LoadPlan) throws(BenchError) -> Void
    ) throws(BenchError) -> Double {
        var (writes, admin) = (v3Writes, V3Servers([leader.url]))
        try testbed.preload(writes)
        if load == .putInUse {
            try AuthSetup.enableV3(at: leader)
            writes.servers.user = AuthSetup.user
            admin.user = AuthSetup.root
        }
        var reads = V3Plan(.get, writes.servers)
        (reads.connectionCount, reads.depth, reads.keyCount) = (members.count, 256, keyCount)
        reads.ratePerSecond = Self.readsPerSecond
        reads.duration = .seconds(Self.lifetimeSeconds)
        return try SideLoad.run(reads, named: "the load of gets") { () throws(BenchError) in
            try Compactor.run(on: admin) { () throws(BenchError) in try measure(writes) }
        }
    }

    private func runV2(
        on testbed: Testbed, measure: (any LoadPlan) throws(BenchError) -> Void
    ) throws(BenchError) -> Double {
        var writes = v2Writes
        try testbed.preload(writes)
        try AuthSetup.enableV2(at: leader)
        writes.user = AuthSetup.user
        var reads = BenchPlan(.get, members)
        (reads.connectionCount, reads.pipelineDepth) = (members.count, Self.depth)
        // A follower may still lack the last keys at first.
        (reads.keyCount, reads.user, reads.warmup) = (keyCount, writes.user, .milliseconds(200))
        reads.ratePerSecond = Self.readsPerSecond
        reads.limit = .duration(.seconds(Self.lifetimeSeconds))
        return try SideLoad.run(reads, named: "the load of gets") { () throws(BenchError) in
            try measure(writes)
        }
    }

    private var v3Writes: V3Plan {
        var plan = V3Plan(load == .putInUse ? .put : .update, V3Servers(members.map(\.url)))
        (plan.connectionCount, plan.depth) = (Self.connectionCount, Self.depth)
        (plan.keyCount, plan.valueSizeBytes) = (keyCount, load.valueSizeBytes)
        // With a thread for each watcher, the generator does not make them fall behind.
        (plan.prefixWatchCount, plan.threadCount) = (members.count, members.count)
        (plan.warmup, plan.duration) = (warmup, duration)
        return plan
    }

    private var v2Writes: BenchPlan {
        var plan = StoreSize(keys: keyCount, valueSizeBytes: load.valueSizeBytes).puts(to: members)
        (plan.connectionCount, plan.pipelineDepth) = (Self.connectionCount, Self.depth)
        (plan.watcherCount, plan.threadCount) = (members.count, members.count)
        (plan.warmup, plan.limit) = (warmup, .duration(duration))
        plan.ttlSeconds = Self.lifetimeSeconds
        return plan
    }
}
