import MemberEngine
import Platform
import Raft
import RaftModel
import StateMachine
import Testing
import V3Model
import V3Store

/// A member applies no short entry that needs more memory than it has.
@Suite struct CostlyEntryTests {
    private static let limitBytes = 10_000_000
    private static let deletion = V3Command.deleteRange(DeleteRangeRequest(key: [0], rangeEnd: [0]))
    private static let copy = V3Command.put(PutRequest(key: [1], ignoreValue: true))

    private let cluster: EngineCluster
    private let leader: Int
    private var follower: Int { (leader + 1) % 3 }
    private var other: Int { (leader + 2) % 3 }

    init() throws {
        (cluster, leader) = try EngineCluster.withV3()
        cluster.run(.puts(0..<4999), on: leader)
        let value = [UInt8](repeating: 1, count: 100_000)
        cluster.run(.put(PutRequest(key: [1], value: value)), on: leader)
        cluster.tick()
    }

    private func measure(percent: Int, on i: Int) {
        cluster.measureMemory(percent: percent, of: Self.limitBytes, on: i)
    }

    private func revision(on i: Int) -> Int64 { cluster.keys(on: i).revision }

    @Test func aFollowerTakesASnapshotInPlaceOfALargeDeletion() throws {
        measure(percent: 93, on: follower)
        cluster.run(Self.deletion, on: leader)
        cluster.tick(times: 3)
        #expect(cluster.keys(on: follower).keyCount == 5000)
        measure(percent: 93, on: follower)
        #expect(cluster[follower].memory.isTooSmall)

        // The quorum needs the follower from here on.
        cluster.crash(other)
        cluster.run(.compaction(CompactionRequest(revision: revision(on: leader))), on: leader)
        #expect(cluster.keys(on: leader).compactRevision == revision(on: leader))
        let hasDropped = {
            measure(percent: 93, on: follower)
            return cluster[follower].state.lacksKeys
        }
        try #require(cluster.tick(until: hasDropped))
        measure(percent: 10, on: follower)
        try #require(cluster.tick(until: { cluster.members[follower].installedCount == 1 }))
        cluster.tick(times: 3)
        #expect(cluster[follower].state.contentHash == cluster[leader].state.contentHash)
        #expect(!cluster[follower].memory.isTooSmall)
    }

    @Test func theSnapshotWaitsUntilTheDroppedKeysAreFree() throws {
        let value = [UInt8](repeating: 1, count: 1_000_000)
        for key in 2...4 as ClosedRange<UInt8> {
            cluster.run(.put(PutRequest(key: [key], value: value)), on: leader)
        }
        measure(percent: 93, on: follower)
        cluster.run(Self.deletion, on: leader)
        let hasDropped = {
            measure(percent: 93, on: follower)
            return cluster[follower].state.lacksKeys
        }
        try #require(cluster.tick(until: hasDropped))
        cluster.tick(times: 10)
        #expect(cluster.members[follower].installedCount == 0)
        measure(percent: 10, on: follower)
        #expect(cluster.tick(until: { cluster.members[follower].installedCount == 1 }))
    }

    @Test func smallDeletionsGoOnAtAnyUse() {
        for i in 0..<3 { measure(percent: 99, on: i) }
        let ends = ["k10", "k19"].map { Array($0.utf8) }
        cluster.run(.deleteRange(DeleteRangeRequest(key: ends[0], rangeEnd: ends[1])), on: leader)
        cluster.tick(times: 3)
        #expect((0..<3).map { cluster.keys(on: $0).keyCount } == [4001, 4001, 4001])
    }

    @Test func copiesOfAValueWaitForTheNextMeasurement() {
        let before = revision(on: leader)
        measure(percent: 60, on: follower)
        for _ in 0..<60 { _ = cluster.submit(Self.copy, on: leader) }
        cluster.tick(times: 10)
        #expect([leader, follower].map { revision(on: $0) - before } == [60, 35])

        // This measurement is from before the copies.
        cluster.members[follower].residentBytes.withLock { $0 = Self.limitBytes / 100 * 96 }
        measure(percent: 60, on: follower)
        cluster.tick(times: 3)
        #expect(revision(on: follower) == before + 35)

        cluster.members[follower].residentBytes.withLock { $0 = nil }
        measure(percent: 60, on: follower)
        #expect(!cluster[follower].memory.isTooSmall)
        cluster.tick(times: 3)
        #expect(revision(on: follower) == before + 60)
    }

