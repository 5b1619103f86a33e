import Metrics

/// The durations of the engine's turns. No heartbeat or write is served during one, so a long turn
/// explains an election that neither disk nor network does. Used on the engine's event loop.
final class TurnTimes {
    private var durations = DurationHistogram(firstNanoseconds: 125_000, boundsCount: 14)
    private var longestNanoseconds: Int64 = 0

    func record(nanoseconds: Int64) {
        durations.record(nanoseconds: nanoseconds)
        longestNanoseconds = max(longestNanoseconds, nanoseconds)
    }

    func write(into page: inout MetricsPage) {
        page.histogram(
            "kvd_engine_turn_duration_seconds",
            "Time in which the engine proposes, applies and answers one batch, in seconds.",
            durations)
        page.gauge(
            "kvd_engine_slowest_turn_seconds", "The longest turn since the start.",
            Double(longestNanoseconds) / 1e9)
    }
}
