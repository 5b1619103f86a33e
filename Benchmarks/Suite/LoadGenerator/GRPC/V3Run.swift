import CEpoll
import NIOCore
import V3Model

/// One load, on the calling thread. If that thread blocks SIGINT and SIGTERM, they end the load.
package final class V3Run {
    private static let pollTimeMax: Nanoseconds = 100_000_000
    /// How long events may come after the last response.
    private static let eventPatience = Duration.seconds(5)

    private let plan: V3Plan
    private let client: LoadClient
    private var workload: V3Workload
    private var idle = CircularBuffer<LoadCall>()
    private var inFlightCount = 0
    private var recorder = Recorder(measureFrom: .max)
    /// The events that the acknowledged puts cause at the load's watches.
    private var expectedEventsCount = 0
    private var uncreatedWatchesCount = 0
    private var heardAt: Nanoseconds = 0
    private var signalsCheckedAt: Nanoseconds = 0
    private var wasInterrupted = false

    package init(_ plan: V3Plan) throws(BenchError) {
        try plan.validate()
        (self.plan, workload) = (plan, V3Workload(plan))
        client = try LoadClient(
            plan.servers, linkCount: plan.connectionCount + workload.watchStreamCount)
        for _ in 0..<plan.depth {
            for link in 0..<plan.connectionCount { idle.append(client.makeCall(link: link)) }
        }
        _ = kvd_bench_set_timer_slack(1000)
    }

    /// Writes every key once. Throws if a put fails.
    package func preload() throws(BenchError) {
        recorder = Recorder(measureFrom: 0)
        var key = 0
        try drive(isDone: { key == plan.keyCount || !recorder.failures.isEmpty }, nextDue: { nil })
        {
            now in
            guard key < plan.keyCount, recorder.failures.isEmpty else { return nil }
            key += 1
            return (V3Workload.Step(operation: .put, key: key - 1), now)
        }
        guard !wasInterrupted else { throw BenchError(.interrupted, advice: "No load has run.") }
        guard recorder.failures.isEmpty else {
            let errors = recorder.failuresByName.keys.sorted().joined(separator: "; ")
            throw BenchError(
                .preloadFailed(
                    done: recorder.successCount, of: plan.keyCount, errors: errors),
                advice: "Check the server's log, its quota, and --user if auth is on.")
        }
    }

    /// Runs the load. Call it once.
    ///
    /// - Parameter willMeasure: called when the warm-up ends.
    package func measure(willMeasure: () -> Void = {}) throws(BenchError) -> V3Report {
        recorder = Recorder(measureFrom: .max)
        try startWatches()
        if plan.warmup > .zero { try load(for: plan.warmup) }
        willMeasure()
        let (start, cpu) = (MonotonicClock.now(), MonotonicClock.threadCPU())
        (recorder, expectedEventsCount) = (Recorder(measureFrom: start), 0)
        try load(for: plan.duration)
        let elapsed = MonotonicClock.now() - start
        recorder.cpu = MonotonicClock.threadCPU() - cpu
        let end = MonotonicClock.now() + Self.eventPatience.nanosecondsClamped
        try wait { missedEventsCount == 0 || MonotonicClock.now() > end }
        return V3Report(
            plan, recorder, missedEvents: missedEventsCount, elapsed: elapsed,
            wasInterrupted: wasInterrupted)
    }

    private var missedEventsCount: Int { max(0, expectedEventsCount - recorder.eventCount) }

    private func load(for duration: Duration) throws(BenchError) {
        let start = MonotonicClock.now()
        let end = start + duration.nanosecondsClamped
        var pacer = Pacer(start: start, end: end, ratePerSecond: plan.ratePerSecond)
        try drive(
            isDone: { MonotonicClock.now() >= end },
            nextDue: { pacer.isOpenLoop ? pacer.nextDue ?? end : nil },
            next: { now in pacer.take(now: now).map { (workload.next(), $0) } })
        // The last calls may become due while this thread wakes.
        recorder.unsentCount = wasInterrupted ? 0 : pacer.overdueCount(now: end - Self.pollTimeMax)
    }

    /// Starts calls until `isDone`, and then waits for those in flight.
    ///
    /// - Parameter next: returns the step that is due, and when it was scheduled.
    private func drive(
        isDone: () -> Bool, nextDue: () -> Nanoseconds?,
        next: (Nanoseconds) -> (V3Workload.Step, Nanoseconds)?
    ) throws(BenchError) {
        func startCalls() throws(BenchError) {
            while let call = idle.first, let due = next(MonotonicClock.now()) {
                idle.removeFirst()
                call.reset()
                (call.step, call.scheduledAt) = due
                try client.start(call, workload.encode(call))
                inFlightCount += 1
            }
        }
        heardAt = MonotonicClock.now()
        while !isDone(), !wasInterrupted {
            try startCalls()
            try poll(until: idle.isEmpty ? nil : nextDue(), then: startCalls)
        }
        try wait { inFlightCount == 0 }
    }

    private func wait(until isDone: () -> Bool) throws(BenchError) {
        heardAt = MonotonicClock.now()
        while !isDone(), !wasInterrupted { try poll(until: nil) {} }
    }

    /// - Parameter then: called after each response.
    private func poll(until due: Nanoseconds?, then: () throws(BenchError) -> Void)
        throws(BenchError)
    {
        let now = MonotonicClock.now()
        if now - signalsCheckedAt > Self.pollTimeMax {
            (signalsCheckedAt, wasInterrupted) = (now, LoadClient.takeInterruption())
        }
        guard now - heardAt < LoadClient.patience.nanosecondsClamped else {
            throw BenchError(
                .program("the load", reason: "no answer within \(LoadClient.patience)"),
                advice: "Check the server's log.")
        }
        let timeout = min(due.map { $0 > now ? $0 - now : 0 } ?? .max, Self.pollTimeMax)
        try client.poll(timeout: timeout) { call throws(BenchError) in
            heardAt = MonotonicClock.now()
            if call.isStream { try readEvents(of: call) } else { finish(call) }
            try then()
        }
    }

    private func finish(_ call: LoadCall) {
        inFlightCount -= 1
        idle.append(call)
        if let failure = call.failure { return fail(failure) }
        guard let puts = workload.record(call) else { return fail("no key found") }
        let request = InFlightQueue.Request(puts > 0 ? .put : .get, intended: call.scheduledAt)
        recorder.succeeded(request, now: heardAt)
        expectedEventsCount += puts * workload.watchesCount(ofKey: call.step.key)
    }

    /// The server's messages could all differ, so only twenty are told apart.
    private func fail(_ reason: String) {
        let hasRoom = recorder.failures.count < 20 || recorder.failures[.call(reason)] != nil
        recorder.failed(.call(hasRoom ? reason : "others"), now: heardAt)
    }

    // MARK: - Watches

    private func startWatches() throws(BenchError) {
        for stream in 0..<workload.watchStreamCount {
            let call = client.makeCall(link: plan.connectionCount + stream, isStream: true)
            for watch in workload.watches(onStream: stream) {
                call.add(WatchRequest.create(watch))
                uncreatedWatchesCount += 1
            }
            try client.start(call, .watch)
        }
        try wait { uncreatedWatchesCount == 0 }
    }

    private func readEvents(of call: LoadCall) throws(BenchError) {
        var refusal = call.code == nil ? nil : call.failure ?? "it ended"
        while let response: WatchResponse = call.takeResponse() {
            if response.canceled { refusal = "canceled: \(response.cancelReason)" }
            if response.created { uncreatedWatchesCount -= 1 }
            // Another client's value holds no time of this load.
            for time in response.events.compactMap(V3Workload.scheduledTime) where time <= heardAt {
                _ = recorder.event(written: time, now: heardAt)
            }
        }
        call.unread.discardReadBytes()
        guard let refusal else { return }
        throw BenchError(
            .watchRefused(url: plan.servers.urls.joined(separator: ", "), reason: refusal),
            advice: "Check the server's log, and --user if auth is on.")
    }
}
