import ClientPort
import Platform
import Testing

@Suite struct RequestMemoryTests {
    private func share(used: Int, resident: Int) -> Int {
        Budget.requestShare(
            at: MemoryUse(limitBytes: 2400, usedBytes: 24 * used, residentBytes: 24 * resident)
        ).bytes
    }

    /// After a compaction little is in use, and much is resident.
    @Test(arguments: 10...90)
    func requestsOfTwiceTheirShareFitBesideWhatIsResident(percent: Int) {
        #expect(24 * percent + 2 * share(used: 10, resident: percent) <= 2400)
    }

    @Test func theShareIsASixthWithRoomAndNeverTooSmallForASort() {
        #expect(share(used: 30, resident: 50) == 400)
        #expect(share(used: 75, resident: 75) == 100 && share(used: 10, resident: 99) == 100)
    }
}
