import MemberEngine
import V2Store
import RaftModel
import Testing

/// A key lives for its time to live, counted from the request, and expires soon after, whichever
/// member accepts the request and whatever has happened to that member.
@Suite struct TimeToLiveTests {
    private static let second: Int64 = 1_000_000_000

    /// Takes a lock of 5 s on a member, and waits until it has expired on all.
    private func expectLockOfFiveSeconds(
        on i: Int, of cluster: EngineCluster, wait: Int = 30,
        _ location: SourceLocation = #_sourceLocation
    ) throws {
        let start = cluster.monotonic
        let ticket = cluster.put("/lock", "v", on: i, ttlSeconds: 5)
        cluster.settle()
        try #require(
            cluster.tick(until: { cluster.answer(ticket, on: i) != nil }, limit: wait),
            sourceLocation: location)
        #expect(cluster.answer(ticket, on: i)?.isApplied == true, sourceLocation: location)
        func isGone() -> Bool {
            cluster.members.indices.allSatisfy {
                !cluster.members[$0].isRunning || cluster.value(of: "/lock", on: $0) == nil
            }
        }
        try #require(cluster.tick(until: isGone), sourceLocation: location)
        let lived = Double(cluster.monotonic - start) / Double(Self.second)
        #expect((5...6.7).contains(lived), "it lived \(lived) s", sourceLocation: location)
    }

    @Test(arguments: [60, 99, 305]) func onARestartedMember(ticksAway: Int) throws {
        let (cluster, leader) = try EngineCluster.started()
        let member = (leader + 1) % 3
        cluster.crash(member)
        for _ in 0..<ticksAway { cluster.tick() }
        cluster.restart(member)
        try expectLockOfFiveSeconds(on: member, of: cluster)
    }

    /// A key with an expiration causes a SYNC every half second, and the member's last one is as
    /// old as its absence.
    @Test func onAMemberThatCatchesUp() throws {
        let (cluster, leader) = try EngineCluster.started()
        let member = (leader + 1) % 3
        _ = cluster.put("/long", "v", on: leader, ttlSeconds: 600)
        for _ in 0..<20 { cluster.tick() }
        cluster.cutOff = [member]
        for _ in 0..<60 { cluster.tick() }
        cluster.cutOff = []
        try expectLockOfFiveSeconds(on: member, of: cluster)
    }

    @Test(arguments: [true, false]) func onAPausedMember(isLeader: Bool) throws {
        let (cluster, leader) = try EngineCluster.started()
        let member = isLeader ? leader : (leader + 1) % 3
        cluster.paused = [member]
        for _ in 0..<(isLeader ? 8 : 80) { cluster.tick() }
        cluster.paused = []
        try expectLockOfFiveSeconds(on: member, of: cluster)
    }

    @Test func onAMemberThatWaitsForALeader() throws {
        let (cluster, leader) = try EngineCluster.started()
        cluster.crash(leader)
        let survivor = (leader + 1) % 3
        try #require(cluster.tick(until: { cluster[survivor].leader == .none }))
        try expectLockOfFiveSeconds(on: survivor, of: cluster)
    }

    @Test func onANewLeader() throws {
        let (cluster, old) = try EngineCluster.started()
        cluster.crash(old)
        try #require(cluster.tick(until: { cluster.leader != nil }))
        try expectLockOfFiveSeconds(on: try #require(cluster.leader), of: cluster)
    }

    /// No member can be asked for the time, so it comes through the log.
    @Test func inAClusterWithAnEtcd() throws {
        let (cluster, leader) = try EngineCluster.started(hasEtcd: true)
        let member = [1, 2].first { $0 != leader } ?? 1
        cluster.crash(member)
        for _ in 0..<60 { cluster.tick() }
        cluster.restart(member)
        try expectLockOfFiveSeconds(on: member, of: cluster)
    }

    /// The leader's answers get lost, and an election timeout is shorter than the interval between
    /// two SYNCs.
    @Test func withQuickElectionsAndLostAnswers() throws {
        let cluster = EngineCluster(size: 3) { $0.electionTicks = 3 }
        try #require(
            cluster.tick(until: { cluster.members.indices.allSatisfy { cluster[$0].isPublished } }))
        let leader = try #require(cluster.leader)
        let member = (leader + 1) % 3
        cluster.crash(member)
        for _ in 0..<60 { cluster.tick() }
        cluster.lostKinds = [.readIndexResponse]
        cluster.restart(member)
        try expectLockOfFiveSeconds(on: member, of: cluster)
    }

    /// An older kvd as leader does not tell its time, and writes a SYNC every ten seconds when it
    /// is idle. The lock can live longer by that interval, but never shorter.
    @Test func underAnOlderLeader() throws {
        let (cluster, leader) = try EngineCluster.started()
        cluster.areLeadersOld = true
        let member = (leader + 1) % 3
        cluster.crash(member)
        for _ in 0..<60 { cluster.tick() }
        cluster.restart(member)
        let start = cluster.monotonic
        let ticket = cluster.put("/lock", "v", on: member, ttlSeconds: 5)
        try #require(cluster.tick(until: { cluster.answer(ticket, on: member)?.isApplied == true }))
        try #require(cluster.tick(until: { cluster.value(of: "/lock", on: leader) == nil }))
        #expect((5...20).contains((cluster.monotonic - start) / Self.second))
    }

    /// A leader that gets no answers for three seconds writes no SYNC, but is no idle older kvd.
    @Test(arguments: 1...8) func underALeaderThatCannotCommit(afterTicks: Int) throws {
        let (cluster, leader) = try EngineCluster.started(hasEtcd: true)
        let member = [1, 2].first { $0 != leader } ?? 1
        cluster.crash(member)
        for _ in 0..<60 { cluster.tick() }
        cluster.restart(member)
        let start = cluster.monotonic
        _ = cluster.put("/lock", "v", on: member, ttlSeconds: 5)
        for _ in 0..<afterTicks { cluster.tick() }
        cluster.lostKinds = [.appendResponse]
        for _ in 0..<30 { cluster.tick() }
        cluster.lostKinds = []
        try #require(cluster.tick(until: { cluster.value(of: "/lock", on: leader) != nil }))
        try #require(cluster.tick(until: { cluster.value(of: "/lock", on: leader) == nil }))
        let lived = Double(cluster.monotonic - start) / Double(Self.second)
        #expect((5...11).contains(lived), "it lived \(lived) s")
    }

    /// A client's requests on one connection keep their order, even while a time to live is
    /// unknown.
    @Test func writesAfterALockStayAfterIt() throws {
        let (cluster, leader) = try EngineCluster.started()
        let member = (leader + 1) % 3
        cluster.crash(member)
        for _ in 0..<60 { cluster.tick() }
        cluster.restart(member)
        _ = cluster.put("/k", "1", on: member, ttlSeconds: 5)
        let last = cluster.put("/k", "2", on: member)
        try #require(cluster.tick(until: { cluster.answer(last, on: member)?.isApplied == true }))
        #expect(cluster.value(of: "/k", on: leader) == "2")
    }

    // MARK: How often the log moves

    private func growth(of cluster: EngineCluster, on i: Int, ticks: Int = 8) -> UInt64 {
        let before = cluster[i].appliedIndex
        for _ in 0..<ticks { cluster.tick() }
        return cluster[i].appliedIndex - before
    }

    /// Old versions of etcdctl take a cluster for healthy only if its log grows within 750 ms.
    @Test func theLogGrowsWhileThereAreClients() throws {
        let (cluster, leader) = try EngineCluster.started()
        for _ in 0..<100 { cluster.tick() }
        #expect(growth(of: cluster, on: leader, ticks: 90) <= 1, "there is no client")
        for member in [leader, (leader + 1) % 3] {
            cluster[member].recordClientRequest()
            cluster.tick()
            for _ in 0..<2 { #expect(growth(of: cluster, on: member) >= 1) }
            for _ in 0..<40 { cluster.tick() }
            #expect(growth(of: cluster, on: leader, ticks: 90) <= 1, "the client is gone")
        }
    }

    @Test func theLogGrowsBesideAnEtcd() throws {
        let (cluster, _) = try EngineCluster.started(hasEtcd: true)
        for _ in 0..<100 { cluster.tick() }
        for _ in 0..<20 { #expect(growth(of: cluster, on: 0) >= 1) }
    }
}
