import RaftModel
import Testing

@testable import MemberEngine

@Suite struct AppendRateTests {
    private static let millisecond: Int64 = 1_000_000

    @Test func countsAppendsAndBytesOverTheirTime() throws {
        var rate = AppendRate()
        #expect(rate.perSecond(now: 0) == nil)
        for n in 0..<5 as Range<Int64> { rate.add(bytes: 100, now: n * 100 * Self.millisecond) }
        let found = try #require(rate.perSecond(now: 500 * Self.millisecond))
        #expect(found.appends == 5 / 0.4 && found.bytes == 500 / 0.4)
    }

    /// There is no rate for one append, for several at the same time, or a second after the last
    /// one.
    @Test func needsSeveralRecentAppends() {
        var rate = AppendRate()
        for _ in 0..<3 { rate.add(bytes: 1, now: 7) }
        #expect(rate.perSecond(now: 8) == nil)
        rate.add(bytes: 1, now: 8)
        #expect(rate.perSecond(now: 1_000_000_008) != nil)
        #expect(rate.perSecond(now: 1_000_000_009) == nil)
    }

    @Test func ignoresOldAppends() throws {
        var rate = AppendRate()
        rate.add(bytes: 1 << 40, now: 0)
        for n in 1...200 as ClosedRange<Int64> { rate.add(bytes: 10, now: n * Self.millisecond) }
        let found = try #require(rate.perSecond(now: 200 * Self.millisecond))
        #expect(found.appends == 200 / 0.199 && found.bytes == 2000 / 0.199)
        // Appends that are older than a minute do not lower the rate.
        let later = 90_000 * Self.millisecond
        for n in 0...1 as ClosedRange<Int64> { rate.add(bytes: 10, now: later + n * 500_000_000) }
        #expect(try #require(rate.perSecond(now: later + 500_000_000)).appends == 4)
    }
}
