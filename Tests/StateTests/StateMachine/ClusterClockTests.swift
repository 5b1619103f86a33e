import Testing

@testable import StateMachine

@Suite struct ClusterClockTests {
    private let second: Int64 = 1_000_000_000

    @Test func usesTheWallClockOnlyBeforeTheFirstSync() {
        var clock = ClusterClock()
        #expect(clock.now(monotonic: 5, wall: 1000) == 1000)
        clock.applied(syncTime: 2000, term: 1, monotonic: 5)
        #expect(clock.now(monotonic: 5, wall: 1000) == 2000)
    }

    @Test(arguments: [-86_400, 86_400]) func ignoresStepsOfTheWallClock(step: Int64) {
        var clock = ClusterClock()
        clock.applied(syncTime: 100 * second, term: 1, monotonic: 0)
        let before = clock.now(monotonic: 3 * second, wall: 103 * second)
        let after = clock.now(monotonic: 3 * second, wall: (103 + step) * second)
        #expect(before == after)
        #expect(after == 103 * second)
    }

    @Test(arguments: [false, true]) func theTimeSinceAnUnsetClockIsNoOutage(hasSync: Bool) {
        var clock = ClusterClock()
        let time = 1_800_000_000 * second
        clock.restored(syncTime: time, monotonic: 0)
        clock.snapshotWasWritten(atWall: 1000 * second)
        let stamp = WallStamp(offset: 1000 * second - time, bound: 1000 * second)
        if hasSync { clock.applied(syncTime: time, stamp: stamp, term: 1, monotonic: 0) }
        let wall = time + 5 * second
        #expect(clock.lead(term: 2, monotonic: 0, wall: wall, quorumWall: wall) == time)
    }

    @Test func neverRunsBackwards() {
        var clock = ClusterClock()
        clock.applied(syncTime: 100 * second, term: 1, monotonic: 0)
        clock.applied(syncTime: 90 * second, term: 1, monotonic: second)
        #expect(clock.now(monotonic: 2 * second, wall: 0) == 102 * second)
    }

    @Test func aNewLeaderContinuesFromTheLastSync() {
        var old = ClusterClock()
        var new = ClusterClock()
        old.applied(syncTime: 100 * second, term: 1, monotonic: 1000 * second)
        // The monotonic clocks of the members have different origins.
        new.applied(syncTime: 100 * second, term: 1, monotonic: 7 * second)
        #expect(old.now(monotonic: 1005 * second, wall: 0) == 105 * second)
        #expect(new.now(monotonic: 12 * second, wall: 0) == 105 * second)
    }

    /// The clock of a new leader may be behind that of this member, which led before. Times to live
    /// now count by the new leader's clock.
    @Test func theFirstSyncOfATermSetsTheClockBack() {
        var clock = ClusterClock()
        clock.applied(syncTime: 100 * second, term: 1, monotonic: 0)
        clock.applied(syncTime: 105 * second, term: 2, monotonic: 6 * second)
        #expect(clock.asLeader(monotonic: 6 * second, wall: 0) == 105 * second)
        clock.applied(syncTime: 106 * second, term: 2, monotonic: 8 * second)
        #expect(clock.asLeader(monotonic: 8 * second, wall: 0) == 107 * second)
    }

    /// The new leader has applied the last SYNC and proposed its own in one turn.
    @Test func aFirstSyncOfTheSameTimeSetsTheClockBack() {
        var clock = ClusterClock()
        clock.applied(syncTime: 100 * second, term: 1, monotonic: 0)
        clock.applied(syncTime: 100 * second, term: 2, monotonic: 6 * second)
        #expect(clock.asLeader(monotonic: 7 * second, wall: 0) == 101 * second)
    }

    @Test func aFollowerIsNeverBehindALeaderItHasHeard() {
        var clock = ClusterClock()
        clock.applied(syncTime: 100 * second, term: 1, monotonic: 50 * second)
        clock.heardLeader(120 * second, since: 51 * second)
        #expect(clock.now(monotonic: 52 * second, wall: 0) == 121 * second)
        #expect(clock.asLeader(monotonic: 52 * second, wall: 0) == 102 * second)
        // The clock of the leader's machine runs faster.
        clock.applied(syncTime: 122 * second, term: 1, monotonic: 52 * second)
        #expect(clock.now(monotonic: 52 * second, wall: 0) == 122 * second)
        #expect(clock.lead(term: 2, monotonic: 53 * second, wall: 0) == 123 * second)
        #expect(clock.now(monotonic: 53 * second, wall: 0) == 123 * second)
    }

    /// A failing network may delay the commit of a new leader's first SYNC for seconds.
    @Test func theLeadersFirstSyncCostsNoTime() {
        var clock = ClusterClock()
        clock.applied(syncTime: 100 * second, term: 1, monotonic: 0)
        let time = clock.lead(term: 2, monotonic: 5 * second, wall: 0)
        #expect(time == 105 * second)
        clock.applied(syncTime: time, term: 2, monotonic: 9 * second)
        #expect(clock.now(monotonic: 9 * second, wall: 0) == 109 * second)
    }

    @Test func theFirstSyncOfAllCostsNoTime() {
        var clock = ClusterClock()
        let time = clock.lead(term: 1, monotonic: second, wall: 100 * second)
        #expect(time == 100 * second)
        clock.applied(syncTime: time, term: 1, monotonic: 3 * second)
        #expect(clock.now(monotonic: 3 * second, wall: 0) == 102 * second)
    }

    /// Each SYNC is applied some time after the leader proposed it.
    @Test func theLeadersOwnSyncsCostNoTime() {
        var clock = ClusterClock()
        clock.applied(syncTime: 100 * second, term: 1, monotonic: 0)
        var before = clock.now(monotonic: 0, wall: 0)
        for n in 1...1000 {
            let proposedAt = Int64(n) * second / 2
            let time = clock.now(monotonic: proposedAt, wall: 0)
            let appliedAt = proposedAt + second / 100
            before = clock.now(monotonic: appliedAt, wall: 0)
            clock.applied(syncTime: time, term: 1, monotonic: appliedAt)
            #expect(clock.now(monotonic: appliedAt, wall: 0) == before)
            #expect(clock.synced == time)
        }
        #expect(before == 600 * second + second / 100)
    }
}
