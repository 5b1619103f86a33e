internal import ClientPort
internal import NIOCore
internal import StateMachine
internal import V2Store

/// Sends events to watchers in portions, one in each turn of the event loop.
///
///     notifications ──▶ the connection's buffer ──▶ streamsWaiting ──▶ send(2)
///                                │ a long poll, a large event, a full buffer   ▲
///                                └─────────────────────────────────────────────┘
///
/// Each send costs a system call. Without portions, an event with thousands of watchers would delay
/// all other clients for tens of milliseconds. A stream collects events while it waits in line, so
/// the more events come, the more of them share a send.
final class EventSender {
    /// The event that is being sent.
    var sharedEvent = SharedEvent()
    private let loop: ClientLoop
    private var watches = WatchTable()
    private var notificationsWaiting = NotificationQueue()
    /// Streams that have events to send, in the order of their turns.
    private var streamsWaiting = CircularBuffer<ConnectionHandler>()
    private var isScheduled = false

    private static let portionTime = TimeAmount.microseconds(500)
    /// Sends and copies of events between two looks at the clock. Both take about equally long.
    private static let stepSendCount = 8
    private static let stepCopyCount = 256
    /// If more wait, the loop sends nothing but events, because more come than it can pass on.
    private static let waitingMax = 1 << 17

    init(_ loop: ClientLoop) { self.loop = loop }

    // MARK: - Watches

    /// The connections that hold a watch.
    var connections: [ConnectionHandler] { watches.connections }

    func connection(of id: WatchID) -> ConnectionHandler? { watches[id] }

    /// Returns the id for a new watch of the connection, or nil if the loop has no more ids.
    func addWatch(of connection: ConnectionHandler) -> WatchID? {
        guard let id = loop.makeWatchID() else { return nil }
        watches.insert(connection, for: id)
        return id
    }

    /// Drops all later events of the watch.
    func removeWatch(_ id: WatchID) {
        watches.remove(id)
        loop.release(id)
    }

    /// Returns the error as the end of a watch's body. It is a copy, because a request that waits
    /// behind a watch may encode another event.
    func ending(_ code: ErrorCode, cause: String, index: UInt64) -> SharedEvent {
        sharedEvent.encode(error: code, cause: cause, index: index)
        defer { sharedEvent.forget() }
        return sharedEvent
    }

    // MARK: - Events

    /// Flushes the events that the stream has collected, when it is its turn.
    func scheduleFlush(of stream: ConnectionHandler) { streamsWaiting.append(stream) }

    private var hasMore: Bool { !notificationsWaiting.isEmpty || !streamsWaiting.isEmpty }

    func send(_ notifications: [Notification]) {
        guard !notifications.isEmpty else { return }
        notificationsWaiting.append(notifications)
        sendPortion()
    }

    /// To be called before anything that ends watches. The end of a watch flushes its events.
    func sendAll() {
        while let notification = notificationsWaiting.next() { send(notification) }
        sharedEvent.forget()
    }

    private func sendPortion() {
        let end = loop.eventLoop.now + Self.portionTime
        repeat {
            sendStep()
        } while notificationsWaiting.count > Self.waitingMax
            || (hasMore && loop.eventLoop.now < end)
        sharedEvent.forget()
        scheduleNextPortion()
    }

    private func sendStep() {
        for _ in 0..<Self.stepCopyCount {
            guard loop.unflushedCount < Self.stepSendCount,
                let notification = notificationsWaiting.next()
            else { break }
            send(notification)
        }
        for _ in 0..<Self.stepSendCount { streamsWaiting.popFirst()?.flushEvents() }
        loop.flush()
    }

    private func scheduleNextPortion() {
        guard hasMore, !isScheduled else { return }
        isScheduled = true
        loop.afterReadingSockets { [self] in
            isScheduled = false
            sendPortion()
        }
    }

    private func send(_ notification: Notification) {
        let id = WatchID(rawValue: notification.watcher.rawValue)
        guard let connection = watches[id] else { return }
        sharedEvent.encode(notification.event, wallOffset: loop.engine.wallOffset)
        connection.send(sharedEvent)
    }
}

/// Notifications in the order in which they came.
private struct NotificationQueue {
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
