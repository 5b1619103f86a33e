import Testing

@testable import MemberDriver

@Suite struct RepairAttemptsTests {
    /// Returns the time of the repair that ends the member, if one begins at each unit of time.
    private func end(leadersDelay: (Int64) -> Int64) -> Int64? {
        var attempts = RepairAttempts()
        return (0..<1000).first { now in
            attempts.add(leadersDelay: leadersDelay(now), now: now)
            return attempts.areUsedUp
        }
    }

    @Test func theFourthRepairBesideALeadingEtcdEndsTheMember() {
        #expect(end { _ in 0 } == 3)
    }

    @Test func aLeadingKvdHasTimeToFindItsOwnMistake() {
        #expect(end { _ in 100 } == 103)
        // It hands over, and an etcd's state gets its three attempts.
        #expect(end { $0 < 50 ? 100 : 0 } == 53)
    }
}
