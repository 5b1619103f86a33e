internal import MemberEngine
internal import V2Store
internal import NIOCore

/// Sends events to watchers in portions, one in each turn of the event loop.
///
///     notifications ──▶ the connection's buffer ──▶ streamsWaiting ──▶ send(2)
///                                │ a long poll, a large event, a full buffer   ▲
///                                └─────────────────────────────────────────────┘
///
/// Each send costs a system call. Without portions, an event with thousands of watchers would delay
/// all other clients for tens of milliseconds. A stream collects events while it waits in line, so
/// the more events come, the more of them share a send.
extension ClientServer {
    private static let portionTime = TimeAmount.microseconds(500)
    /// Sends and copies of events between two looks at the clock. Both take about equally long.
    private static let stepSendCount = 8
    private static let stepCopyCount = 256
    /// If more wait, the loop sends nothing but events, because more come than it can pass on.
    private static let waitingMax = 1 << 17

    private var hasMoreToTell: Bool { !notificationsWaiting.isEmpty || !streamsWaiting.isEmpty }

    func tell(_ notifications: [Notification]) {
        guard !notifications.isEmpty else { return }
        notificationsWaiting.append(notifications)
        tellPortion()
    }

    /// To be called before anything that ends watches. The end of a watch flushes its events.
    func tellAll() {
        while let notification = notificationsWaiting.next() { tell(notification) }
        sharedEvent.forget()
    }

    private func tellPortion() {
        let end = eventLoop.now + Self.portionTime
        repeat {
            tellStep()
        } while notificationsWaiting.count > Self.waitingMax
            || (hasMoreToTell && eventLoop.now < end)
        sharedEvent.forget()
        tellMoreLater()
    }

    private func tellStep() {
        for _ in 0..<Self.stepCopyCount {
            guard unflushedCount < Self.stepSendCount,
                let notification = notificationsWaiting.next()
            else { break }
            tell(notification)
        }
        for _ in 0..<Self.stepSendCount { streamsWaiting.popFirst()?.flushEvents() }
        flush()
    }

    private func tellMoreLater() {
        guard hasMoreToTell, !willTellMore else { return }
        willTellMore = true
        _ = eventLoop.assumeIsolated().scheduleTask(in: DeferredConnections.pause) { [self] in
            willTellMore = false
            tellPortion()
        }
    }

    private func tell(_ notification: Notification) {
        let ticket = Ticket(notification.watcher)
        guard let connection = connection(at: ticket.connection) else { return }
        sharedEvent.encode(notification.event, wallOffset: engine.wallOffset)
        connection.take(sharedEvent, number: ticket.request)
    }
}

/// Notifications in the order in which they came.
struct NotificationQueue {
    private var items: [Notification] = []
    private var taken = 0

    var count: Int { items.count - taken }
    var isEmpty: Bool { count == 0 }

    mutating func append(_ more: [Notification]) {
        if items.isEmpty { items = more } else { items += more }
    }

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
