import Platform

/// Lets a long step of a start log a line every few seconds.
struct ProgressPace {
    private var reportedAt = MachineClock.monotonicNanoseconds

    mutating func isDue() -> Bool {
        let now = MachineClock.monotonicNanoseconds
        guard now - reportedAt > 3_000_000_000 else { return false }
        reportedAt = now
        return true
    }
}
