import MemberDriver
import MemberEngine
import Platform
import RaftModel
import StateMachine
import Testing
import V2Store
import V3Model
import V3Store

/// An entry gets into the log only if the members can apply it within their limit.
@Suite struct MemoryRoomTests {
    private static let limitBytes = 10_000_000

    private func measure(percent: Int, on i: Int, _ cluster: EngineCluster) {
        cluster.measureMemory(percent: percent, of: Self.limitBytes, on: i)
    }

    private func refusals(of commands: [V3Command], on i: Int, _ cluster: EngineCluster)
        -> [Refusal?]
    {
        let tickets = commands.map { cluster.submit($0, on: i) }
        cluster.settle()
        return tickets.map { cluster.answer($0, on: i)?.refusal }
    }

    @Test func writesInFlightCountByTheirGrowthAndNotByTheirSize() throws {
        let (cluster, leader) = try EngineCluster.withV3()
        measure(percent: 55, on: leader, cluster)
        let burst = (0..<4).map { V3Command.puts($0 * 1000..<$0 * 1000 + 1000) }
        let full = Refusal.tooManyBytes(limit: Self.limitBytes / 10)
        #expect(refusals(of: burst, on: leader, cluster) == [nil, nil, full, full])
        #expect(refusals(of: [burst[2]], on: leader, cluster) == [nil])
    }

    @Test func aPutThatKeepsItsValueCountsWithThatValue() throws {
        let (cluster, leader) = try EngineCluster.withV3()
        cluster.run(
            .put(PutRequest(key: [1], value: .init(repeating: 1, count: 1_100_000))), on: leader)
        measure(percent: 55, on: leader, cluster)
        let keep = V3Command.put(PutRequest(key: [1], ignoreValue: true))
        #expect(refusals(of: [keep], on: leader, cluster) == [.memoryFull(cluster.ids[leader])])
    }

    @Test func eachCopyCountsWithTheWritesAheadOfIt() throws {
        let (cluster, leader) = try EngineCluster.withV3()
        let keys: [[UInt8]] = [[1], [2], [3]]
        let puts = { (count: Int) in
            keys.map {
                V3Command.put(PutRequest(key: $0, value: .init(repeating: 1, count: count)))
            }
        }
        #expect(refusals(of: puts(1), on: leader, cluster) == [nil, nil, nil])
        measure(percent: 55, on: leader, cluster)
        let copies = TxnRequest(success: keys.map { .put(PutRequest(key: $0, ignoreValue: true)) })
        let found = refusals(of: puts(200_000) + [.txn(copies)], on: leader, cluster)
        #expect(found == [nil, nil, nil, .tooManyBytes(limit: Self.limitBytes / 10)])
    }

    @Test func theMarginsOfCopiesDoNotMultiply() throws {
        let (cluster, leader) = try EngineCluster.withV3()
        cluster.run(.puts(0..<10), on: leader)
        cluster.measureMemory(percent: 10, of: 256 << 20, on: leader)
        let puts = (0..<10).map { PutRequest(key: Array("k\($0)".utf8), ignoreValue: true) }
        let copies = V3Command.txn(TxnRequest(success: puts.map { .put($0) }))
        let found = refusals(of: Array(repeating: copies, count: 20), on: leader, cluster)
        #expect(found.allSatisfy { $0 == nil })
    }

