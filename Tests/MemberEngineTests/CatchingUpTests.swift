import MemberEngine
import V2Store
import RaftModel
import Testing

/// After a start, a member shows no older state than before, unless it finds no leader.
@Suite struct CatchingUpTests {
    private func write(_ value: String, on i: Int, of cluster: EngineCluster) {
        _ = cluster.put("/k", value, on: i)
        cluster.settle()
        cluster.tick()
    }

    /// Stops a member whose disk has an older commit index than it has shown, as those are not
    /// synced.
    private func restartWithOldCommit(_ i: Int, of cluster: EngineCluster) {
        cluster.crash(i)
        cluster.setCommit(of: i, to: UInt64(cluster.ids.count))
        cluster.restart(i)
    }

    @Test func aRestartShowsNothingOlderThanBefore() throws {
        let (cluster, leader) = try EngineCluster.started()
        let member = (leader + 1) % 3
        write("v", on: leader, of: cluster)
        try #require(cluster.value(of: "/k", on: member) == "v")
        restartWithOldCommit(member, of: cluster)
        cluster.cutOff = [member]
        cluster.settle()
        #expect(cluster.value(of: "/k", on: member) == nil, "replay has not come that far")
        #expect(!cluster[member].isReadable, "so plain reads must wait")
        let read = cluster.nextTicket()
        cluster[member].whenReadable(ticket: read)
        cluster.cutOff = []
        #expect(cluster.tick(until: { cluster.answer(read, on: member)?.isReadable == true }))
        #expect(cluster.value(of: "/k", on: member) == "v")
    }

    /// Holds with and without members that do not answer read indices.
    @Test(arguments: [true, false]) func theFirstReadSeesWhatWasWrittenMeanwhile(
        etcds: Bool
    ) throws {
        let (cluster, leader) = try EngineCluster.started(hasEtcd: etcds)
        let member = [1, 2].first { $0 != leader } ?? 1
        cluster.crash(member)
        for number in 1...20 { write("\(number)", on: leader, of: cluster) }
        cluster.restart(member)
        try #require(cluster.tick(until: { cluster[member].isReadable }, limit: 15))
        #expect(cluster.value(of: "/k", on: member) == "20")
    }

    /// The leader does not answer, so a command of the member itself ends the wait.
    @Test func anOwnCommandAlsoEndsTheWait() throws {
        let (cluster, leader) = try EngineCluster.started()
        let member = (leader + 1) % 3
        cluster.lostKinds = [.readIndexResponse]
        cluster.crash(member)
        write("v", on: leader, of: cluster)
        cluster.restart(member)
        try #require(cluster.tick(until: { cluster[member].isReadable }, limit: 15))
        #expect(cluster.value(of: "/k", on: member) == "v")
    }

    @Test func aSingleMemberReadsAsSoonAsItLeads() throws {
        let (cluster, leader) = try EngineCluster.started(size: 1)
        write("v", on: leader, of: cluster)
        restartWithOldCommit(0, of: cluster)
        #expect(!cluster[0].isReadable)
        try #require(cluster.tick(until: { cluster[0].isReadable }, limit: 15))
        #expect(cluster[0].isLeader && cluster.value(of: "/k", on: 0) == "v")
    }

    /// After a power loss of all members, only one returns.
    @Test func aLoneMemberAnswersAfterTwoElectionTimeouts() throws {
        let (cluster, leader) = try EngineCluster.started()
        write("v", on: leader == 0 ? 1 : leader, of: cluster)
        for i in 0..<3 { cluster.crash(i) }
        cluster.setCommit(of: 0, to: cluster[0].appliedIndex - 1)
        cluster.restart(0)
        let read = cluster.nextTicket()
        cluster[0].whenReadable(ticket: read)
        for _ in 0..<19 { cluster.tick() }
        #expect(cluster.answer(read, on: 0) == nil, "a leader may still come")
        cluster.tick()
        cluster.tick()
        #expect(cluster.answer(read, on: 0)?.isReadable == true)
        // The leader tells how far the log was committed.
        cluster.restart(1)
        try #require(cluster.tick(until: { cluster[0].leader != .none }))
        try #require(cluster.tick(until: { cluster[0].isReadable }))
        #expect(cluster.value(of: "/k", on: 0) == "v")
    }

