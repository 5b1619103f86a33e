import Histogram

/// The calls and events of a load that were scheduled at or after `measureFrom`.
struct V3Tally {
    private let measureFrom: Nanoseconds
    private(set) var latencies = Recorder.emptyLatencies()
    private(set) var eventLatencies = Recorder.emptyLatencies()
    /// By their status.
    private(set) var errors: [String: Int] = [:]
    /// Calls that were due but not sent, because the server was too slow for the rate.
    var unsentCount = 0
    private var expectedEventsCount = 0

    init(measureFrom: Nanoseconds) { self.measureFrom = measureFrom }

    var missedEventsCount: Int { max(0, expectedEventsCount - Int(eventLatencies.totalCount)) }

    /// - Parameter eventsCount: the events that the call causes at the load's watches.
    mutating func answered(scheduledAt: Nanoseconds, now: Nanoseconds, eventsCount: Int) {
        guard scheduledAt >= measureFrom else { return }
        latencies.record(min(now - min(now, scheduledAt), Recorder.latencyMax))
        expectedEventsCount += eventsCount
    }

    mutating func sawEvent(scheduledAt: Nanoseconds, now: Nanoseconds) {
        // Another client's value holds no time of this load.
        guard scheduledAt >= measureFrom, scheduledAt <= now else { return }
        eventLatencies.record(min(now - scheduledAt, Recorder.latencyMax))
    }

    mutating func failed(_ reason: String) {
        errors[errors.count < 20 || errors[reason] != nil ? reason : "others", default: 0] += 1
    }
}
