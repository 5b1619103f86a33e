import Glibc
import Platform
import Synchronization

/// Passes the end of a sync from the log's thread to an engine that polls for it.
final class SyncSignal: Sendable {
    private static let idle = UInt64.max
    private static let polling = UInt64.max - 1

    /// One of the two above, or a durable sequence.
    private let state = Atomic(idle)

    /// Returns false unless the engine polls. The caller has to wake it then.
    func offer(_ sequence: UInt64) -> Bool {
        state.compareExchange(expected: Self.polling, desired: sequence, ordering: .releasing)
            .exchanged
    }

    /// Returns the next sequence that is offered, or nil after `nanoseconds`.
    func poll(for nanoseconds: Int64) -> UInt64? {
        let deadline = MachineClock.monotonicNanoseconds + nanoseconds
        state.store(Self.polling, ordering: .relaxed)
        while state.load(ordering: .relaxed) == Self.polling,
            MachineClock.monotonicNanoseconds < deadline
        {
            // The log's thread may need this processor.
            sched_yield()
        }
        let last = state.exchange(Self.idle, ordering: .acquiring)
        return last == Self.polling ? nil : last
    }
}
