import Glibc
import Platform
import Synchronization

/// A load of one thread that runs beside a measured one, for as long as that takes.
package enum SideLoad {
    /// Runs `plan` during `body`, and returns its successful requests a second. Throws if it has a
    /// fault or ends early.
    package static func run(
        _ plan: any LoadPlan, named name: String, during body: () throws(BenchError) -> Void
    ) throws(BenchError) -> Double {
        precondition(plan.threadCount == 1)
        let control = RunControl(workerCount: 1)
        let gauge = control.gauges[0]
        let thread = WorkerThread(named: "side-load") {
            BenchRun.work(plan, index: 0, control: control)
        }
        while !gauge.isReady.load(ordering: .acquiring), control.stopLevel == .no { usleep(1000) }
        let start = MonotonicClock.now()
        control.start.store(start, ordering: .releasing)
        var failure: BenchError?
        do throws(BenchError) { try body() } catch { failure = error }
        let rate = Double(control.sums.success) * 1e9 / Double(MonotonicClock.now() - start)
        let hasLasted = control.senderCount.load(ordering: .acquiring) > 0
        control.stopLevel = .leaveNow
        thread.join()
        if let failure { throw failure }
        guard hasLasted, let outcome = gauge.outcome.withLock({ $0 }) else {
            throw BenchError(.program(name, reason: "it ended early"), advice: "Use fewer seconds.")
        }
        try outcome.get().requireNoFaults(of: name)
        return rate
    }
}
