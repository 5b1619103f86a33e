import MemberEngine
import V2Store
import RaftModel
import StateMachine
import Testing

/// Expirations follow the wall clock over outages and jumps, and no key loses time by it.
@Suite struct OutageTests {
    private static let second: Int64 = 1_000_000_000

    private func startedWithLock(
        size: Int, ttlSeconds: Int64, wallErrors: [Int: Int64] = [:]
    ) throws -> (EngineCluster, leader: Int) {
        let (cluster, leader) = try EngineCluster.started(size: size)
        cluster.wallErrors = wallErrors
        for _ in 0..<10 { cluster.tick() }
        _ = cluster.put("/lock", "v", on: leader, ttlSeconds: ttlSeconds)
        for _ in 0..<10 { cluster.tick() }
        try #require(cluster.value(of: "/lock", on: leader) == "v")
        return (cluster, leader)
    }

    /// Returns the first leader afterwards.
    private func outage(
        of cluster: EngineCluster, seconds: Int, meanwhile: () -> Void = {}
    ) throws -> Int {
        for i in cluster.members.indices { cluster.crash(i) }
        for _ in 0..<10 * seconds { cluster.tick() }
        meanwhile()
        for i in cluster.members.indices { cluster.restart(i) }
        try #require(cluster.tick(until: { cluster.leader != nil }))
        return try #require(cluster.leader)
    }

    /// Returns the seconds from `start` until the lock is gone on a member.
    private func life(from start: Int64, on i: Int, _ cluster: EngineCluster) throws -> Int64 {
        try #require(cluster.tick(until: { cluster.value(of: "/lock", on: i) == nil }, limit: 900))
        return (cluster.monotonic - start) / Self.second
    }

    /// Expects that every member tells a new key's expiration by the true time.
    private func expectTrueExpirations(
        _ cluster: EngineCluster, _ location: SourceLocation = #_sourceLocation
    ) throws {
        for i in cluster.members.indices {
            let (ticket, wanted) = (
                cluster.put("/new", "v", on: i, ttlSeconds: 10), cluster.wall + 10 * Self.second
            )
            try #require(cluster.tick(until: { cluster.answer(ticket, on: i) != nil }))
            guard case .applied(.v2Event(let event), _)? = cluster.answer(ticket, on: i) else {
                Issue.record("member \(i) refuses the key", sourceLocation: location)
                continue
            }
            let error = event.node.expiration + cluster[i].wallOffset - wanted
            #expect(error.magnitude < Self.second, "on \(i)", sourceLocation: location)
        }
    }

    @Test(arguments: [1, 3]) func aKeyThatRanOutMeanwhileGoesAtOnce(size: Int) throws {
        let (cluster, _) = try startedWithLock(size: size, ttlSeconds: 10)
        let leader = try outage(of: cluster, seconds: 20)
        for _ in 0..<2 { cluster.tick() }
        #expect(cluster.value(of: "/lock", on: leader) == nil)
        try expectTrueExpirations(cluster)
        #expect(cluster[leader].wallOffset == 0)
    }

    @Test(arguments: [1, 3]) func aKeyThatOutlastsTheOutageKeepsItsEnd(size: Int) throws {
        let (cluster, _) = try startedWithLock(size: size, ttlSeconds: 40)
        let start = cluster.monotonic - Self.second
        let leader = try outage(of: cluster, seconds: 20)
        #expect(try life(from: start, on: leader, cluster) == 40)
    }

