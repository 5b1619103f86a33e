internal import Monitoring

/// Limits the large reports that one event loop asks of the engine for HTTP/2. One read can begin
/// thousands of streams, and their reports would keep the engine from its heartbeats.
struct ReportBudget {
    private static let countMax = 32
    private static let periodNanoseconds: Int64 = 100_000_000

    private var period = (end: Int64.min, count: 0)

    /// - Parameter now: monotonic nanoseconds.
    mutating func admits(_ endpoint: MonitoringEndpoint, now: Int64) -> Bool {
        switch endpoint {
        case .metrics, .debugVariables, .status, .memberStatuses: break
        default: return true
        }
        if now >= period.end { period = (now + Self.periodNanoseconds, 0) }
        period.count += 1
        return period.count <= Self.countMax
    }
}
