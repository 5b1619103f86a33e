import MemberEngine
import RaftModel
import Testing

/// A member whose syncs do not end stops serving, and comes back by itself.
@Suite struct StalledDiskTests {
    private func write(_ value: String, on i: Int, _ cluster: EngineCluster) -> Bool {
        let ticket = cluster.put("/k", value, on: i)
        return cluster.tick(until: { cluster.answer(ticket, on: i)?.isApplied == true }, limit: 50)
    }

    @Test(arguments: [0, 1], [false, true])
    func theMemberStepsBackAndReturns(distance: Int, hasEtcd: Bool) throws {
        let (cluster, leader) = try EngineCluster.started(hasEtcd: hasEtcd)
        let (victim, other) = ((leader + distance) % 3, (leader + 2) % 3)
        try #require(write("old", on: other, cluster))
        cluster.stalledDisks = [victim]
        try #require(write("during", on: other, cluster))
        try #require(cluster.tick(until: { cluster[victim].isDiskStalled }, limit: 12))
        try #require(cluster.tick(until: { cluster.leader.map { $0 != victim } ?? false }))
        let last = cluster[victim].lastLogIndex
        for number in 0..<20 { try #require(write("\(number)", on: other, cluster)) }
        #expect(cluster[victim].lastLogIndex == last)
        #expect(!cluster[victim].isHealthy && !cluster[victim].isReadable)
        let tickets = [cluster.readLinearizably(on: victim), cluster.put("/x", "y", on: victim)]
        cluster.settle()
        #expect(tickets.allSatisfy { cluster.answer($0, on: victim)?.refusal == .diskStalled })

        cluster.isDelayed = { $0.to == cluster.ids[victim] }
        cluster.stalledDisks = []
        cluster.settle()
        #expect(!cluster[victim].isReadable, "its store is behind")
        cluster.releaseDelayed()
        try #require(cluster.tick(until: { cluster[victim].isReadable }))
        #expect(cluster.value(of: "/k", on: victim) == "19" && cluster[victim].isHealthy)
        #expect(cluster[victim].counters.diskStalls == 1)
    }

    @Test func aMemberWithAFullDiskDoesNotKeepALaterLeadership() throws {
        let (cluster, leader) = try EngineCluster.started()
        let full = (leader + 1) % 3
        cluster[full].diskBecame(full: true)
        try cluster[leader].handOverLeadership(to: cluster.ids[full])
        try #require(cluster.tick(until: { cluster.leader == full }))
        cluster.stalledDisks = [full]
        try #require(write("during", on: leader, cluster))
        #expect(cluster.tick(until: { cluster.leader.map { $0 != full } ?? false }))
    }

    @Test func aLeaderStepsDownIfItsSuccessorDoesNotCampaign() throws {
        let (cluster, leader) = try EngineCluster.started()
        (cluster.lostKinds, cluster.stalledDisks) = ([.timeoutNow], [leader])
        try #require(write("during", on: (leader + 1) % 3, cluster))
        #expect(cluster.tick(until: { cluster.leader.map { $0 != leader } ?? false }))
    }

    /// - Parameter working: the number of followers whose disks work. They are no quorum.
    @Test(arguments: [(1, 0), (2, 1), (3, 0), (3, 1), (5, 2)])
    func noElectionWithoutAQuorumOfWorkingDisks(size: Int, working: Int) throws {
        let (cluster, leader) = try EngineCluster.started(size: size)
        let term = cluster[leader].term
        cluster.stalledDisks = Set((0..<size - working).map { (leader + $0) % size })
        let early = cluster.put("/k", "1", on: leader)
        for _ in 0..<300 { cluster.tick() }
        #expect(cluster.answer(early, on: leader)?.refusal == .timedOutDiskStalled)
        #expect(!cluster[leader].isHealthy)
        let late = cluster.put("/k", "2", on: leader)
        for _ in 0..<10 { cluster.tick() }
        cluster.stalledDisks = []
        try #require(cluster.tick(until: { cluster.answer(late, on: leader) != nil }))
        #expect(cluster.answer(late, on: leader)?.isApplied == true)
        #expect(cluster.leader == leader)
        #expect(cluster.members.allSatisfy { $0.engine.term == term })
    }

    /// The stalled member cannot vote, so the other one would raise the term again and again.
    @Test func aStalledMemberEncouragesNoCandidate() throws {
        let (cluster, leader) = try EngineCluster.started()
        let (stalled, other) = ((leader + 1) % 3, (leader + 2) % 3)
        cluster.stalledDisks = [stalled]
        try #require(write("v", on: leader, cluster))
        try #require(cluster.tick(until: { cluster[stalled].isDiskStalled }))
        let term = cluster[other].term
        cluster.crash(leader)
        for _ in 0..<300 { cluster.tick() }
        #expect(cluster[other].term == term)
        cluster.stalledDisks = []
        #expect(write("w", on: other, cluster))
    }

    @Test func aPausedProcessDoesNotBlameItsDisk() throws {
        let (cluster, leader) = try EngineCluster.started(size: 1)
        cluster.stalledDisks = [leader]
        _ = cluster.put("/k", "v", on: leader)
        cluster.settle()
        cluster.monotonic += 60_000_000_000
        cluster.tick()
        #expect(cluster[leader].isReadable)
    }

    @Test func aStallThatEndsInAFullDiskServesReads() throws {
        let (cluster, leader) = try EngineCluster.started(size: 1)
        cluster.stalledDisks = [leader]
        _ = cluster.put("/k", "1", on: leader)
        cluster.tick(times: 50)
        try #require(cluster[leader].isDiskStalled)
        cluster[leader].diskBecame(full: true)
        #expect(cluster.tick(until: { cluster[leader].isReadable }))
    }
}