    @Test func impliedDirectoriesWaitUntilTheLimitIsRaised() {
        measure(percent: 60, on: follower)
        let paths = (0..<20).map { "/\($0)" + String(repeating: "/d", count: 1000) }
        for path in paths { _ = cluster.put(path, "v", on: leader) }
        cluster.tick(times: 3)
        #expect(cluster.value(of: paths[10], on: follower) == "v")
        #expect(cluster.value(of: paths[19], on: follower) == nil)
        cluster[follower].memoryMeasured(nil)
        cluster.tick(times: 3)
        #expect(cluster.value(of: paths[19], on: follower) == "v")
    }

    /// The member that admits them can still have the key's earlier, small value.
    @Test func refreshesOfALargeValueWaitForTheNextMeasurement() {
        _ = cluster.put("/k", String(repeating: "v", count: 100_000), on: leader)
        cluster.tick()
        let before = cluster[follower].state.storeIndex
        measure(percent: 60, on: follower)
        var request = Request(method: .put, path: Array("/1/k".utf8))
        request.refresh = true
        for _ in 0..<60 {
            let ticket = cluster.nextTicket()
            request.withView { cluster[leader].propose(Proposal(.v2($0)), ticket: ticket) }
        }
        cluster.tick(times: 3)
        #expect(cluster[follower].state.storeIndex == before + 36)
        measure(percent: 60, on: follower)
        cluster.tick(times: 3)
        #expect(cluster[follower].state.storeIndex == before + 60)
    }

    @Test func aRefreshAndADeletionByValueGoOnAtAnyUse() {
        let (small, large) = (
            String(repeating: "v", count: 5000), String(repeating: "v", count: 200_000)
        )
        for (path, value) in [("/a", small), ("/b", large)] {
            _ = cluster.put(path, value, on: leader)
        }
        cluster.tick()
        measure(percent: 99, on: follower)
        var refresh = Request(method: .put, path: Array("/1/a".utf8))
        var deletion = Request(method: .delete, path: Array("/1/b".utf8))
        (refresh.refresh, deletion.previousValue) = (true, Array(large.utf8))
        for request in [refresh, deletion] {
            let ticket = cluster.nextTicket()
            request.withView { cluster[leader].propose(Proposal(.v2($0)), ticket: ticket) }
        }
        cluster.tick(times: 3)
        #expect(cluster.value(of: "/b", on: follower) == nil)
    }

    @Test func aDeletionWithoutRightsNeedsNoMemory() throws {
        let commands: [AuthCommand] = [
            .userAdd(.init(name: "root", options: .init(noPassword: true))),
            .userGrantRole(.init(user: "root", role: "root")), .enable,
        ]
        for command in commands { _ = try cluster.run(.auth(command), on: leader)?.get() }
        measure(percent: 99, on: follower)
        #expect(cluster.run(Self.deletion, on: leader) == .failure(.userNameEmpty))
        cluster.tick()
        #expect(cluster[follower].appliedIndex == cluster[leader].appliedIndex)
    }

    @Test func aBranchThatIsNotTakenNeedsNoMemory() {
        measure(percent: 99, on: follower)
        let isNew = Compare(key: [1], operand: .version(0))
        let all = RequestOp.deleteRange(DeleteRangeRequest(key: [2], rangeEnd: [0]))
        cluster.run(.txn(TxnRequest(compare: [isNew], success: [all])), on: leader)
        cluster.tick()
        #expect(cluster[follower].appliedIndex == cluster[leader].appliedIndex)
    }

    @Test func aLeaderThatNoVoterReplacesTriesEachOnce() throws {
        var transferCount = 0
        cluster[leader].onRaftEvent = { if case .transferStarted = $0 { transferCount += 1 } }
        cluster.isDelayed = { $0.kind == .timeoutNow }
        let before = revision(on: leader)
        measure(percent: 96, on: leader)
        for _ in 0..<5 { _ = cluster.submit(Self.copy, on: follower) }
        let isDone = {
            measure(percent: 96, on: leader)
            return revision(on: leader) == before + 5
        }
        #expect(cluster.tick(until: isDone, limit: 400))
        #expect(transferCount == 2)
    }

