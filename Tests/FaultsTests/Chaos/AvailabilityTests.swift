import Testing

@testable import Faults

@Suite struct AvailabilityTests {
    /// The times are made up: a write is acknowledged every hour.
    @Test func writesDuringASlowFaultEndTheSilence() {
        let availability = Availability()
        let start = ClientLoad.now
        func acknowledge(hour: UInt64) {
            let time = start + hour * 3_600_000 * 1_000_000
            availability.acknowledged(askedAt: time, answeredAt: time)
        }
        availability.during { for hour: UInt64 in 1...3 { acknowledge(hour: hour) } }
        #expect(availability.gap == nil)
        acknowledge(hour: 4)
        #expect(availability.gap != nil)
        #expect(availability.longestSilence == .seconds(3600))
    }
}
