package import LoadGenerator

/// The same loads on several servers in turns: `Scripts/bench compare`.
package struct ServerComparison: Sendable {
    package var load = Duration.seconds(5)
    package var warmup = Duration.seconds(1)
    package var roundCount = 3
    package var memberCounts = [1, 3]
    package var connectionCounts = [1, 64, 256]
    package var kinds: [BenchPlan.Kind] = [.put, .get, .qget]
    package var valueSizeBytes = 128
    package var keyCount = 10_000
    /// Whether all members are loaded, instead of only the leader.
    package var loadsAllMembers = false

    package init() {}

    /// - Parameter report: gets a line for each load.
    package func run(
        _ servers: [ServerProgram], on testbed: Testbed, report: (String) -> Void
    ) throws(BenchError) -> Comparison {
        var runs: [Comparison.Run] = []
        let loads = connectionCounts.flatMap { count in kinds.map { (count, $0) } }
        for members in memberCounts {
            let clusters = try servers.map { server throws(BenchError) in
                let cluster = try testbed.cluster(server, memberCount: members)
                try testbed.preload(plan(.put, [try cluster.leader()]))
                return cluster
            }
            for turn in Turn.all(of: clusters, loads: loads, roundCount: roundCount) {
                let (name, (connections, kind)) = (turn.cluster.server.name, turn.load)
                let result = try measure(turn.cluster, kind, connections, on: testbed)
                runs.append(
                    .init(server: name, members: members, round: turn.round, result: result))
                report(
                    "round \(turn.round)  \(members) member(s)  \(name)  "
                        + "\(kind.rawValue)  \(connections) connections: "
                        + "\(decimals(result.requestsPerSecond, 0)) req/s")
            }
        }
        return Comparison(runs: runs)
    }

    private func measure(
        _ cluster: ServerCluster, _ kind: BenchPlan.Kind, _ connectionCount: Int,
        on testbed: Testbed
    ) throws(BenchError) -> BenchReport {
        var plan = plan(kind, loadsAllMembers ? cluster.endpoints : [try cluster.leader()])
        plan.connectionCount = connectionCount
        plan.limit = .duration(load)
        plan.warmup = warmup
        return BenchReport(try testbed.load(plan))
    }

    private func plan(_ kind: BenchPlan.Kind, _ endpoints: [Endpoint]) -> BenchPlan {
        var plan = BenchPlan(kind, endpoints)
        plan.valueSizeBytes = valueSizeBytes
        plan.keyCount = keyCount
        return plan
    }
}
