internal import Synchronization

/// One thread's share of a load: the requests that are due, and what has become of them.
package struct WorkShare {
    let index: Int
    let control: RunControl
    /// Measures nothing before `begin`.
    var recorder = Recorder(measureFrom: .max)
    var inFlightCount = 0
    /// Successful and failed requests, measured or not.
    var successCount = 0
    var failureCount = 0
    var lastEvent: Nanoseconds = 0

    private let plan: any LoadPlan
    private var pacer = Pacer(start: 0, end: 0, ratePerSecond: nil)
    private var start: Nanoseconds = 0
    private var end = Nanoseconds.max
    /// The number of requests that may still be sent after the warm-up.
    private var remainingCount = Int.max
    private var cpuFrom: Nanoseconds?
    private(set) var isSending = true

    init(_ plan: some LoadPlan, index: Int, control: RunControl) {
        precondition(index < plan.threadCount)
        (self.plan, self.index, self.control) = (plan, index, control)
        if case .requests(let count) = plan.limit {
            remainingCount = own(of: count).underestimatedCount
        }
    }

    /// Returns this thread's numbers of so many connections or keys.
    func own(of count: Int) -> StrideTo<Int> {
        stride(from: index, to: count, by: plan.threadCount)
    }

    var isOpenLoop: Bool { pacer.isOpenLoop }

    /// When the next request is due; nil if none is left.
    var nextDue: Nanoseconds? { isSending && remainingCount > 0 ? pacer.nextDue : nil }

    mutating func begin(at start: Nanoseconds, timelineInterval: Duration?) {
        let measureFrom = start + plan.warmup.nanosecondsClamped
        if case .duration(let time) = plan.limit { end = measureFrom + time.nanosecondsClamped }
        let interval = timelineInterval?.nanosecondsClamped ?? 0
        recorder = Recorder(
            measureFrom: measureFrom, timelineInterval: interval,
            timelineCount: interval > 0 && end < .max
                ? Int((end - measureFrom + interval - 1) / interval) : 0)
        pacer = Pacer(
            start: start, end: end, ratePerSecond: plan.ratePerSecond, worker: index,
            workerCount: plan.threadCount)
        self.start = start
    }

    /// Returns the scheduled time of the next request if it is due and within the run's limit.
    mutating func takeDue(now: Nanoseconds) -> Nanoseconds? {
        guard isSending, remainingCount > 0, let due = pacer.take(now: now) else { return nil }
        if due >= recorder.measureFrom { remainingCount -= 1 }
        return due
    }

    mutating func dropRemaining() { remainingCount = 0 }

    /// Ends the sending at the run's limit, or when the run is stopped.
    mutating func advance(to now: Nanoseconds) {
        if cpuFrom == nil, now >= recorder.measureFrom { cpuFrom = MonotonicClock.threadCPU() }
        let isCutShort = control.stopLevel != .no || remainingCount == 0
        guard isSending, isCutShort || now >= end else { return }
        if !isCutShort { recorder.unsentCount = pacer.overdueCount(now: end) }
        if let cpuFrom { recorder.cpu = MonotonicClock.threadCPU() - cpuFrom }
        isSending = false
    }

    /// Returns when the thread has to wake without a response, if that is before `latest`.
    func wakeTime(now: Nanoseconds, latest: Nanoseconds, hasRoom: Bool) -> Nanoseconds {
        let time = end > now ? min(latest, end) : latest
        guard hasRoom, isOpenLoop || now < start, let nextDue else { return time }
        return min(time, nextDue)
    }

    /// Shows the counters to the other threads.
    func publish() {
        let gauge = control.gauges[index]
        gauge.successCount.store(successCount, ordering: .relaxed)
        gauge.failureCount.store(failureCount, ordering: .relaxed)
        gauge.eventCount.store(recorder.eventCount, ordering: .relaxed)
    }
}
