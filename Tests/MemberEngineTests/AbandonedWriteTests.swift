import Cluster
import MemberEngine
import RaftModel
import Testing

/// A write whose client has left enters the log only if a leader has it already.
@Suite struct AbandonedWriteTests {
    private func waitForNewLeader(_ cluster: EngineCluster, on member: Int) throws {
        let marker = cluster.put("/marker", "v", on: member, connection: 2)
        try #require(cluster.tick(until: { cluster.answer(marker, on: member)?.isApplied == true }))
    }

    @Test(arguments: [Departure.gone, .inputEnded], [false, true])
    func aWriteThatNoLeaderHasIsDropped(departure: Departure, wasSent: Bool) throws {
        let (cluster, leader) = try EngineCluster.started()
        let member = (leader + 1) % 3
        cluster.crash(leader)
        if !wasSent { cluster[member].reportUnreachable(cluster.ids[leader]) }
        let old = cluster.put("/k", "old", on: member)
        cluster.settle()
        cluster[member].abandon(old, departure)
        try waitForNewLeader(cluster, on: member)
        #expect(cluster.value(of: "/k", on: member) == nil)
        #expect(cluster.answer(old, on: member)?.refusal == .abandoned)
    }

    @Test func aWriteThatALeaderHasGetsItsAnswer() throws {
        let (cluster, leader) = try EngineCluster.started()
        let member = (leader + 1) % 3
        cluster.isDelayed = { $0.kind == .append }
        let write = cluster.put("/k", "v", on: member)
        cluster.settle()
        cluster[member].abandon(write, .gone)
        cluster.settle()
        cluster.releaseDelayed()
        #expect(cluster.answer(write, on: member)?.isApplied == true)
    }

    @Test(arguments: [Departure.gone, .inputEnded])
    func onlyAClientThatMayStillReadHasOneTurn(departure: Departure) throws {
        let (cluster, leader) = try EngineCluster.started()
        let write = cluster.put("/k", "v", on: leader)
        cluster[leader].abandon(write, departure)
        cluster.settle()
        #expect(cluster.answer(write, on: leader)?.isApplied == (departure == .inputEnded))
    }

    @Test func aCancellationThatArrivedDuringAPauseComesFirst() throws {
        let (cluster, leader) = try EngineCluster.started()
        let member = (leader + 1) % 3
        cluster.paused = [member]
        cluster.tick(times: 20)
        cluster.paused = []
        let old = cluster.put("/k", "old", on: member)
        cluster.settle()
        cluster[member].abandon(old, .gone)
        try waitForNewLeader(cluster, on: member)
        #expect(cluster.value(of: "/k", on: member) == nil)
    }

    @Test func aConfChangeIsNotRepeated() throws {
        let (cluster, leader) = try EngineCluster.started()
        let (member, ticket) = ((leader + 1) % 3, cluster.nextTicket())
        cluster.crash(leader)
        let removal = ConfChange(kind: .remove, member: cluster.ids[leader])
        cluster[member].propose(removal, ticket: ticket)
        cluster.settle()
        cluster[member].abandon(ticket, .gone)
        try #require(cluster.tick(until: { cluster.answer(ticket, on: member) != nil }))
        #expect(cluster[member].membership.members.count == 3)
    }
}
