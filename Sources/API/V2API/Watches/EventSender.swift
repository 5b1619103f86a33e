internal import ClientPort
internal import NIOCore
internal import RouteServer
internal import StateMachine
internal import V2Store

/// Sends events to watchers in portions, one in each turn of the event loop.
///
///     notifications ─┬─ of a long poll ──▶ pollsWaiting ───────────────────▶ send(2)
///                    └─ of a feed ──▶ Feed ◀── pulls a block ── streamsReady ──┘
///
/// Each send costs a system call. Without portions, an event with thousands of watchers would delay
/// all other clients for tens of milliseconds. A stream sends the rest of a block when it is its
/// turn, so the more events come, the more of them share a send. A stream whose socket is full has
/// no turn, and holds only the rest of one event.
final class EventSender {
    /// The event that was encoded last.
    var sharedEvent = SharedEvent()
    private let loop: ClientLoop
    private let configuration: ClientServerConfiguration
    private var watches = WatchTable<V2Connection>()
    private let feeds: Feeds
    private var cache = BlockCache()
    private let texts = UnsentTexts()
    /// At most one for each connection.
    private var pollsWaiting = NotificationQueue()
    /// Streams that have events to send, in the order of their turns.
    private var streamsReady = CircularBuffer<EventStream>()
    private var isScheduled = false
    /// The lowest size of the feeds' backlog since it was checked.
    private var backlogCheckedAt = 0

    private static let portionTime = TimeAmount.microseconds(500)
    /// Sends between two looks at the clock, unless they reach `stepBytes`.
    private static let stepSendCount = 8
    private static let stepBytes = 256 << 10
    private static let backlogCheckBytes = 1 << 20
    /// The bytes that a stream gives to TLS or HTTP/2 at a time: one record or frame.
    private static let framedBytes = 16 << 10
    /// A channel gets a copy of up to so many bytes, because a slice would keep the whole block.
    private static let copiedBytesMax = 32 << 10
    /// The number of connections limits the memory of such copies.
    private static let uncountedBytesMax = 2 << 10

    init(_ loop: ClientLoop, _ configuration: ClientServerConfiguration) {
        (self.loop, self.configuration, feeds) = (loop, configuration, Feeds(loop))
    }

    // MARK: - Watches

    /// The connections that hold a watch.
    var connections: [V2Connection] { watches.holders }

    func connection(of id: WatchID) -> V2Connection? { watches[id] }

    /// Returns nil if the loop has no more ids.
    ///
    /// - Parameter feed: nil for a long poll.
    func addWatch(
        of connection: V2Connection, feed: Feed.Key?
    ) -> (id: WatchID, stream: EventStream?)? {
        guard let id = loop.makeWatchID() else { return nil }
        let stream = feed.flatMap { feeds.addStream(id, $0, of: connection) }
        guard feed == nil || stream != nil else {
            loop.release(id)
            return nil
        }
        watches.insert(connection, for: id)
        return (id, stream)
    }

    /// Gives a stream events of the past.
    ///
    /// - Parameter liveIndex: the first event that comes through the feed; nil if the stream has to
    ///   ask for more of the past.
    func start(_ stream: EventStream, past: [Event], liveIndex: UInt64?) {
        if let liveIndex { stream.feed.join(stream, from: liveIndex) }
        guard !past.isEmpty else { return }
        stream.past = EventStream.Cursor(block: EventBlock(past))
        wake(stream)
        scheduleNextPortion()
    }

    /// Drops all events that the watch has not sent.
    func remove(_ watch: Watch) {
        if let stream = watch.stream { feeds.remove(stream) }
        watches.remove(watch.id)
        loop.release(watch.id)
    }

    /// Returns the error as the end of a watch's body. It is a copy, because a request that waits
    /// behind a watch may encode another event.
    func ending(_ code: ErrorCode, cause: String, index: UInt64) -> SharedEvent {
        sharedEvent.encode(error: code, cause: cause, index: index)
        defer { sharedEvent.forget() }
        return sharedEvent
    }

    // MARK: - Portions

    private var hasMore: Bool { !pollsWaiting.isEmpty || !streamsReady.isEmpty }

    func send(_ notifications: [Notification]) {
        guard !notifications.isEmpty else { return }
        pollsWaiting.append(feeds.isEmpty ? notifications : notifications.filter { !feed($0) })
        sendPortion()
        backlogCheckedAt = min(backlogCheckedAt, feeds.backlogBytes)
        if feeds.backlogBytes - backlogCheckedAt >= Self.backlogCheckBytes { limitBacklog() }
    }

