/// The result of a load on the v3 API. The keys of its JSON are the properties' names.
package struct V3Report: Encodable, Sendable {
    package let benchmark: String
    package let elapsedSeconds: Double
    /// The calls that ended with OK.
    package let requests: Int
    package let requestsPerSecond: Double
    package let latencyMicroseconds: BenchReport.Latency?
    package let events: Int
    /// The events of acknowledged puts that did not arrive.
    package let missedEvents: Int
    /// From the scheduled time of a put to the arrival of its event.
    package let eventLatencyMicroseconds: BenchReport.Latency?
    package let errors: [String: Int]
    package let unsent: Int
    /// The generator's own CPU time for each call.
    package let generatorMicroseconds: Double
    package let interrupted: Bool

    package init(_ result: LoadResult<V3Plan>) {
        let recorder = result.recorder
        benchmark = result.plan.kind.rawValue
        elapsedSeconds = max(1e-9, result.elapsedSeconds)
        requests = recorder.successCount
        requestsPerSecond = (Double(requests) / elapsedSeconds).rounded()
        latencyMicroseconds = BenchReport.Latency(recorder.allLatencies)
        events = recorder.eventCount
        missedEvents = max(0, recorder.causedEventCount - events)
        eventLatencyMicroseconds = BenchReport.Latency(recorder.eventLatencies)
        (errors, unsent, interrupted) = (
            recorder.failuresByName, recorder.unsentCount, result.wasInterrupted
        )
        generatorMicroseconds =
            (Double(recorder.cpu) / 10 / Double(max(1, requests))).rounded() / 100
    }

    /// The calls that failed or were not sent, and the events that are missing.
    package var faultsCount: Int { errors.values.reduce(unsent + missedEvents, +) }

    package var text: String {
        var lines = [
            "\(benchmark): \(decimals(requestsPerSecond, 0)) calls/s, \(requests) in "
                + "\(decimals(elapsedSeconds, 1)) s\(interrupted ? ", interrupted" : "")"
        ]
        if let latencyMicroseconds { lines.append("latency    \(latencyMicroseconds.text)") }
        if events + missedEvents > 0 {
            lines.append("events     \(events), \(missedEvents) missed")
        }
        if let eventLatencyMicroseconds {
            lines.append("to event   \(eventLatencyMicroseconds.text)")
        }
        lines += errors.sorted { $0.key < $1.key }.map { "error      \($0.value) × \($0.key)" }
        if unsent > 0 { lines.append("unsent     \(unsent): the server is slower than the rate") }
        lines.append("generator  \(decimals(generatorMicroseconds, 1)) µs of CPU a call")
        return lines.joined(separator: "\n")
    }

    package var json: String { jsonLine(self) }
}