    @Test(arguments: [1, 3], [false, true])
    func aClusterThatWasFoundedIn1970ExpiresKeys(size: Int, restarts: Bool) throws {
        let cluster = EngineCluster(size: size)
        for i in 0..<size { cluster.wallErrors[i] = 1000 * Self.second - cluster.wall }
        try #require(cluster.tick(until: { cluster.leader != nil }))
        for _ in 0..<10 { cluster.tick() }
        if restarts { _ = try outage(of: cluster, seconds: 1) { cluster.wallErrors = [:] } }
        // Of three, the leader keeps its wrong clock.
        cluster.wallErrors = cluster.wallErrors.filter { size > 1 && $0.key == cluster.leader }
        for _ in 0..<10 { cluster.tick() }
        let (leader, start) = (try #require(cluster.leader), cluster.monotonic)
        _ = cluster.put("/lock", "v", on: leader, ttlSeconds: 30)
        try #require(cluster.tick(until: { cluster.value(of: "/lock", on: leader) == "v" }))
        #expect(try life(from: start, on: leader, cluster) == 30)
        try expectTrueExpirations(cluster)
        #expect(cluster[leader].wallOffset.magnitude < Self.second)
    }

    /// The log does not say how far an older kvd's time was behind when it promised the lock.
    @Test(arguments: [1, 3]) func aClusterThatIsBehindHealsAndShortensNothing(size: Int) throws {
        let (cluster, _) = try startedWithLock(size: size, ttlSeconds: 30)
        let start = cluster.monotonic - Self.second
        let leader = try outage(of: cluster, seconds: 0) {
            cluster.wall += 3600 * Self.second
            for member in cluster.members { member.removeWallStamps() }
        }
        try expectTrueExpirations(cluster)
        #expect((30...33).contains(try life(from: start, on: leader, cluster)))
    }

    @Test(arguments: [0, 3600]) func anOlderKvdsOutageCountsFromItsFiles(behind: Int64) throws {
        let (cluster, _) = try startedWithLock(size: 1, ttlSeconds: 30)
        let start = cluster.monotonic - Self.second
        cluster.crash(0)
        cluster.members[0].removeWallStamps()
        cluster.wall += behind * Self.second
        let stoppedAt = cluster.wall
        for _ in 0..<100 { cluster.tick() }
        cluster.members[0].restart(logWrittenAt: stoppedAt)
        try expectTrueExpirations(cluster)
        #expect(cluster[0].wallOffset / Self.second == behind)
        #expect((30...31).contains(try life(from: start, on: 0, cluster)))
    }

    @Test(arguments: [-3600, 3600], [1, 3])
    func expirationsFollowAJumpOfAllClocks(seconds: Int64, size: Int) throws {
        let (cluster, leader) = try startedWithLock(size: size, ttlSeconds: 30)
        let start = cluster.monotonic - Self.second
        cluster.wall += seconds * Self.second
        for _ in 0..<10 { cluster.tick() }
        #expect(cluster[leader].wallClockJump?.size == seconds * Self.second)
        try expectTrueExpirations(cluster)
        // The jump is no outage for a later start.
        let next = try outage(of: cluster, seconds: 2)
        #expect(try life(from: start, on: next, cluster) == 30)
    }

    /// The last SYNC's stamp does not cover the quorums of the new members.
    @Test(arguments: [2, 3]) func aChangeOfMembersVoidsTheLastStamp(size: Int) throws {
        let (cluster, leader) = try startedWithLock(size: size, ttlSeconds: 30)
        #expect(cluster[leader].state.clock.syncedAtWall != nil)
        remove((leader + 1) % size, on: leader, cluster)
        #expect(cluster[leader].state.clock.syncedAtWall == nil)
        #expect(cluster.tick(until: { cluster[leader].state.clock.syncedAtWall != nil }, limit: 6))
    }

    /// All clocks but the leader's and one follower's are an hour ahead. That follower is removed,
    /// so the others make a quorum without the leader.
    @Test func aSyncBehindAChangeOfMembersEndsNoLock() throws {
        let (cluster, leader) = try startedWithLock(size: 4, ttlSeconds: 30)
        let (removed, ahead) = ((leader + 1) % 4, [(leader + 2) % 4, (leader + 3) % 4])
        for i in ahead { cluster.wallErrors[i] = 3600 * Self.second }
        for _ in 0..<10 { cluster.tick() }
        cluster.isDelayed = { $0.kind == .appendResponse }
        remove(removed, on: leader, cluster)
        let index = cluster[leader].lastLogIndex
        try #require(cluster.tick(until: { cluster[leader].lastLogIndex > index }, limit: 6))
        cluster.releaseDelayed()
        try expectLockAfterRestart(of: ahead, cluster)
    }

    private func remove(_ i: Int, on leader: Int, _ cluster: EngineCluster) {
        let removal = ConfChange(kind: .remove, member: cluster.ids[i])
        cluster[leader].propose(removal, ticket: cluster.nextTicket())
        cluster.settle()
    }

    private func expectLockAfterRestart(of members: [Int], _ cluster: EngineCluster) throws {
        for i in cluster.members.indices { cluster.crash(i) }
        for i in members { cluster.restart(i) }
        try #require(cluster.tick(until: { cluster.leader != nil }))
        for _ in 0..<10 { cluster.tick() }
        #expect(cluster.value(of: "/lock", on: members[0]) == "v")
    }

    @Test func aNewLeaderTakesNoJumpForAnOutage() throws {
        let (cluster, old) = try startedWithLock(size: 3, ttlSeconds: 30)
        let start = cluster.monotonic - Self.second
        cluster.crash(old)
        cluster.wall += 3600 * Self.second
        #expect(try life(from: start, on: (old + 1) % 3, cluster) == 30)
    }

    @Test(arguments: 0..<3) func oneClockThatJumpsDuringAnOutageEndsNoLock(wrong: Int) throws {
        let (cluster, _) = try startedWithLock(size: 3, ttlSeconds: 30)
        let start = cluster.monotonic - Self.second
        let leader = try outage(of: cluster, seconds: 5) {
            cluster.wallErrors[wrong] = 3600 * Self.second
        }
        #expect(try life(from: start, on: leader, cluster) == 30)
    }

    @Test(arguments: 0..<3, [-3600, 3600])
    func oneWrongClockMovesNoExpirationAndIsNamed(wrong: Int, seconds: Int64) throws {
        let (cluster, _) = try startedWithLock(
            size: 3, ttlSeconds: 30, wallErrors: [wrong: seconds * Self.second])
        let start = cluster.monotonic - Self.second
        try expectTrueExpirations(cluster)
        for i in 0..<3 {
            let lead = try #require(cluster[i].wallClockLead) / Self.second
            #expect((lead - (i == wrong ? seconds : 0)).magnitude <= 1)
        }
        let leader = try outage(of: cluster, seconds: 5)
        #expect(try life(from: start, on: leader, cluster) >= 30)
    }
}
