import MemberDriver
import MemberEngine
import RaftModel
import Testing

@Suite struct FlowLimitsTests {
    private let value = String(repeating: "v", count: 1000)

    private func put(_ count: Int, _ cluster: EngineCluster, on i: Int) -> [Ticket] {
        (0..<count).map { cluster.put("/k\($0)", value, on: i) }
    }

    @Test func aLeaderKeepsFewBytesForADeadFollower() throws {
        let (cluster, leader) = try EngineCluster.started {
            ($0.flow.cachedBytes, $0.trimLogBytes) = (10_000, 1000)
        }
        cluster.crash((leader + 1) % 3)
        _ = put(100, cluster, on: leader)
        cluster.settle()
        #expect((8000...10_000).contains(cluster[leader].logBytes))
    }

    @Test(arguments: [0, 1]) func aBurstArrivesInOrderOrIsRefusedAtOnce(distance: Int) throws {
        let (cluster, leader) = try EngineCluster.started {
            ($0.flow.queuedBytes, $0.flow.forwardedBytes, $0.flow.backlogBytes) = (
                20_000, 500, 2000
            )
        }
        let i = (leader + distance) % 3
        let tickets = put(30, cluster, on: i)
        cluster.step()
        #expect(cluster[i].queuedCount == 18)
        for ticket in tickets[19...] {
            #expect(cluster.answer(ticket, on: i)?.refusal == .tooManyBytes(limit: 20_000))
        }
        cluster.settle()
        let indices = tickets.compactMap { ticket -> UInt64? in
            if case .applied(_, let at)? = cluster.answer(ticket, on: i) {
                at.raftIndex
            } else {
                nil
            }
        }
        #expect(indices.count == 19 && indices == indices.sorted())
        #expect(cluster[i].queuedBytes == 0)
    }

    @Test func aLostProposalThatFillsTheWindowIsProposedAgain() throws {
        let (cluster, leader) = try EngineCluster.started { $0.flow.forwardedBytes = 500 }
        let i = (leader + 1) % 3
        cluster.lostKinds = [.propose]
        let tickets = [1, 2].map { cluster.put("/k", value, on: i, connection: $0) }
        cluster.settle()
        cluster.lostKinds = []
        #expect(
            cluster.tick(
                until: { tickets.allSatisfy { cluster.answer($0, on: i)?.isApplied == true } },
                limit: 15))
    }

    /// Each write takes some ticks, so the last ones wait for longer than a request's time-out.
    @Test(arguments: [true, false])
    func queuedWritesTimeOutOnlyIfTheQueueStandsStill(isMoving: Bool) throws {
        let (cluster, leader) = try EngineCluster.started { $0.flow.forwardedBytes = 500 }
        let i = (leader + 1) % 3
        let tickets = put(20, cluster, on: i)
        cluster.isDelayed = { $0.kind == .propose }
        for _ in 0..<25 {
            for _ in 0..<5 { cluster.tick() }
            guard isMoving else { continue }
            let proposals = exchange(&cluster.delayed, with: [])
            cluster.members[leader].driver?.receive(proposals)
        }
        let answers = tickets.compactMap { cluster.answer($0, on: i) }
        #expect(answers.count == 20 && answers.allSatisfy { $0.isApplied == isMoving })
    }

    @Test func aTurnAppliesABoundedAmount() throws {
        let (cluster, leader) = try EngineCluster.started(size: 1) { $0.flow.turnBytes = 5000 }
        let tickets = put(50, cluster, on: leader)
        cluster.step()
        let before = cluster[leader].appliedIndex
        cluster.step()
        #expect((1...10).contains(cluster[leader].appliedIndex - before))
        #expect(cluster.tick(until: { cluster.answer(tickets[49], on: leader) != nil }))
    }
}
