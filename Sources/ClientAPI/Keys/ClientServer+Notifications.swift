internal import KVServer
internal import KeyStore
internal import NIOCore

/// Sends events to watchers in portions, one in each turn of the event loop.
///
/// Each watcher costs a system call. Without portions, an event with thousands of watchers would
/// delay all other clients for tens of milliseconds.
extension ClientServer {
    /// About 100 µs of work.
    private static let portionCount = 8
    /// If more wait, the loop sends nothing but events, because more come than it can pass on.
    private static let waitingMax = 1 << 17

    func tell(_ notifications: [Notification]) {
        guard !notifications.isEmpty else { return }
        if notificationsWaiting.isEmpty, notifications.count <= Self.portionCount {
            for notification in notifications { tell(notification) }
            sharedEvent.forget()
        } else {
            notificationsWaiting.append(notifications)
            tellPortion()
        }
    }

    /// To be called before anything that ends watches.
    func tellAll() {
        while let notification = notificationsWaiting.next() { tell(notification) }
        sharedEvent.forget()
    }

    private func tellPortion() {
        let count = max(Self.portionCount, notificationsWaiting.count - Self.waitingMax)
        for _ in 0..<count {
            guard let notification = notificationsWaiting.next() else { break }
            tell(notification)
        }
        sharedEvent.forget()
    }

    /// To be called after the flush of a portion, because the flush takes longer than the pause.
    func tellMoreLater() {
        guard !notificationsWaiting.isEmpty, !willTellMore else { return }
        willTellMore = true
        _ = eventLoop.assumeIsolated().scheduleTask(in: DeferredConnections.pause) { [self] in
            willTellMore = false
            tellPortion()
            flush()
            tellMoreLater()
        }
    }

    private func tell(_ notification: Notification) {
        let ticket = Ticket(notification.watcher)
        guard let connection = connection(at: ticket.connection) else { return }
        sharedEvent.encode(notification.event)
        connection.take(sharedEvent, number: ticket.request)
    }
}

/// Notifications in the order in which they came.
struct NotificationQueue {
    private var items: [Notification] = []
    private var taken = 0

    var count: Int { items.count - taken }
    var isEmpty: Bool { count == 0 }

    mutating func append(_ more: [Notification]) { items += more }

    mutating func next() -> Notification? {
        guard taken < items.count else { return nil }
        defer {
            taken += 1
            // Frees the events that were sent. Moving the rest costs no more than taking it did.
            if taken == items.count {
                (items, taken) = ([], 0)
            } else if taken > items.count / 2, taken > 4096 {
                items.removeFirst(taken)
                taken = 0
            }
        }
        return items[taken]
    }
}
