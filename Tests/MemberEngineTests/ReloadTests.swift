import MemberEngine
import Platform
import RaftModel
import StateMachine
import Testing
import V3Model
import V3Store

@testable import MemberDriver

/// A follower frees its keys for a snapshot that does not fit beside them.
@Suite struct ReloadTests {
    private static let limitBytes = 1_000_000

    private func measure(percent: Int, on i: Int, _ cluster: EngineCluster) {
        cluster.measureMemory(percent: percent, of: Self.limitBytes, on: i)
    }

    /// Returns a follower that has just given up its keys, at a use of 85 %.
    private func withDroppedKeys(ofPercent percent: Int = 20) throws -> (
        EngineCluster, leader: Int, follower: Int
    ) {
        let (cluster, leader) = try EngineCluster.withV3 {
            ($0.snapshotEntryCount, $0.flow.cachedBytes) = (20, 1000)
        }
        let follower = (leader + 1) % 3
        cluster.run(.puts(0..<50), on: leader)
        _ = cluster.put(
            "/old", String(repeating: "v", count: Self.limitBytes / 100 * percent), on: leader)
        cluster.tick()
        cluster.cutOff = [follower]
        for number in 50..<150 { cluster.run(.puts(number..<number + 1), on: leader) }
        _ = cluster.put("/new", "v", on: leader)
        cluster.tick()
        cluster[leader].wantSnapshot()
        cluster.tick()
        measure(percent: 85, on: follower, cluster)
        (cluster.cutOff, cluster.isDelayed) = ([], { $0.kind == .snapshot })
        try #require(cluster.tick(until: { !cluster.delayed.isEmpty }))
        cluster.members[follower].driver?.receive(cluster.delayed)
        (cluster.delayed, cluster.isDelayed) = ([], { _ in false })
        try #require(cluster[follower].state.lacksKeys)
        return (cluster, leader, follower)
    }

    private func requireCatchingUp(_ follower: Int, _ cluster: EngineCluster) throws {
        try #require(cluster.tick(until: { cluster.value(of: "/new", on: follower) != nil }))
        cluster.tick(times: 3)
        let leader = try #require(cluster.leader)
        #expect(cluster[follower].state.contentHash == cluster[leader].state.contentHash)
        #expect(cluster[follower].isReadable && !cluster.members[follower].wasVoid)
    }

    @Test func savingSortsTheColdKeysBesideAHotOne() throws {
        let (cluster, leader) = try EngineCluster.withV3 { _ in }
        let state = cluster[leader].state
        cluster.run(.puts(0..<50), on: leader)
        let bufferBytes = state.v3.view.savingBytes
        cluster.run(.puts(0..<1), on: leader)
        let revision = state.v3.view.keys.revision
        cluster.run(.compaction(CompactionRequest(revision: revision)), on: leader)
        for _ in 0..<60 { cluster.run(.puts(0..<1), on: leader) }
        #expect(state.v3.view.savingBytes - bufferBytes == 50 * MemoryCost.ordering)
    }

    @Test func savingMayUseTheRestOfTheLimit() throws {
        let (cluster, leader) = try EngineCluster.withV3 { _ in }
        cluster.measureMemory(percent: 0, of: 1000 << 20, on: leader)
        let memory = try #require(cluster.members[leader].driver).ceiling()
        #expect(throws: MemoryShortage.self) { try memory.require(950 << 20) }
        try memory.requireBriefly(950 << 20)
        #expect(throws: MemoryShortage.self) { try memory.requireBriefly(995 << 20) }
    }

    @Test func savingGetsNoMoreThanTheAddressSpace() throws {
        let memory = MemoryCeiling(
            bytesMax: 900 << 20, briefBytes: 80 << 20, residentBytes: { 0 },
            unmappedBytes: { 30 << 20 })
        try memory.requireBriefly(10 << 20)
        #expect(throws: MemoryShortage.self) { try memory.requireBriefly(60 << 20) }
    }

