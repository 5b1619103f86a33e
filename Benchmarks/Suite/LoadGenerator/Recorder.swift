package import Histogram

package enum Failure: Hashable, Sendable {
    /// The status is neither 200 nor 201.
    case status(Int)
    case connectionLost, timedOut, malformedAnswer
    /// The server ended a watch.
    case watchEnded
    /// A call of v3 has failed for this reason.
    case call(String)

    /// The key in reports.
    package var name: String {
        switch self {
        case .status(let status): String(status)
        case .connectionLost: "connection-lost"
        case .timedOut: "timed-out"
        case .malformedAnswer: "malformed-answer"
        case .watchEnded: "watch-ended"
        case .call(let reason): reason
        }
    }
}

/// A worker's results, merged with the others' at the end of a run.
///
/// Counts requests that were scheduled at or after `measureFrom`, which excludes the warm-up.
/// Answers may arrive after the end of the run. Latencies are those of successful requests.
package struct Recorder: Sendable {
    package typealias Latencies = Histogram<UInt64>

    package var measureFrom: Nanoseconds
    /// Indexed by `Operation.rawValue`.
    package private(set) var latencies: [Latencies]
    package private(set) var eventLatencies: Latencies
    package private(set) var failures: [Failure: Int] = [:]
    package private(set) var lastAnswer: Nanoseconds = 0
    /// The longest time between two successful answers to one worker.
    package private(set) var answerGapMax: Nanoseconds = 0
    /// The latencies of each interval, by the scheduled time of the request.
    package private(set) var timeline: [Latencies] = []
    private let timelineInterval: Nanoseconds
    /// Bytes on all connections, including the warm-up.
    package var bytesSent = 0
    package var bytesReceived = 0
    package var reconnectCount = 0
    /// Requests that were due but not sent, because the server was too slow for the rate.
    package var unsentCount = 0
    package var cpu: Nanoseconds = 0
    /// The events that the measured writes cause at the load's watches.
    var causedEventCount = 0

    /// Ten minutes. Longer latencies are recorded as this one.
    package static let latencyMax: Nanoseconds = 600_000_000_000

    package init(
        measureFrom: Nanoseconds, timelineInterval: Nanoseconds = 0, timelineCount: Int = 0
    ) {
        self.measureFrom = measureFrom
        self.timelineInterval = timelineInterval
        timeline = (0..<timelineCount).map { _ in Self.emptyLatencies() }
        latencies = Operation.allCases.map { _ in Self.emptyLatencies() }
        eventLatencies = Self.emptyLatencies()
    }

    /// Returns a histogram from 64 ns to ten minutes with three significant digits.
    package static func emptyLatencies() -> Latencies {
        Latencies(
            lowestDiscernibleValue: 64, highestTrackableValue: latencyMax,
            numberOfSignificantValueDigits: .three)
    }

    package var successCount: Int { latencies.reduce(0) { $0 + Int($1.totalCount) } }
    package var failureCount: Int { failures.values.reduce(0, +) }
    var failuresByName: [String: Int] {
        Dictionary(uniqueKeysWithValues: failures.map { ($0.key.name, $0.value) })
    }
    package var eventCount: Int { Int(eventLatencies.totalCount) }

    /// Throws unless requests succeeded, none failed, and the watches got all events.
    package func requireNoFaults(of load: String) throws(BenchError) {
        guard let fault else { return }
        throw BenchError(
            .program(load, reason: fault),
            advice: "The figures would mislead. Run again on an idle machine.")
    }

    var fault: String? {
        if failureCount > 0 { return BenchReport.describe(failures: failures) }
        if successCount == 0 { return "no request was answered" }
        guard eventCount < causedEventCount else { return nil }
        return "the watchers got only \(eventCount) of \(causedEventCount) events"
    }

    /// Records an answer. Returns whether it is a success, even if it is not measured.
    package mutating func answered(
        _ request: InFlightQueue.Request, status: Int, now: Nanoseconds
    ) -> Bool {
        guard status == 200 || status == 201 else {
            failed(.status(status), request)
            return false
        }
        succeeded(request, now: now)
        return true
    }

    mutating func succeeded(_ request: InFlightQueue.Request, now: Nanoseconds) {
        guard request.intended >= measureFrom else { return }
        if lastAnswer > 0, now > lastAnswer { answerGapMax = max(answerGapMax, now - lastAnswer) }
        lastAnswer = max(lastAnswer, now)
        let latency = min(now > request.intended ? now - request.intended : 0, Self.latencyMax)
        latencies[request.operation.rawValue].record(latency)
        if !timeline.isEmpty {
            let interval = Int((request.intended - measureFrom) / timelineInterval)
            if interval < timeline.count { timeline[interval].record(latency) }
        }
    }

    package mutating func failed(_ failure: Failure, _ request: InFlightQueue.Request) {
        if request.intended >= measureFrom { failures[failure, default: 0] += 1 }
    }

    /// Records a failure without a request, such as that of a watch.
    package mutating func failed(_ failure: Failure, now: Nanoseconds) {
        if now >= measureFrom { failures[failure, default: 0] += 1 }
    }

    /// Records an event at a watcher. `written` is the scheduled time of its write. Returns whether
    /// the event is measured.
    package mutating func event(written: Nanoseconds, now: Nanoseconds) -> Bool {
        guard written >= measureFrom else { return false }
        let latency = now > written ? now - written : 0
        eventLatencies.record(min(latency, Self.latencyMax))
        return true
    }

    package mutating func merge(_ other: Recorder) {
        for index in latencies.indices { latencies[index].add(other.latencies[index]) }
        if timeline.isEmpty {
            timeline = other.timeline
        } else {
            for (index, part) in other.timeline.enumerated() { timeline[index].add(part) }
        }
        answerGapMax = max(answerGapMax, other.answerGapMax)
        eventLatencies.add(other.eventLatencies)
        failures.merge(other.failures, uniquingKeysWith: +)
        measureFrom = min(measureFrom, other.measureFrom)
        lastAnswer = max(lastAnswer, other.lastAnswer)
        bytesSent += other.bytesSent
        bytesReceived += other.bytesReceived
        reconnectCount += other.reconnectCount
        unsentCount += other.unsentCount
        cpu += other.cpu
        causedEventCount += other.causedEventCount
    }

    package var allLatencies: Latencies {
        var all = Self.emptyLatencies()
        for part in latencies { all.add(part) }
        return all
    }
}