    /// Returns false if the notification is not for a feed.
    private func feed(_ notification: Notification) -> Bool {
        guard let feed = feeds[WatchID(rawValue: notification.watcher.rawValue)] else {
            return false
        }
        feeds.append(notification.event, to: feed, wake: wake)
        return true
    }

    /// Answers all long polls, and gives each stream one more turn. To be called before watches
    /// end.
    func sendWaiting() {
        while let notification = pollsWaiting.next() { send(notification) }
        for _ in 0..<streamsReady.count { _ = runNextTurn() }
        sharedEvent.forget()
    }

    private func sendPortion() {
        let end = loop.eventLoop.now + Self.portionTime
        repeat { sendStep() } while hasMore && loop.eventLoop.now < end
        sharedEvent.forget()
        scheduleNextPortion()
    }

    private func sendStep() {
        for _ in 0..<Self.stepSendCount {
            if let notification = pollsWaiting.next() { send(notification) }
        }
        loop.flush()
        var bytes = 0
        for _ in 0..<Self.stepSendCount where bytes < Self.stepBytes { bytes += runNextTurn() }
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
        let isFirst = !sharedEvent.has(notification.event)
        sharedEvent.encode(notification.event, wallOffset: loop.engine.wallOffset)
        connection.endWatch(sharedEvent, isFirst: isFirst)
    }

    // MARK: - Streams

    /// Queues the stream if it has anything to do.
    private func wake(_ stream: EventStream) {
        guard stream.state == .idle,
            stream.live != nil || stream.past != nil
                || stream.connection?.watch?.hasMorePast == true
        else { return }
        stream.state = .ready
        streamsReady.append(stream)
    }

    /// Returns the bytes that the stream has sent.
    private func runNextTurn() -> Int {
        guard let stream = streamsReady.popFirst() else { return 0 }
        stream.state = .idle
        // The head of the answer is first. Its write may fail, which ends the stream.
        stream.connection?.http.flushWritten()
        guard let connection = stream.connection else { return 0 }
        guard let cursor = stream.past ?? stream.live else {
            connection.askForPast()
            return EventBlock.bytesMax
        }
        return send(from: cursor, of: stream, on: connection)
    }

    private func send(
        from cursor: EventStream.Cursor, of stream: EventStream, on connection: V2Connection
    ) -> Int {
        let block = cursor.block
        cache.keep(block)
        var bytes = block.text(from: cursor.position) { event in
            sharedEvent.encode(event, wallOffset: loop.engine.wallOffset)
            return sharedEvent.slice(isStream: true, isUnchunked: stream.feed.key.isUnchunked)
        }
        let start = bytes.readerIndex
        connection.http.sendPastChannel(&bytes)
        guard bytes.readableBytes > 0 else {
            feeds.advance(stream, to: block.events.count)
            wake(stream)
            return bytes.writerIndex - start
        }
        // The channel takes the rest of one event, and reports when the socket has room again.
        let isShort = texts.bytes > configuration.http.requestMemory.limit / 4
        let wanted = connection.http.hasPlainSocket || isShort ? 1 : Self.framedBytes
        let end = block.end(atOrAfter: bytes.readerIndex + wanted)
        bytes.moveWriterIndex(to: end.offset)
        feeds.advance(stream, to: end.position)
        queue(bytes, of: block, for: stream)
        return end.offset - start
    }

    private func queue(_ bytes: ByteBuffer, of block: EventBlock, for stream: EventStream) {
        let isShared = bytes.readableBytes > Self.copiedBytesMax
        let queued = isShared ? bytes : ByteBuffer(bytes: bytes.readableBytesView)
        if queued.readableBytes > Self.uncountedBytesMax {
            let limit = configuration.http.requestMemory.limit
            texts.add(stream, holding: queued, of: isShared ? block : nil, bytesMax: limit)
        }
        stream.state = .blocked
        stream.connection?.http.sendThroughChannel(queued) { [self] isSent in
            texts.remove(stream)
            guard isSent else { return }
            stream.state = .idle
            wake(stream)
            scheduleNextPortion()
        }
    }

    /// Ends the slowest streams that have fallen off the history, until the backlog is small.
    func limitBacklog() {
        let history = loop.engine.historyBounds
        let limit = min(
            configuration.streamBacklogBytesMax,
            max(history.bytesMax, configuration.http.unsentBytesMax))
        defer { backlogCheckedAt = feeds.backlogBytes }
        guard feeds.backlogBytes > limit else { return }
        for stream in feeds.streams(before: history.oldestIndex) where feeds.backlogBytes > limit {
            guard let connection = stream.connection, let next = stream.live?.index else {
                continue
            }
            connection.server.endStream(of: connection, before: next, history)
        }
        loop.flush()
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
