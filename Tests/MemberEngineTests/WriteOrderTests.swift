import StateMachine
import MemberEngine
import V2Store
import RaftModel
import Testing

/// The writes of one connection take effect in their order, and at most once.
@Suite struct WriteOrderTests {
    private func expectAppliedInOrder(
        _ tickets: [Ticket], on i: Int, _ cluster: EngineCluster, limit: Int = 50,
        _ location: SourceLocation = #_sourceLocation
    ) throws {
        try #require(
            cluster.tick(
                until: { tickets.allSatisfy { cluster.answer($0, on: i) != nil } }, limit: limit),
            sourceLocation: location)
        let indices = tickets.compactMap { ticket -> UInt64? in
            guard case .applied(.v2Event(let event), _)? = cluster.answer(ticket, on: i) else {
                return nil
            }
            return event.index
        }
        for _ in 0..<5 { cluster.tick() }
        let last = cluster[i].state.v2Store.currentIndex
        #expect(indices == Array(last + 1 - UInt64(tickets.count)...last), sourceLocation: location)
    }

    /// The first write reaches the old leader only after the second could reach the new one.
    @Test(arguments: [1, 2]) func aLateProposalOvertakesNothing(distance: Int) throws {
        let (cluster, old) = try EngineCluster.started()
        let member = (old + distance) % 3
        cluster.isDelayed = { $0.kind == .propose && $0.to == cluster.ids[old] }
        let first = cluster.put("/k", "1", on: member)
        cluster.settle()
        try #require(cluster[old].handOverLeadership())
        try #require(cluster.tick(until: { cluster.leader.map { $0 != old } ?? false }))
        let second = cluster.put("/k", "2", on: member)
        cluster.settle()
        cluster.releaseDelayed()
        try expectAppliedInOrder([first, second], on: member, cluster)
        #expect(cluster.value(of: "/k", on: old) == "2")
    }

    /// - Parameter isAppended: the next leader has the first write already.
    @Test(arguments: [true, false]) func writesOutliveTheirLeader(isAppended: Bool) throws {
        let (cluster, old) = try EngineCluster.started()
        let member = (old + 1) % 3
        cluster.lostKinds = [isAppended ? .appendResponse : .append]
        let first = cluster.put("/k", "1", on: member)
        cluster.settle()
        cluster.crash(old)
        cluster.lostKinds = []
        let second = cluster.put("/k", "2", on: member)
        try expectAppliedInOrder([first, second], on: member, cluster)
    }

    @Test func anOvertakenWriteFailsOnlyIfItsConnectionIsAhead() throws {
        let (cluster, leader) = try EngineCluster.started()
        let member = (leader + 1) % 3
        cluster.isDelayed = { $0.kind == .propose }
        let overtaken = cluster.put("/k", "1", on: member)
        let other = cluster.put("/other", "v", on: member, connection: 2)
        cluster.settle()
        let last = cluster.put("/k", "2", on: member)
        cluster.settle()
        cluster.delayed.reverse()
        cluster.releaseDelayed()
        try expectAppliedInOrder([last, other], on: member, cluster, limit: 1)
        #expect(cluster.answer(overtaken, on: member)?.refusal == .timedOut)
        #expect(cluster.value(of: "/k", on: leader) == "2")
    }

    /// - Parameter isLost: otherwise it is only late.
    @Test(arguments: [true, false]) func aLastWriteNeedsNoFurtherOne(isLost: Bool) throws {
        let (cluster, leader) = try EngineCluster.started()
        let member = (leader + 1) % 3
        cluster.isDelayed = { $0.proposalOrder != nil }
        let write = cluster.put("/k", "1", on: member)
        for _ in 0..<3 * cluster[member].configuration.electionTicks { cluster.tick() }
        let sent = try cluster.delayed.flatMap(\.entries).map { try Request.decode($0.data).method }
        try #require(sent == [.put, .quorumGet])
        if isLost { cluster.delayed.removeFirst() }
        cluster.releaseDelayed()
        try expectAppliedInOrder([write], on: member, cluster, limit: 1)
        #expect(cluster[member].isIdle)
    }

    /// Such a leader passes the first write on, so it must not be proposed again.
    @Test func underALeaderThatKnowsNoOrderTheNextWriteWaits() throws {
        let (cluster, old) = try EngineCluster.started()
        let member = (old + 2) % 3
        cluster[member].setOrdersProposals(cluster.ids[old], false)
        cluster.isDelayed = { $0.kind == .propose && $0.to == cluster.ids[old] }
        let first = cluster.put("/k", "1", on: member)
        cluster.settle()
        try #require(cluster[old].handOverLeadership())
        try #require(cluster.tick(until: { cluster.leader.map { $0 != old } ?? false }))
        let second = cluster.put("/k", "2", on: member)
        cluster.tick()
        cluster.releaseDelayed()
        try expectAppliedInOrder([first, second], on: member, cluster)
    }
}
