import Testing

@testable import Monitoring

@Suite struct HeartbeatDelayTests {
    @Test func twoIntervalsAreInTime() {
        var delay = HeartbeatDelay()
        #expect(delay.tick(now: 1_000, interval: 100) == nil)
        #expect(delay.tick(now: 1_200, interval: 100) == nil)
        #expect(delay.tick(now: 1_435, interval: 100) == 35)
        #expect(delay.tick(now: 1_500, interval: 100) == nil)
    }

    /// Only a leader sends heartbeats. The measurement restarts when a member becomes leader.
    @Test func onlyALeaderIsLate() {
        var delay = HeartbeatDelay()
        #expect(delay.tick(now: 0, interval: 100) == nil)
        #expect(delay.tick(now: 5_000, interval: nil) == nil)
        #expect(delay.tick(now: 10_000, interval: 100) == nil)
        #expect(delay.tick(now: 10_201, interval: 100) == 1)
    }
}