    @Test func aDeepKeyOfV2CountsWithItsDirectories() throws {
        let (cluster, leader) = try EngineCluster.started()
        measure(percent: 55, on: leader, cluster)
        let tickets = (0..<5).map {
            cluster.put("/\($0)" + String(repeating: "/d", count: 1000), "v", on: leader)
        }
        cluster.settle()
        #expect(
            tickets.map { cluster.answer($0, on: leader)?.isApplied } == [
                true, true, true, false, false,
            ])
    }

    /// Returns whether each of these refreshes is applied.
    private func refresh(
        _ paths: [String], on i: Int, _ cluster: EngineCluster,
        _ change: (inout Request) -> Void = { _ in }
    ) -> [Bool] {
        let tickets = paths.map { path in
            var request = Request(method: .put, path: Array("/1\(path)".utf8))
            request.refresh = true
            change(&request)
            let ticket = cluster.nextTicket()
            request.withView {
                cluster[i].propose(Proposal(.v2($0), timeToLive: 1 << 50), ticket: ticket)
            }
            return ticket
        }
        cluster.settle()
        return tickets.map { cluster.answer($0, on: i)?.isApplied == true }
    }

    @Test(arguments: [true, false]) func aRefreshThatCreatesItsKeyCounts(isPost: Bool) throws {
        let (cluster, leader) = try EngineCluster.started()
        measure(percent: 55, on: leader, cluster)
        let paths = (0..<5).map { "/\($0)" + String(repeating: "/d", count: 1000) }
        let found = refresh(paths, on: leader, cluster) {
            if isPost { $0.method = .post } else { $0.previousExists = false }
        }
        #expect(found == [true, true, true, false, false])
    }

    @Test func aFirstTTLNeedsMemory() throws {
        let (cluster, leader) = try EngineCluster.started()
        for path in ["/a", "/b"] { _ = cluster.put(path, "v", on: leader) }
        cluster.settle()
        measure(percent: 80, on: leader, cluster)
        #expect(refresh(["/a"], on: leader, cluster) == [true])
        measure(percent: 99, on: leader, cluster)
        #expect(refresh(["/a", "/b"], on: leader, cluster) == [true, false])
    }

    @Test func firstTTLsInFlightCountWithTheirPaths() throws {
        let (cluster, leader) = try EngineCluster.started()
        let paths = (0..<3).map { "/\($0)" + String(repeating: "k", count: 15_000) }
        for path in paths { _ = cluster.put(path, "v", on: leader) }
        cluster.settle()
        measure(percent: 84, on: leader, cluster)
        #expect(refresh(paths, on: leader, cluster) == [true, true, false])
    }

    @Test func aRefreshCountsItsCopyBesideASnapshot() throws {
        let (cluster, leader) = try EngineCluster.started(size: 1)
        _ = cluster.put("/small", "v", on: leader)
        _ = cluster.put("/large", String(repeating: "v", count: 4000), on: leader)
        cluster.settle()
        let paths = ["/small", "/large"]
        #expect(refresh(paths, on: leader, cluster) == [true, true])
        measure(percent: 95, on: leader, cluster)
        #expect(refresh(paths, on: leader, cluster) == [true, true])
        cluster.keepsSnapshots = false
        cluster[leader].wantSnapshot(always: true)
        cluster.tick()
        try #require(cluster.members[leader].unsavedIndex != nil)
        #expect(refresh(paths, on: leader, cluster) == [true, false])
    }

    @Test func manySmallKeysLeaveRoomForTheirDeletion() throws {
        let (cluster, leader) = try EngineCluster.withV3(size: 1)
        cluster.run(.puts(0..<20_000), on: leader)
        measure(percent: 55, on: leader, cluster)
        #expect(cluster[leader].memory.isFull)

        let all = V3Command.deleteRange(DeleteRangeRequest(key: [0], rangeEnd: [0]))
        let some = V3Command.deleteRange(
            DeleteRangeRequest(key: Array("k2".utf8), rangeEnd: Array("k21".utf8)))
        measure(percent: 99, on: leader, cluster)
        #expect(
            refusals(
                of: [
                    all, .txn(TxnRequest(success: [.deleteRange(.init(key: [0], rangeEnd: [0]))])),
                    some,
                ], on: leader, cluster)
                == [.deletionTooLarge(keysMax: 1000), .deletionTooLarge(keysMax: 1000), nil])
        measure(percent: 55, on: leader, cluster)
        #expect(refusals(of: [all], on: leader, cluster) == [nil])
        #expect(cluster.keys(on: leader).keyCount == 0)
    }

    @Test func anEmptiedStoreTakesThePutThatItsNextCompactionNeeds() throws {
        let (cluster, leader) = try EngineCluster.withV3(size: 1)
        cluster.run(.puts(0..<2), on: leader)
        cluster.run(.deleteRange(DeleteRangeRequest(key: [0], rangeEnd: [0])), on: leader)
        cluster.run(.compaction(CompactionRequest(revision: 3)), on: leader)
        measure(percent: 78, on: leader, cluster)
        #expect(refusals(of: [.puts(0..<1)], on: leader, cluster) == [nil])
        #expect(
            refusals(of: [.puts(1..<2)], on: leader, cluster) == [.memoryFull(cluster.ids[leader])])
    }

    @Test func leasesCountAgainstTheQuota() throws {
        let (cluster, leader) = try EngineCluster.withV3(size: 1) { $0.v3.quotaBytes = 2000 }
        for id in 1...Int64(100) { cluster.grant(id, ttl: 600, on: leader) }
        #expect((20..<40).contains(cluster.keys(on: leader).leaseCount))
    }

    @Test func aFollowerAtItsLimitAppliesNothingBesideItsSnapshot() throws {
        let (cluster, leader) = try EngineCluster.withV3()
        let follower = (leader + 1) % 3
        cluster.keepsSnapshots = false
        cluster[follower].wantSnapshot(always: true)
        cluster.tick()
        let index = try #require(cluster.members[follower].unsavedIndex)
        cluster.members[follower].timesShortWaits = true
        measure(percent: 90, on: follower, cluster)
        cluster.run(.puts(0..<1), on: leader)
        cluster.tick(times: 2)
        #expect(cluster.keys(on: follower).keyCount == 0)
        cluster[follower].snapshotFailed(index: index)
        cluster.tick(times: 2)
        #expect(cluster.keys(on: follower).keyCount == 1)
    }
}
