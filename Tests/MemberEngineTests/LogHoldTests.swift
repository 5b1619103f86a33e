import MemberEngine
import RaftModel
import Testing

@testable import MemberDriver

/// A leader keeps the log that a follower needs to catch up, within limits.
@Suite struct LogHoldTests {
    private let follower = MemberID(2)
    private var holds = LogHolds()

    private func fill(_ cluster: EngineCluster, on i: Int) {
        for number in 0..<200 {
            _ = cluster.put("/k\(number % 10)", "0123456789", on: i)
            if number % 5 == 4 { cluster.settle() }
        }
    }

    @Test(arguments: [true, false])
    func theLogAfterADeliveredSnapshotStays(untilDiskIsFull: Bool) throws {
        let (cluster, leader) = try EngineCluster.started {
            ($0.snapshotEntryCount, $0.flow.cachedBytes) = (20, 1000)
        }
        let (behind, node) = ((leader + 1) % 3, cluster.members[leader])
        cluster.cutOff = [behind]
        fill(cluster, on: leader)
        cluster.cutOff = []
        let id = cluster.ids[behind]
        cluster.isDelayed = { $0.from == id && $0.kind == .appendResponse && !$0.reject }
        try #require(cluster.tick(until: { cluster.members[behind].installedCount == 1 }))
        cluster.cutOff = [behind]
        let sent = cluster[behind].snapshotIndex
        fill(cluster, on: leader)
        cluster.tick()
        try #require(cluster[leader].snapshotIndex > sent + 100)
        #expect(node.releasedIndex == sent)
        if untilDiskIsFull {
            node.driver?.diskBecame(full: true)
            cluster.tick()
        } else {
            _ = cluster.tick(until: { node.releasedIndex > sent }, limit: 610)
        }
        #expect(node.releasedIndex > sent + 50)
    }

    private mutating func release(match: UInt64?, at now: Int64 = 0) -> UInt64? {
        holds.update(firstInMemory: 1000, now: now) { _ in match }
        return holds.nextRelease(offered: nil, isDiskFull: false)
    }

    @Test mutating func theReleaseFollowsAFeedUntilItStalls() {
        let step = LogHolds.patience - 1
        holds.feed(follower, after: 10, now: 0)
        holds.allowRelease(through: 500, allowance: 1000)
        #expect(release(match: 0) == 10)
        #expect(release(match: 20, at: step) == 20)
        #expect(release(match: 30, at: 2 * step) == 30)
        holds.feed(follower, after: 30, now: 3 * step)
        #expect(release(match: 30, at: 3 * step) == nil)
        #expect(release(match: 30, at: 3 * step + 1) == 500)
    }

    @Test(arguments: [nil, 999] as [UInt64?])
    mutating func aFollowerThatIsGoneOrHasCaughtUpHoldsNothing(match: UInt64?) {
        holds.feed(follower, after: 10, now: 0)
        holds.allowRelease(through: 1200, allowance: 1000)
        #expect(release(match: match) == 1200)
    }

    @Test mutating func eachReleaseWaitsOnlyForItsAllowance() {
        holds.feed(follower, after: 10, now: 0)
        holds.allowRelease(through: 100, allowance: 1000)
        holds.logGrew(by: 600)
        holds.allowRelease(through: 200, allowance: 1000)
        #expect(release(match: 11) == 11)
        holds.logGrew(by: 600)
        #expect(release(match: 12) == 100)
        holds.logGrew(by: 600)
        #expect(release(match: 13) == 200)
        #expect(LogHolds.allowance(stateBytes: 1 << 30, freeBytes: nil) == 2 << 30)
        #expect(LogHolds.allowance(stateBytes: 1 << 30, freeBytes: 4000) == 1000)
    }
}
