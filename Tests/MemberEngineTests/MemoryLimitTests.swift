import MemberEngine
import Platform
import RaftModel
import StateMachine
import Testing

@Suite struct MemoryLimitTests {
    private func use(_ used: Int) -> MemoryUse {
        MemoryUse(
            limitBytes: 1_000_000, usedBytes: used * 10_000,
            residentBytes: used * 10_000)
    }

    private func refusal(of request: Request, on i: Int, _ cluster: EngineCluster) throws
        -> Refusal?
    {
        let ticket = cluster.nextTicket()
        request.withView { cluster[i].propose(Proposal(.v2($0)), ticket: ticket) }
        try #require(cluster.tick(until: { cluster.answer(ticket, on: i) != nil }))
        return cluster.answer(ticket, on: i)?.refusal
    }

    private func put(
        _ path: String, _ value: String = "", _ change: (inout Request) -> Void = { _ in }
    )
        -> Request
    {
        var request = Request(method: .put, path: Array(path.utf8), value: Array(value.utf8))
        change(&request)
        return request
    }

    @Test func aLevelEndsBelowItsBeginning() {
        var level = MemoryLevel.ample
        let levels = [64, 65, 74, 75, 85, 80, 79, 70, 69, 59].map { used in
            level = MemoryLevel(use(used), after: level)
            return level.rawValue
        }
        #expect(levels == [0, 1, 1, 2, 3, 3, 2, 2, 1, 0])
    }

    @Test(arguments: [(64, 85), (128, 90)])
    func aFragmentedHeapLeavesRoomToFeedAFollower(megabytes: Int, percent: Int) {
        var use = MemoryUse(limitBytes: megabytes << 20, usedBytes: 0, residentBytes: 0)
        use.residentBytes = use.bytes(percent: percent)
        #expect(MemoryLevel(use, after: .ample) == .full)
        use.residentBytes -= 1
        #expect(MemoryLevel(use, after: .ample) == .ample)
    }

    @Test(arguments: [78, 88])
    func writesAreRefusedByTheirGrowth(percent: Int) throws {
        let (cluster, leader) = try EngineCluster.started()
        try #require(try refusal(of: put("/1/k", "abc"), on: leader, cluster) == nil)
        cluster[leader].memoryMeasured(use(percent))
        let full = Refusal.memoryFull(cluster.ids[leader])
        let additions = [
            put("/1/new"), put("/1/k", "abcd"), put("/1/k") { $0.method = .post },
            put("/1/dir") { $0.isDirectory = true },
            put("/1/new") { ($0.previousExists, $0.refresh) = (false, true) },
        ]
        for request in additions { #expect(try refusal(of: request, on: leader, cluster) == full) }
        for request in [put("/1/k", "xyz"), put("/1/new", "v") { $0.previousIndex = 1 }] {
            #expect(try refusal(of: request, on: leader, cluster) == (percent < 85 ? nil : full))
        }
        let others = [
            put("/1/k") { $0.refresh = true }, put("/2/u", "v"),
            put("/1/k") { $0.method = .delete },
        ]
        for request in others { #expect(try refusal(of: request, on: leader, cluster) == nil) }
        #expect(cluster.value(of: "/k", on: leader) == nil)
    }

    @Test func theHistoryShrinksBeforeWritesAreRefused() throws {
        let (cluster, leader) = try EngineCluster.started()
        for _ in 0..<50 { _ = cluster.put("/k", String(repeating: "v", count: 1000), on: leader) }
        try #require(cluster.tick(until: { cluster[leader].state.historyBytes > 100_000 }))
        cluster[leader].memoryMeasured(use(68))
        #expect(cluster[leader].state.historyBytes <= 10_000)
        #expect(try refusal(of: put("/1/new"), on: leader, cluster) == nil)
        cluster[leader].memoryMeasured(nil)
        #expect(cluster[leader].state.historyBytesMax == StateOptions().historyBytesMax)
    }

    @Test(arguments: [false, true])
    func aFullFollowerStopsGrowthUntilItHasMemoryOrIsDown(crashes: Bool) throws {
        let (cluster, leader) = try EngineCluster.started()
        let (full, other) = ((leader + 1) % 3, (leader + 2) % 3)
        cluster[full].memoryMeasured(use(78))
        try #require(cluster.tick(until: { !cluster[other].memory.fullMembers.isEmpty }, limit: 3))
        for i in 0..<3 {
            #expect(
                try refusal(of: put("/1/new"), on: i, cluster) == .memoryFull(cluster.ids[full]))
        }
        if crashes { cluster.crash(full) }
        let isOver = {
            if !crashes { cluster[full].memoryMeasured(use(20)) }
            return cluster[other].memory.fullMembers.isEmpty
        }
        try #require(cluster.tick(until: isOver))
        #expect(try refusal(of: put("/1/new"), on: other, cluster) == nil)
    }

    @Test func votersAtTheEndOfTheirMemoryStillCommitDeletions() throws {
        let (cluster, leader) = try EngineCluster.started()
        try #require(try refusal(of: put("/1/k"), on: leader, cluster) == nil)
        for i in 0..<3 { cluster[i].memoryMeasured(use(98)) }
        let deletion = Request(method: .delete, path: Array("/1/k".utf8))
        #expect(try refusal(of: deletion, on: leader, cluster) == nil)
    }

    @Test func anEtcdIsToldNothing() throws {
        let (cluster, leader) = try EngineCluster.started(hasEtcd: true)
        for i in 0..<3 { cluster[leader].setIsKvd(cluster.ids[i], false) }
        cluster[leader].memoryMeasured(use(78))
        for _ in 0..<3 { cluster.tick() }
        #expect((0..<3).allSatisfy { cluster[$0].memory.fullMembers.isEmpty })
    }
}
