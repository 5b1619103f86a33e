import Dispatch
import StateMachine
import Synchronization

/// Frees removed keys on another thread, as that can take longer than 100 ms.
///
/// It waits until no client thread uses an older version of the store, which would otherwise free
/// it there. Only the newest version of the v3 keys waits, because each can be a copy of the whole
/// tree, and a thousand leases can end within that time.
final class GarbageBin: Sendable {
    private static let delay = DispatchTimeInterval.seconds(2)

    private let newestOfV3 = Mutex<(number: Int, garbage: Garbage?)>((0, nil))

    func discard(_ garbage: [Garbage]) {
        let queue = DispatchQueue.global(qos: .utility)
        for item in garbage {
            guard item.isOfV3 else {
                queue.asyncAfter(deadline: .now() + Self.delay) { withExtendedLifetime(item) {} }
                continue
            }
            let (number, older) = newestOfV3.withLock {
                $0.number += 1
                return ($0.number, HandedOver(exchange(&$0.garbage, with: item)))
            }
            queue.async { older.free() }
            queue.asyncAfter(deadline: .now() + Self.delay) { [self] in
                _ = newestOfV3.withLock { $0.number == number ? $0.garbage.take() : nil }
            }
        }
    }
}
