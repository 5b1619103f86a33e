import Platform
import StorageIO

/// Returns memory to the system some time after much of it was freed.
///
/// malloc itself only returns memory at the end of its heap. Memory of closed connections or
/// deleted directories lies between blocks that are in use, and would stay with this process.
final class MemoryTrimmer: Sendable {
    private let isStopping = SleepingLock(false)
    private let thread: WorkerThread

    private static let pauseMin: Int64 = 5_000_000_000
    /// A measurement blocks allocations of other threads, so it may take a thousandth of the time.
    private static let restFactor: Int64 = 1000

    init() {
        let isStopping = isStopping
        thread = WorkerThread(named: "kvd-memory") {
            var judge = HeapTrimPolicy()
            var pause = Self.pauseMin
            while !isStopping.wait(upTo: .nanoseconds(pause), orElse: false, { $0 ? true : nil }) {
                let begun = MachineClock.monotonicNanoseconds
                if judge.shouldTrim(.measure()) {
                    Heap.trim()
                    judge.trimmed(.measure())
                }
                let taken = MachineClock.monotonicNanoseconds - begun
                pause = max(Self.pauseMin, taken * Self.restFactor)
            }
        }
    }

    func stop() {
        isStopping.withLockAndWake { $0 = true }
        thread.join()
    }
}
