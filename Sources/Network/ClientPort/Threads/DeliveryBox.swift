internal import StateMachine
internal import Synchronization

/// The deliveries on their way from the engine to one client thread, in order.
///
/// The engine never waits for a slow thread, so each part of the content has a bound:
///
///     answers, replies, events of long polls    one for each request that the thread has made
///     versions of the v3 keys                   merged: one, and one for each compaction
///     events of v2 streams                      `put` reports the limit, and the streams end
final class DeliveryBox: Sendable {
    private struct Content {
        var deliveries: [ClientDelivery] = []
        var changes = WaitingChanges()
    }

    private let content = Mutex(Content())

    /// All deliveries that arrive before the thread runs share one wake-up.
    func put(
        _ delivery: consuming ClientDelivery, _ history: HistoryBounds
    ) -> (needsWake: Bool, isOverLimit: Bool) {
        let changes = WaitingChanges(taking: &delivery.changes)
        let rest = delivery
        let (needsWake, isOverLimit, needless) = content.withLock { content in
            let needsWake = content.deliveries.isEmpty
            if needsWake || !rest.isEmpty { content.deliveries.append(rest) }
            let needless = content.changes.merge(changes)
            return (needsWake, content.changes.isOverLimit(history), needless)
        }
        withExtendedLifetime(needless) {}
        return (needsWake, isOverLimit)
    }

    func takeAll() -> [ClientDelivery] {
        var all = content.withLock { exchange(&$0, with: Content()) }
        if let last = all.deliveries.indices.last {
            all.changes.complete(&all.deliveries[last].changes)
        }
        return all.deliveries
    }
}