    @Test func aLeaderHandsOver() throws {
        measure(percent: 93, on: leader)
        _ = cluster.submit(Self.deletion, on: follower)
        cluster.tick(times: 3)
        let isFollower = {
            measure(percent: 93, on: leader)
            return cluster.leader.map { $0 != leader } == true
        }
        try #require(cluster.tick(until: isFollower))
        #expect((0..<3).count { cluster.keys(on: $0).keyCount == 0 } == 2)
        #expect(cluster.keys(on: leader).keyCount == 5000)
    }

    @Test func leadersThatAreShortFindTheMemberWithRoom() throws {
        let large = try #require([follower, other].max { cluster.ids[$0] < cluster.ids[$1] })
        let small = (0..<3).filter { $0 != large }
        func measureAll() { for i in small { measure(percent: 99, on: i) } }
        measureAll()
        _ = cluster.submit(Self.deletion, on: large)
        try #require(
            cluster.tick(until: {
                measureAll()
                return cluster.leader == large
            }))
        #expect(small.map { cluster.keys(on: $0).keyCount } == [5000, 5000])
    }

    @Test func aStuckFollowerStopsGrowthAndGetsASnapshotAfterItsEntry() throws {
        cluster[leader].wantSnapshot(always: true)
        cluster.tick()
        let copies = TxnRequest(success: [.put(PutRequest(key: [1], ignoreValue: true))])
        func measure() { cluster.measureMemory(percent: 50, of: 200_000, on: follower) }
        measure()
        cluster.run(.txn(copies), on: leader)
        let index = cluster[leader].appliedIndex
        measure()
        cluster.tick(times: 2)
        #expect(cluster[leader].memory.fullMembers == [cluster.ids[follower]])
        try #require(
            cluster.tick(until: {
                if !cluster[follower].state.lacksKeys { measure() }
                return cluster[follower].state.lacksKeys
            }))
        self.measure(percent: 10, on: follower)
        try #require(cluster.tick(until: { cluster.members[follower].installedCount == 1 }))
        #expect(cluster[follower].snapshotIndex >= index)
    }

    @Test func aMeasurementWithinAnEntryGrantsNoMemoryTwice() throws {
        let (cluster, leader) = try EngineCluster.withV3 { $0.expiryStepCount = 1 }
        let (follower, keys) = ((leader + 1) % 3, (1...30).map { [UInt8($0)] })
        let value = [UInt8](repeating: 1, count: 100_000)
        for key in keys { cluster.run(.put(PutRequest(key: key, value: value)), on: leader) }
        cluster.tick()
        let before = cluster.keys(on: follower).revision
        cluster.members[follower].timesShortWaits = true
        cluster.measureMemory(percent: 60, of: Self.limitBytes, on: follower)
        let copies = TxnRequest(success: keys.map { .put(PutRequest(key: $0, ignoreValue: true)) })
        for _ in 0..<2 { cluster.run(.txn(copies), on: leader) }
        try #require(cluster[follower].state.isWithinEntry)
        cluster.measureMemory(percent: 61, of: Self.limitBytes, on: follower)
        cluster.members[follower].timesShortWaits = false
        cluster.tick(times: 5)
        #expect(cluster.keys(on: follower).revision == before + 1)
    }

    /// At 93 %, the lease's end may fit. At 99 % it does not, and only the leader tries it.
    @Test(arguments: [(1, 93), (1, 99), (3, 93), (3, 99)])
    func aClusterThatIsShortEverywhereGoesOn(size: Int, percent: Int) throws {
        let (cluster, leader) = try EngineCluster.withV3(size: size)
        cluster.grant(7, ttl: 2, on: leader)
        cluster.run(.puts(0..<5000, lease: 7), on: leader)
        let isRevoked = {
            for i in 0..<size {
                let percent = cluster.keys(on: i).keyCount > 0 ? percent : 10
                cluster.measureMemory(percent: percent, of: Self.limitBytes, on: i)
            }
            return (0..<size).allSatisfy {
                !cluster[$0].state.lacksKeys && !cluster.hasLease(7, on: $0)
            }
        }
        #expect(cluster.tick(until: isRevoked, limit: 400))
        #expect(cluster.members.count { $0.installedCount > 0 } == (percent == 99 ? size - 1 : 0))
    }
}
