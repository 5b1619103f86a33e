import MemberEngine
import Testing

/// A leader that was paused, as by SIGSTOP, answers its next requests at once.
@Suite struct PausedLeaderTests {
    /// The others have elected another leader. Entries of the old one would be lost.
    @Test(arguments: [nil, 30]) func passesRequestsToTheNextLeader(ttlSeconds: Int64?) throws {
        let cluster = try startedCluster(size: 3)
        let leader = try #require(cluster.leader)
        cluster.paused = [leader]
        for _ in 0..<100 { cluster.tick() }
        cluster.paused = []
        try expectApplied(on: leader, of: cluster, ttlSeconds: ttlSeconds)
        #expect(cluster.leader != leader)
    }

    /// The others were paused, too.
    @Test(arguments: [1, 3]) func continuesIfItStillLeads(size: Int) throws {
        let cluster = try startedCluster(size: size)
        let leader = try #require(cluster.leader)
        cluster.monotonic += 10_000_000_000
        try expectApplied(on: leader, of: cluster, ttlSeconds: nil)
        #expect(cluster.leader == leader)
    }

    private func startedCluster(size: Int) throws -> EngineCluster {
        let cluster = EngineCluster(size: size)
        try #require(cluster.tick(until: { cluster.leader != nil }))
        for _ in 0..<20 { cluster.tick() }
        return cluster
    }

    private func expectApplied(
        on member: Int, of cluster: EngineCluster, ttlSeconds: Int64?
    ) throws {
        let ticket = cluster.put("/lock", "v", on: member, ttlSeconds: ttlSeconds)
        let isAnswered = cluster.tick(
            until: { cluster.answer(ticket, on: member) != nil }, limit: 5)
        try #require(isAnswered, "no answer within 5 heartbeats")
        #expect(cluster.answer(ticket, on: member)?.isApplied == true)
    }
}
