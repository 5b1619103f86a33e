import MemberEngine
import RaftModel
import StateMachine
import Testing
import V2Store

/// Many keys that are due together. A step has 10 keys, and a turn at most 20.
@Suite struct ExpiryStepTests {
    private static let keyCount = 200

    /// Returns a cluster whose keys are due within the same tick, five seconds later.
    private func filled(
        hasEtcd: Bool = false, hasEqualTimes: Bool = false
    ) throws -> (EngineCluster, leader: Int) {
        let (cluster, leader) = try EngineCluster.started(hasEtcd: hasEtcd) {
            $0.expiryStepCount = 10
        }
        for _ in 0..<10 { cluster.tick() }
        for n in 0..<Self.keyCount {
            if !hasEqualTimes {
                (cluster.monotonic, cluster.wall) = (cluster.monotonic + 1, cluster.wall + 1)
            }
            _ = cluster.put("/k/\(n)", "v", on: leader, ttlSeconds: 5)
        }
        try #require(cluster.tick(until: { cluster.value(of: "/k/199", on: leader) != nil }))
        return (cluster, leader)
    }

    private func expiredCount(_ cluster: EngineCluster, _ i: Int) -> Int {
        Int(cluster[i].state.v2Store.statistics.expireCount)
    }

    /// Runs until all keys are gone everywhere, and expects that no turn removes too many.
    private func expire(_ cluster: EngineCluster, afterEachTurn: () -> Void = {}) throws {
        let all = cluster.members.indices
        for _ in 0..<2000 {
            let before = all.map { expiredCount(cluster, $0) }
            if !cluster.step(), !all.contains(where: { cluster[$0].state.isWithinEntry }) {
                if before.allSatisfy({ $0 == Self.keyCount }) { break }
                cluster.monotonic += 100_000_000
                cluster.wall += 100_000_000
                for member in cluster.members { member.tick() }
            }
            for i in all { #expect(expiredCount(cluster, i) - before[i] <= 20) }
            afterEachTurn()
        }
        for i in all {
            #expect(expiredCount(cluster, i) == Self.keyCount)
            #expect(cluster[i].state.contentHash == cluster[0].state.contentHash)
        }
    }

    /// Returns the times up to which the steps in a member's log remove keys.
    private func stepEnds(_ member: ClusterNode) -> [Int64] {
        member.entries.filter { $0.kind == .normal }.compactMap { entry in
            entry.data.withUnsafeBytes { bytes in
                guard let view = try? RequestView.decode(bytes), view.method == .sync else {
                    return nil
                }
                return view.time < view.leaderTime ? view.time : nil
            }
        }
    }

    @Test(arguments: [false, true]) func writesGoOnBetweenTheSteps(hasEtcd: Bool) throws {
        let (cluster, leader) = try filled(hasEtcd: hasEtcd)
        var (ticket, begunAt): (Ticket?, Int64?) = (nil, nil)
        try expire(cluster) {
            guard ticket == nil, expiredCount(cluster, leader) > 0 else { return }
            (ticket, begunAt) = (cluster.put("/x", "v", on: leader), cluster.monotonic)
        }
        // Each step follows the last without a tick.
        #expect(cluster.monotonic == begunAt)
        #expect(stepEnds(cluster.members[leader]).count >= 18)
        guard
            case .applied(.v2Event(let event), _)? = cluster.answer(
                try #require(ticket), on: leader)
        else { throw CancellationError() }
        #expect(event.index + 150 < cluster[leader].state.storeIndex)
    }

    @Test func keysOfTheSameTimeGoInSeveralTurns() throws {
        let (cluster, leader) = try filled(hasEqualTimes: true)
        try expire(cluster)
        #expect(stepEnds(cluster.members[leader]).count <= 1)
    }

    @Test func thereAreNoStepsBesideAnOlderKvd() throws {
        let (cluster, leader) = try filled()
        cluster[leader].setToleratesExpirySteps(cluster.ids[(leader + 1) % 3], false)
        try expire(cluster)
        #expect(stepEnds(cluster.members[leader]).isEmpty)
    }

    /// The steps end a minute before the cluster's time, which must not go back with them.
    @Test func theFirstSyncAfterAnOutageIsAStepWithTheRightTime() throws {
        let (cluster, _) = try filled()
        for i in cluster.members.indices { cluster.crash(i) }
        for _ in 0..<600 { cluster.tick() }
        for i in cluster.members.indices { cluster.restart(i) }
        try expire(cluster) {
            for i in cluster.members.indices where expiredCount(cluster, i) > 0 {
                let synced = cluster[i].state.clock.synced ?? 0
                #expect((synced - cluster.wall).magnitude < 1_000_000_000)
            }
        }
        #expect(stepEnds(cluster.members[0]).count >= 18)
    }

    @Test func aFollowerThatGetsAllStepsAtOnceTakesSeveralTurns() throws {
        let (cluster, leader) = try filled()
        let follower = (leader + 1) % 3
        cluster.cutOff = [follower]
        try #require(cluster.tick(until: { expiredCount(cluster, leader) == Self.keyCount }))
        #expect(expiredCount(cluster, follower) == 0)
        cluster.cutOff = []
        try expire(cluster)
    }

    /// The store frees removed content at its next removal, unless the engine has taken it.
    @Test func aLargeDirectoryIsFreedElsewhereWhateverFollowsInTheTurn() throws {
        let (cluster, leader) = try filled()
        for path in ["/1/k", "/1/none"] {
            var request = Request(method: .delete, path: Array(path.utf8))
            request.recursive = true
            request.withView {
                cluster[leader].propose(Proposal(.v2($0)), ticket: cluster.nextTicket())
            }
        }
        cluster.settle()
        #expect(cluster.members.allSatisfy { $0.discardedCount == 1 })
    }
}
