import MemberEngine
import Platform
import RaftModel
import Testing
import V3Model
import V3Store

@Suite struct V3SpaceTests {
    private static let put = V3Command.put(
        PutRequest(key: [1], value: Array(repeating: 0, count: 1000)))

    /// Puts until the store refuses.
    private func fill(_ cluster: EngineCluster, on i: Int) throws {
        let refused = (0..<30).first { _ in cluster.run(Self.put, on: i) == .failure(.noSpace) }
        try #require(refused ?? 0 > 10)
    }

    @Test func noSpaceEndsWhenACompactionFreesEnough() throws {
        let (cluster, leader) = try EngineCluster.withV3 { $0.v3.quotaBytes = 20_000 }
        let follower = (leader + 1) % 3
        try fill(cluster, on: follower)
        let alarm = AlarmMember(memberID: cluster.ids[follower].rawValue, alarm: .noSpace)
        #expect(cluster.keys(on: leader).alarms == [alarm])
        let index = cluster[leader].lastLogIndex
        let ticket = cluster.submit(Self.put, on: leader)
        cluster.settle()
        #expect(cluster.answer(ticket, on: leader)?.refusal == .quotaExceeded)
        #expect(cluster[leader].lastLogIndex == index)

        cluster.run(.compaction(CompactionRequest(revision: 2)), on: leader)
        cluster.tick(times: 15)
        #expect(cluster.keys(on: leader).alarms == [alarm])
        // The leader also ends the alarm of a member that is down.
        cluster.crash(follower)
        cluster.run(.compaction(CompactionRequest(revision: 10)), on: leader)
        cluster.tick()
        #expect(cluster.keys(on: leader).alarms.isEmpty)
        #expect((try? cluster.run(Self.put, on: leader)?.get()) != nil)
    }

    @Test(arguments: [false, true])
    func kubernetesCanCompactAFullCluster(lacksMemory: Bool) throws {
        let (cluster, leader) = try EngineCluster.withV3 { $0.v3.quotaBytes = 20_000 }
        if lacksMemory {
            cluster[leader].memoryMeasured(
                MemoryUse(limitBytes: 1_000_000, usedBytes: 900_000, residentBytes: 900_000))
        } else {
            try fill(cluster, on: leader)
        }
        let key = Array("compact_rev_key".utf8)
        func isTaken(_ puts: PutRequest...) -> Bool {
            let txn = TxnRequest(
                success: puts.map(RequestOp.put), failure: [.range(RangeRequest(key: key))])
            return (try? cluster.run(.txn(txn), on: leader)?.get()) != nil
        }
        let mark = PutRequest(key: key, value: Array("12".utf8))
        for _ in 0..<30 { try #require(isTaken(mark)) }
        #expect(cluster.keys(on: (leader + 1) % 3).find(key)?.version == 30)
        #expect(!isTaken(mark, PutRequest(key: [1])))
        #expect(!isTaken(PutRequest(key: key, value: Array(repeating: 0x31, count: 100))))

        // Marks without compactions come to an end.
        #expect((30..<200).first { _ in !isTaken(mark) } == 100)
        let revision = cluster.keys(on: leader).revision
        cluster.run(.compaction(CompactionRequest(revision: revision)), on: leader)
        #expect(isTaken(mark))
    }

    @Test func anAlarmThatAClientRaisedStaysWithoutACompaction() throws {
        let (cluster, leader) = try EngineCluster.withV3(size: 1)
        cluster.run(
            .alarm(AlarmRequest(action: .activate, memberID: 5, alarm: .noSpace)), on: leader)
        cluster.tick(times: 30)
        #expect(cluster.run(Self.put, on: leader) == .failure(.noSpace))
    }

    /// The alarm is not known to be committed at the start, so ticks come before it is applied.
    @Test func noSpaceEndsAfterARestartWithAHigherQuota() throws {
        let (cluster, leader) = try EngineCluster.withV3 { $0.v3.quotaBytes = 20_000 }
        let commit = cluster[leader].appliedIndex
        try fill(cluster, on: leader)
        for i in cluster.members.indices {
            cluster.crash(i)
            cluster.setCommit(of: i, to: commit)
            cluster.members[i].configuration.v3.quotaBytes = 1_000_000
            cluster.restart(i)
        }
        cluster.tick()
        try #require(cluster.keys(on: leader).alarms.isEmpty)
        cluster.tick(times: 50)
        #expect((try? cluster.run(Self.put, on: leader)?.get()) != nil)
    }

    @Test func periodicCompactionKeepsTheRetention() throws {
        let (cluster, leader) = try EngineCluster.withV3 { $0.v3.retention = .time(.seconds(2)) }
        for _ in 0..<70 {
            cluster.run(Self.put, on: leader)
            cluster.tick()
            let keys = cluster.keys(on: (leader + 1) % 3)
            // There is one revision for each tick.
            #expect(keys.compactRevision == -1 || keys.revision - keys.compactRevision >= 20)
            #expect(keys.revision - keys.compactRevision <= 44)
        }
    }

    @Test func compactionByRevisionsRunsEveryFiveMinutes() throws {
        let (cluster, leader) = try EngineCluster.withV3(size: 1) {
            $0.v3.retention = .revisions(3)
        }
        for _ in 0..<10 { cluster.run(Self.put, on: leader) }
        cluster.tick(times: 5)
        #expect(cluster.keys(on: leader).compactRevision == -1)
        cluster.monotonic += 300_000_000_000
        cluster.tick(times: 2)
        #expect(cluster.keys(on: leader).compactRevision == 8)
    }

    @Test func aCompactionThatWasDroppedIsRepeated() throws {
        let (cluster, leader) = try EngineCluster.withV3(size: 1) {
            $0.v3.retention = .revisions(3)
        }
        for _ in 0..<10 { cluster.run(Self.put, on: leader) }
        cluster.stalledDisks = [leader]
        _ = cluster.submit(Self.put, on: leader)
        cluster.tick(times: 20)
        cluster.monotonic += 300_000_000_000
        cluster.tick(times: 2)
        let put = cluster.submit(Self.put, on: leader)
        try #require(cluster.tick(until: { cluster.answer(put, on: leader) != nil }))
        cluster.stalledDisks = []
        #expect(cluster.tick(until: { cluster.keys(on: leader).compactRevision > 0 }, limit: 600))
    }
}
