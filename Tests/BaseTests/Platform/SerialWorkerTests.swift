import Dispatch
import Platform
import Testing

@Suite struct SerialWorkerTests {
    /// Signals when the worker drops the job that holds it.
    private final class Witness: Sendable {
        let dropped: DispatchSemaphore
        init(_ dropped: DispatchSemaphore) { self.dropped = dropped }
        deinit { dropped.signal() }
    }

    @Test func aStopRunsOnlyTheJobsThatOutlastIt() {
        let (worker, dropped) = (SerialWorker(named: "test", .usual), DispatchSemaphore(value: 0))
        let done = SleepingLock([String]())
        worker.submit(outlastsStop: true) { _ = dropped.wait(timeout: .now() + 60) }
        worker.submit { [witness = Witness(dropped)] in
            withExtendedLifetime(witness) { done.withLock { $0.append("snapshot") } }
        }
        worker.submit(outlastsStop: true) { done.withLock { $0.append("note") } }
        worker.stop()
        #expect(done.withLock { $0 } == ["note"])
    }
}
