internal import Synchronization

/// A counter that one thread increments and any thread reads. With a single writer, an increment is
/// a plain load and store.
package final class ThreadCounter: Sendable {
    private let count = Atomic<UInt64>(0)

    package init() {}

    package func increment() { count.store(value &+ 1, ordering: .relaxed) }

    package var value: UInt64 { count.load(ordering: .relaxed) }
}
