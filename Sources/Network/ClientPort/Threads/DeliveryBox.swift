internal import StateMachine
internal import Synchronization

/// The deliveries on their way from the engine to one client thread, in order.
///
/// The engine never waits for a slow thread, so each part of the content has a bound:
///
///     answers, replies, events of long polls    one for each request that the thread has made
///     versions of the v3 history                merged: one, and one for each compaction
///     events of v2 streams                      `put` reports the limit, and the streams end
///
/// The v3 history alone wakes no thread that lacks watchers. That takes it with its next tick.
final class DeliveryBox: Sendable {
    private struct Content {
        var deliveries: [ClientDelivery] = []
        var changes = WaitingChanges()
        var isWoken = false
    }

    private let content = Mutex(Content())
    private let followersCount = Atomic(0)

    /// All deliveries that arrive before the thread runs share one wake-up.
    ///
    /// - Parameter always: whether to wake the thread even if nothing concerns it.
    func put(
        _ delivery: consuming ClientDelivery, _ history: HistoryBounds, always: Bool
    ) -> (needsWake: Bool, isOverLimit: Bool) {
        let changes = WaitingChanges(taking: &delivery.changes)
        let rest = delivery
        let (needsWake, isOverLimit, needless) = content.withLock { content in
            if content.deliveries.isEmpty || !rest.isEmpty { content.deliveries.append(rest) }
            let needless = content.changes.merge(changes)
            let isWanted = always || !rest.isEmpty || followersCount.load(ordering: .relaxed) > 0
            let needsWake = isWanted && !exchange(&content.isWoken, with: true)
            return (needsWake, content.changes.isOverLimit(history), needless)
        }
        withExtendedLifetime(needless) {}
        return (needsWake, isOverLimit)
    }

    /// Counts one more reader of the v3 history. Returns whether a version waits that has not woken
    /// the thread. The lock orders this with `put`, so one of the two sees the other.
    func addFollower() -> Bool {
        followersCount.add(1, ordering: .relaxed)
        return content.withLock { $0.changes.hasV3Histories && !$0.isWoken }
    }

    func removeFollower() { followersCount.subtract(1, ordering: .relaxed) }

    func takeAll() -> [ClientDelivery] {
        var all = content.withLock { exchange(&$0, with: Content()) }
        if let last = all.deliveries.indices.last {
            all.changes.complete(&all.deliveries[last].changes)
        }
        return all.deliveries
    }
}
