internal import Synchronization

/// Counts the connections of all protocols and event loops of a port.
package final class ConnectionCounts: Sendable {
    /// Operators and probes get in even at the end of the memory.
    private static let countMin = 256

    /// `--max-connections`
    private let countMax: Int
    private let openCount = Atomic(0)
    private let refusedCount = Atomic<UInt64>(0)
    private let evictedCount = Atomic<UInt64>(0)
    private let stalledCount = Atomic<UInt64>(0)

    init(limit: Int) { countMax = limit }

    package var limit: Int {
        guard Budget.isMemoryAtEnd else { return countMax }
        return min(countMax, max(Self.countMin, open))
    }

    /// Names the cause of `limit`.
    package var cause: String { limit < countMax ? "its memory limit" : "--max-connections" }

    package var open: Int { openCount.load(ordering: .relaxed) }
    /// Connections above the limit.
    package var refused: UInt64 { refusedCount.load(ordering: .relaxed) }
    /// Idle connections that made room for others.
    package var evicted: UInt64 { evictedCount.load(ordering: .relaxed) }
    /// Connections that were closed because their client did not read its answer.
    package var stalled: UInt64 { stalledCount.load(ordering: .relaxed) }

    func countOpened() { openCount.wrappingAdd(1, ordering: .relaxed) }
    func countClosed() { openCount.wrappingSubtract(1, ordering: .relaxed) }
    func countRefused() { refusedCount.wrappingAdd(1, ordering: .relaxed) }
    func countEvicted() { evictedCount.wrappingAdd(1, ordering: .relaxed) }
    package func countStalled() { stalledCount.wrappingAdd(1, ordering: .relaxed) }
}
