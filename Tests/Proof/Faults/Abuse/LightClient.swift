package import LoadGenerator

/// A client with a moderate load: four connections with as many writes as reads.
package struct LightClient {
    package struct Reading: Sendable {
        /// Microseconds.
        package var p99 = 0.0
        package var failures: [String: Int] = [:]
        /// Requests that were due but not sent, because all connections waited for answers.
        package var unsentCount = 0
    }

    private let plan: BenchPlan

    package static let rate = 500

    package init(_ endpoint: Endpoint) {
        var plan = BenchPlan(.mixed, [endpoint])
        plan.connectionCount = 4
        plan.keyCount = 1000
        plan.readRatio = 0.5
        plan.ratePerSecond = Self.rate
        plan.prefix = "light"
        self.plan = plan
    }

    /// Writes all keys, then sends `requests` at full speed, which fills the server's event
    /// history.
    package func prepare(requests: Int) throws {
        let run = try BenchRun(takesSignals: false)
        _ = try run.preload(plan)
        var fast = plan
        fast.kind = .put
        fast.ratePerSecond = nil
        fast.limit = .requests(requests)
        _ = try run(fast)
    }

    /// - Parameter eachSecond: called on the calling thread.
    package func measure(
        _ duration: Duration, eachSecond: @escaping () -> Void = {}
    ) throws -> Reading {
        var plan = plan
        plan.limit = .duration(duration)
        let run = try BenchRun(takesSignals: false) { _ in eachSecond() }
        let report = BenchReport(try run(plan))
        var reading = Reading()
        reading.p99 = report.latencyMicroseconds?.p99 ?? .infinity
        reading.failures = report.errors
        reading.unsentCount = report.unsent
        return reading
    }
}
