internal import Platform
internal import Synchronization
import TestSupport

/// The state of a run, reported once a second.
package struct Progress: Sendable {
    package var elapsed: Duration
    package var isWarmup: Bool
    package var isPreload: Bool
    /// Successful requests in the last second.
    package var ratePerSecond: Double
    package var successCount: Int
    package var failureCount: Int
    package var eventCount: Int
}

package typealias BenchResult = LoadResult<BenchPlan>

package struct LoadResult<Plan: LoadPlan>: Sendable {
    package var plan: Plan
    package var recorder: Recorder
    /// From the end of the warm-up to the last answer.
    package var elapsedSeconds: Double
    /// Successful requests in each second since the start, including the warm-up.
    package var ratesEachSecond: [Double]
    /// Successful requests since the start, including the warm-up.
    package var successCountWithWarmup: Int
    package var wasInterrupted: Bool
}

/// Runs plans of either API: starts the threads, handles signals, reports progress and merges the
/// results.
package struct BenchRun: ~Copyable {
    private let signals: SignalWatch
    private let onProgress: (Progress) -> Void
    private static let tick: Nanoseconds = 1_000_000_000

    /// - Parameters:
    ///   - takesSignals: whether SIGINT and SIGTERM end a run and return its result so far. A
    ///     second signal ends it without waiting for answers.
    ///   - onProgress: called on the calling thread about once a second.
    package init(
        takesSignals: Bool, onProgress: @escaping (Progress) -> Void = { _ in }
    ) throws(BenchError) {
        signals = try SignalWatch(takesSignals: takesSignals)
        self.onProgress = onProgress
    }

    /// Runs `plan` and blocks until it ends. Throws if it cannot start. Later failures are in the
    /// result.
    ///
    /// - Parameter willMeasure: called when the warm-up ends.
    package func callAsFunction<Plan>(
        _ plan: Plan, willMeasure: () -> Void = {}
    ) throws(BenchError) -> LoadResult<Plan> {
        try run(plan, isPreload: false, willMeasure: willMeasure)
    }

    /// Writes every key of `plan` once, so that reads succeed.
    ///
    /// Throws `.preloadFailed` if a write fails. Returns nil if interrupted.
    package func preload<Plan>(_ plan: Plan) throws(BenchError) -> LoadResult<Plan>? {
        let result = try run(plan.preloading, isPreload: true) {}
        if result.wasInterrupted { return nil }
        guard result.recorder.successCount == plan.keyCount else {
            throw BenchError(
                .preloadFailed(
                    done: result.recorder.successCount, of: plan.keyCount,
                    errors: BenchReport.describe(failures: result.recorder.failures)),
                advice: "Look at the server's log, or use fewer keys (--keys). "
                    + "With auth, a load of v3 needs --user.")
        }
        return result
    }

    private func run<Plan>(
        _ plan: Plan, isPreload: Bool, willMeasure: () -> Void
    ) throws(BenchError) -> LoadResult<Plan> {
        try plan.validate()
        Socket.raiseOpenFileLimit()
        let control = RunControl(workerCount: plan.threadCount)
        var threads: [WorkerThread] = []
        for index in 0..<plan.threadCount {
            let token = signals.doneToken
            let thread = WorkerThread(named: "load") {
                Self.work(plan, index: index, control: control)
                SignalWatch.workerDone(token)
            }
            threads.append(thread)
        }
        var state = Supervision(plan: plan, control: control, isPreload: isPreload)
        awaitReady(&state)
        let hasWarmup = plan.warmup > .zero
        if !hasWarmup { willMeasure() }
        let start = MonotonicClock.now() + 1_000_000
        control.start.store(start, ordering: .releasing)
        state.lastTick = (start, 0)
        if hasWarmup {
            supervise(&state, start: start, until: start + plan.warmup.nanosecondsClamped)
            willMeasure()
        }
        supervise(&state, start: start, until: .max)
        for thread in threads { thread.join() }
        return try result(of: state, start: start)
    }

    static func work(_ plan: some LoadPlan, index: Int, control: RunControl) {
        let outcome: Result<Recorder, BenchError>
        do throws(BenchError) {
            outcome = .success(try plan.work(WorkShare(plan, index: index, control: control)))
        } catch {
            // The run cannot go on, so the other workers must end, too.
            control.stopLevel = .leaveNow
            outcome = .failure(error)
        }
        control.gauges[index].outcome.withLock { $0 = outcome }
    }

    // MARK: The main thread

    private struct Supervision<Plan: LoadPlan> {
        let plan: Plan
        let control: RunControl
        let isPreload: Bool
        var doneCount = 0
        var interruptedAt: Nanoseconds?
        var rates: [Double] = []
        var lastTick = (time: Nanoseconds(0), successCount: 0)

        var isDone: Bool { doneCount == plan.threadCount }

        mutating func take(_ wakeup: SignalWatch.Wakeup) {
            switch wakeup {
            case .timedOut: break
            case .workersDone(let count): doneCount += count
            case .interrupted:
                control.stopLevel = interruptedAt == nil ? .sendNothingMore : .leaveNow
                if interruptedAt == nil { interruptedAt = MonotonicClock.now() }
            }
        }
    }

    private func awaitReady<Plan>(_ state: inout Supervision<Plan>) {
        let gauges = state.control.gauges
        while !state.isDone, state.interruptedAt == nil,
            !gauges.allSatisfy({ $0.isReady.load(ordering: .acquiring) })
        {
            state.take(signals.wait(milliseconds: 1))
        }
    }

    /// Takes signals and reports the progress, until that time or the end of all workers.
    private func supervise<Plan>(
        _ state: inout Supervision<Plan>, start: Nanoseconds, until end: Nanoseconds
    ) {
        while !state.isDone, case let now = MonotonicClock.now(), now < end {
            let nextTick = start + Nanoseconds(state.rates.count + 1) * Self.tick
            guard now < nextTick else {
                report(&state, elapsed: now - start, now: now)
                continue
            }
            let rest = min(nextTick, end) - now
            state.take(signals.wait(milliseconds: Int32(rest / 1_000_000) + 1))
        }
    }

    private func report<Plan>(
        _ state: inout Supervision<Plan>, elapsed: Nanoseconds, now: Nanoseconds
    ) {
        let (sums, last) = (state.control.sums, state.lastTick)
        let rate =
            Double(sums.success - last.successCount) / (Double(max(1, now - last.time)) / 1e9)
        state.rates.append(rate)
        state.lastTick = (now, sums.success)
        onProgress(
            Progress(
                elapsed: .nanoseconds(Int64(elapsed)),
                isWarmup: elapsed < state.plan.warmup.nanosecondsClamped,
                isPreload: state.isPreload, ratePerSecond: rate, successCount: sums.success,
                failureCount: sums.failure, eventCount: sums.events))
    }

    private func result<Plan>(
        of state: Supervision<Plan>, start: Nanoseconds
    ) throws(BenchError) -> LoadResult<Plan> {
        let measureFrom = start + state.plan.warmup.nanosecondsClamped
        var sum = Recorder(measureFrom: measureFrom)
        for gauge in state.control.gauges {
            guard let outcome = gauge.outcome.withLock({ $0 }) else {
                preconditionFailure("a joined worker has an outcome")
            }
            sum.merge(try outcome.get())
        }
        var end = sum.lastAnswer
        if let interruptedAt = state.interruptedAt {
            end = max(end, interruptedAt)
        } else if case .duration(let duration) = state.plan.limit {
            end = max(end, measureFrom + duration.nanosecondsClamped)
        }
        return LoadResult(
            plan: state.plan, recorder: sum,
            elapsedSeconds: end > measureFrom ? Double(end - measureFrom) / 1e9 : 0,
            ratesEachSecond: state.rates,
            successCountWithWarmup: state.control.sums.success,
            wasInterrupted: state.interruptedAt != nil)
    }
}
