internal import Synchronization

/// State shared by the main thread and the workers during a run. The results are handed over when a
/// worker ends.
final class RunControl: Sendable {
    enum Stop: Int, Sendable {
        case no, sendNothingMore, leaveNow
    }

    /// When sending begins, or 0 if that is not decided yet.
    let start = Atomic<Nanoseconds>(0)
    private let stop = Atomic<Int>(Stop.no.rawValue)
    /// The number of workers that may still send.
    let senderCount: Atomic<Int>
    /// The events that the measured writes of those workers cause which have ended their sending.
    let causedEventCount = Atomic<Int>(0)
    let gauges: [WorkerGauge]

    init(workerCount: Int) {
        senderCount = Atomic(workerCount)
        gauges = (0..<workerCount).map { _ in WorkerGauge() }
    }

    var stopLevel: Stop {
        get { Stop(rawValue: stop.load(ordering: .relaxed)) ?? .leaveNow }
        set { stop.store(newValue.rawValue, ordering: .relaxed) }
    }

    var sums: (success: Int, failure: Int, events: Int) {
        var sums = (success: 0, failure: 0, events: 0)
        for gauge in gauges {
            sums.success += gauge.successCount.load(ordering: .relaxed)
            sums.failure += gauge.failureCount.load(ordering: .relaxed)
            sums.events += gauge.eventCount.load(ordering: .relaxed)
        }
        return sums
    }
}

/// A worker's counters for other threads, updated in each turn of its loop.
final class WorkerGauge: Sendable {
    let isReady = Atomic<Bool>(false)
    let successCount = Atomic<Int>(0)
    let failureCount = Atomic<Int>(0)
    let eventCount = Atomic<Int>(0)
    let outcome = Mutex<Result<Recorder, BenchError>?>(nil)
}