    @Test func theFollowerFreesItsKeysFirstAndItsReadsWait() throws {
        let (cluster, _, follower) = try withDroppedKeys()
        #expect(
            cluster.keys(on: follower).keyCount == 0
                && cluster.value(of: "/old", on: follower) == nil)
        let (read, write) = (cluster.nextTicket(), cluster.put("/k", "v", on: follower))
        cluster[follower].whenReadable(ticket: read)
        cluster.tick(times: 5)
        #expect(cluster.answer(read, on: follower) == nil && !cluster[follower].isDamaged)
        #expect(cluster.answer(write, on: follower)?.refusal == .loadingSnapshot)

        measure(percent: 10, on: follower, cluster)
        try requireCatchingUp(follower, cluster)
        #expect(cluster.answer(read, on: follower)?.isReadable == true)
        #expect(cluster.members[follower].installedCount == 1)
    }

    /// The keys had `percent` of the limit, and buffers have taken 8 % since they were freed.
    @Test(arguments: [0, 20]) func buffersThatGrowDoNotDelayTheLoad(percent: Int) throws {
        let (cluster, _, follower) = try withDroppedKeys(ofPercent: percent)
        measure(percent: 85 - percent + 8, on: follower, cluster)
        #expect(cluster.tick(until: { cluster.members[follower].installedCount == 1 }, limit: 20))
    }

    @Test func aCrashWithoutKeysLosesNothing() throws {
        let (cluster, _, follower) = try withDroppedKeys()
        cluster.cutOff = [follower]
        cluster.crash(follower)
        cluster.restart(follower)
        cluster.tick()
        #expect(cluster.keys(on: follower).keyCount == 50)
        cluster.cutOff = []
        try requireCatchingUp(follower, cluster)
    }

    @Test func aFollowerWithoutKeysVotesAndAsksTheNextLeader() throws {
        let (cluster, leader, follower) = try withDroppedKeys()
        cluster.crash(leader)
        try #require(cluster.tick(until: { cluster.leader != nil }))
        #expect(cluster.leader != follower)
        measure(percent: 10, on: follower, cluster)
        try requireCatchingUp(follower, cluster)
    }

    /// It would ignore candidates for that leader's sake.
    @Test func aFollowerWithoutKeysForgetsADeadLeader() throws {
        let (cluster, leader, follower) = try withDroppedKeys()
        cluster.crash(leader)
        cluster.cutOff = [follower]
        #expect(cluster.tick(until: { cluster[follower].leader == .none }, limit: 25))
    }

    /// The etcd gets no request for a snapshot. It may send one until the follower takes entries.
    @Test func aFollowerWithoutKeysEndsUnderAnEtcd() throws {
        let (cluster, leader) = try EngineCluster.started()
        let (follower, node) = ((leader + 1) % 3, cluster.members[(leader + 1) % 3])
        let etcd = PeerAbilities(isKvd: false, takesSnapshotFiles: false, ordersProposals: false)
        node.driver?.learnt(etcd, of: cluster.ids[leader])
        cluster.lostKinds = [.readIndex]
        cluster.tick(times: 50)
        _ = cluster[follower].dropKeys(for: Message(.snapshot))
        #expect(!cluster.tick(until: { node.stop != nil }, limit: 20))
        _ = cluster.put("/k", "v", on: leader)
        try #require(cluster.tick(until: { node.stop != nil }))
        #expect(node.stop == .keysNotRestoredByEtcd)
    }

    @Test func entriesMakeUpForASnapshotThatDidNotFit() throws {
        let (cluster, leader) = try EngineCluster.started()
        let follower = (leader + 1) % 3
        cluster.cutOff = [follower]
        _ = cluster.put("/new", "v", on: leader)
        cluster.tick()
        cluster[follower].snapshotDidNotFit()
        measure(percent: 10, on: follower, cluster)
        #expect(cluster[follower].memory.isTooSmall)
        cluster.cutOff = []
        try #require(cluster.tick(until: { cluster.value(of: "/new", on: follower) != nil }))
        measure(percent: 10, on: follower, cluster)
        #expect(!cluster[follower].memory.isTooSmall)
    }
}
