import LoadGenerator

/// The same loads on a cluster of each server, in turns: `Scripts/bench compare` and `distance`.
struct ServerComparison {
    var loads: [(kind: BenchPlan.Kind, connections: Int)]
    var load: Duration
    var warmup: Duration
    var roundCount: Int
    var size: StoreSize
    var memberCount: Int
    /// The delay between the members; nil for none.
    var roundTrip: Duration?
    /// Whether all members are loaded, instead of only the leader.
    var loadsAllMembers = false

    func run(
        _ servers: [ServerProgram], on testbed: Testbed,
        willLoad: (ServerProgram, BenchPlan) -> Void = { _, _ in },
        didLoad: (Comparison.Run) -> Void = { _ in }
    ) throws(BenchError) -> [Comparison.Run] {
        let clusters = try servers.map { server throws(BenchError) in
            try testbed.cluster(
                server, holding: size, memberCount: memberCount, roundTrip: roundTrip)
        }
        var runs: [Comparison.Run] = []
        for turn in Turn.all(of: clusters, loads: loads, roundCount: roundCount) {
            let cluster = turn.cluster
            var plan = size.puts(to: loadsAllMembers ? cluster.endpoints : [try cluster.leader()])
            (plan.kind, plan.connectionCount) = turn.load
            (plan.limit, plan.warmup) = (.duration(load), warmup)
            willLoad(cluster.server, plan)
            let run = Comparison.Run(
                server: cluster.server.name, members: memberCount, round: turn.round,
                result: BenchReport(try testbed.load(plan)))
            didLoad(run)
            runs.append(run)
        }
        return runs
    }
}
