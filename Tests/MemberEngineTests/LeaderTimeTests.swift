import Testing

@testable import MemberEngine

@Suite struct LeaderTimeTests {
    /// If an earlier mark counted, a key would live longer by the time that the mark had waited.
    @Test func theLastOfSeveralMarksCounts() {
        var time = LeaderTime(startedAt: 0)
        time.proposedMark(now: 10)
        time.proposedMark(now: 3000)
        time.markApplied(askedAt: 10, now: 3100)
        time.markApplied(askedAt: 3000, now: 3200)
        #expect(time.mark?.askedAt == 3000 && time.mark?.appliedAt == 3100)
    }
}