    @Test(arguments: [false, true])
    func aLoneMemberDoesNotAnswerWithoutItsLastWrite(isV3: Bool) throws {
        let (cluster, leader) = try EngineCluster.withV3()
        let before = cluster[leader].appliedIndex
        if isV3 {
            cluster.grant(1, ttl: 60, on: leader)
        } else {
            write("v", on: leader, of: cluster)
        }
        for i in 0..<3 { cluster.crash(i) }
        cluster.setCommit(of: leader, to: before)
        cluster.restart(leader)
        let read = cluster.nextTicket()
        cluster[leader].whenReadable(ticket: read)
        try #require(cluster.tick(until: { cluster.answer(read, on: leader) != nil }))
        #expect(cluster.answer(read, on: leader)?.refusal == .mayLackWrites)
        cluster.restart((leader + 1) % 3)
        try #require(cluster.tick(until: { cluster[leader].isReadable }))
        #expect(isV3 ? cluster.hasLease(1, on: leader) : cluster.value(of: "/k", on: leader) == "v")
    }

    /// The leader has outlived its quorum, so it knows that its last write was not committed.
    @Test func aLeaderThatHadSteppedDownAnswersAlone() throws {
        let (cluster, leader) = try EngineCluster.started()
        write("v", on: leader, of: cluster)
        for i in 0..<3 where i != leader { cluster.crash(i) }
        write("lost", on: leader, of: cluster)
        try #require(cluster.tick(until: { !cluster[leader].isLeader }))
        cluster.crash(leader)
        cluster.restart(leader)
        try #require(cluster.tick(until: { cluster[leader].isReadable }))
        #expect(cluster.value(of: "/k", on: leader) == "v")
    }

    /// The leader has committed nothing in its term, so its commit index is still the outdated one.
    @Test func aBriefLeadershipDoesNotEndThePromisesOfAnEarlierRun() throws {
        let (cluster, leader) = try EngineCluster.started()
        let (before, other) = (cluster[leader].appliedIndex, (leader + 1) % 3)
        write("v", on: leader, of: cluster)
        for i in 0..<3 where i != leader { cluster.crash(i) }
        write("the longest log wins", on: leader, of: cluster)
        cluster.crash(leader)
        cluster.setCommit(of: leader, to: before)
        cluster.lostKinds = [.append]
        for i in [leader, other] { cluster.restart(i) }
        try #require(cluster.tick(until: { cluster[leader].isLeader }))
        cluster.crash(other)
        try #require(cluster.tick(until: { !cluster[leader].isLeader }))
        cluster.crash(leader)
        cluster.restart(leader)
        let read = cluster.nextTicket()
        cluster[leader].whenReadable(ticket: read)
        try #require(cluster.tick(until: { cluster.answer(read, on: leader) != nil }))
        #expect(cluster.value(of: "/k", on: leader) == nil)
        #expect(cluster.answer(read, on: leader)?.refusal == .mayLackWrites)
    }

    /// A machine that was suspended right after the start could not hear a leader meanwhile.
    @Test func aPauseDoesNotCountAsWaiting() throws {
        let (cluster, leader) = try EngineCluster.started()
        let member = (leader + 1) % 3
        write("v", on: leader, of: cluster)
        restartWithOldCommit(member, of: cluster)
        cluster.paused = [member]
        for _ in 0..<40 { cluster.tick() }
        cluster[member].advance(monotonic: cluster.monotonic, wall: cluster.wall)
        #expect(!cluster[member].isReadable)
        cluster.paused = []
        try #require(cluster.tick(until: { cluster[member].isReadable }))
        #expect(cluster.value(of: "/k", on: member) == "v")
    }
}
