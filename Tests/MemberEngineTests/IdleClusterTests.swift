import MemberEngine
import RaftModel
import Testing

/// A cluster without writes and without TTLs adds nothing to its log.
@Suite struct IdleClusterTests {
    private let cluster: EngineCluster
    private let leader: Int

    init() throws {
        (cluster, leader) = try EngineCluster.started()
        _ = cluster.put("/a", "v", on: leader)
        cluster.tick(times: 250)
    }

    @Test func linearizableReadsAddNoEntry() {
        let index = cluster[leader].lastLogIndex
        for round in 0..<30 {
            let ticket = cluster.readLinearizably(on: round % 3)
            cluster.tick(times: 10)
            #expect(cluster.answer(ticket, on: round % 3)?.isReadable == true)
        }
        #expect(cluster[leader].lastLogIndex == index)
    }

    /// A restore to a time could not date the write otherwise, if its leader failed.
    @Test(arguments: [0, 1]) func aSyncPrecedesTheFirstWrite(distance: Int) {
        let index = cluster[leader].lastLogIndex
        _ = cluster.put("/b", "v", on: (leader + distance) % 3)
        cluster.settle()
        let added = cluster.members[leader].entries.filter { $0.index > index }
        #expect(added.map { (try? Request.decode($0.data))?.method } == [.sync, .put])
    }

    @Test func aFollowerAsksForTheTimeBeforeItsFirstTimeToLive() {
        cluster.lostKinds = [.readIndexResponse]
        _ = cluster.put("/lock", "v", on: (leader + 1) % 3, ttlSeconds: 5)
        cluster.settle()
        #expect(cluster.value(of: "/lock", on: leader) == nil)
        cluster.lostKinds = []
        #expect(cluster.tick(until: { cluster.value(of: "/lock", on: leader) != nil }, limit: 20))
    }

    @Test(arguments: [0, 1]) func anArchiveOnAnyMemberGetsTimes(distance: Int) {
        cluster[(leader + distance) % 3].wantsIdleSyncs = true
        for _ in 0..<3 {
            let index = cluster[leader].lastLogIndex
            cluster.tick(times: 110)
            #expect(cluster[leader].lastLogIndex > index)
        }
    }

    @Test func theShownTimeFollowsTheFollowersClocks() {
        for i in 0..<3 where i != leader { cluster.wallErrors[i] = 60_000_000_000 }
        cluster.tick(times: 10)
        #expect(cluster[leader].wallOffset > 59_000_000_000)
    }
}
