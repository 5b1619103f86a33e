import Platform
import StateMachine

/// Frees removed keys on another thread, as that can take longer than 100 ms.
///
/// It waits until no client thread uses an older version of the store, which would otherwise free
/// it there. Only the newest version of the v3 keys waits, because each can be a copy of the whole
/// tree, and a thousand leases can end within that time.
final class GarbageBin: Sendable {
    private struct Item {
        let garbage: Garbage
        /// In monotonic nanoseconds.
        let dueAt: Int64
    }

    private struct Contents {
        /// The oldest comes first.
        var ofV2: [Item] = []
        var newestOfV3: Item?
        var olderOfV3: [Item] = []

        var nextDueAt: Int64? { [ofV2.first, newestOfV3].compactMap { $0?.dueAt }.min() }

        mutating func takeDue(now: Int64) -> [Item] {
            var due = exchange(&olderOfV3, with: [])
            let count = ofV2.prefix { $0.dueAt <= now }.count
            due += ofV2.prefix(count)
            ofV2.removeFirst(count)
            if let item = newestOfV3, item.dueAt <= now {
                due.append(item)
                newestOfV3 = nil
            }
            return due
        }
    }

    private static let delay: Int64 = 2_000_000_000

    private let contents = SleepingLock(Contents())

    init() {
        WorkerThread(named: "kvd-garbage") { [contents] in
            while true { Self.freeNext(of: contents) }
        }.detach()
    }

    func discard(_ garbage: [Garbage]) {
        let dueAt = MachineClock.monotonicNanoseconds + Self.delay
        contents.withLockAndWake { contents in
            for item in garbage.lazy.map({ Item(garbage: $0, dueAt: dueAt) }) {
                if !item.garbage.isOfV3 {
                    contents.ofV2.append(item)
                } else if let older = exchange(&contents.newestOfV3, with: item) {
                    contents.olderOfV3.append(older)
                }
            }
        }
    }

    /// Waits for garbage, and frees it outside the lock.
    private static func freeNext(of contents: SleepingLock<Contents>) {
        let dueAt = contents.wait(upTo: nil, orElse: 0) { $0.nextDueAt }
        let pause = Duration.nanoseconds(max(0, dueAt - MachineClock.monotonicNanoseconds))
        contents.wait(upTo: pause, orElse: ()) { $0.olderOfV3.isEmpty ? nil : () }
        let due = contents.withLock { $0.takeDue(now: MachineClock.monotonicNanoseconds) }
        withExtendedLifetime(due) {}
    }
}
