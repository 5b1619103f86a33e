internal import StateMachine
internal import V2Store

/// A watch with `stream=true`: a cursor into its `Feed`.
final class EventStream {
    struct Cursor {
        let block: EventBlock
        var position = 0

        var index: UInt64 { block.events[position].index }
    }

    enum State {
        /// It has nothing to send.
        case idle
        /// It is in the `EventSender`'s queue.
        case ready
        /// Its channel holds bytes that the socket has not taken.
        case blocked
    }

    let id: WatchID
    let feed: Feed
    /// nil when the watch has ended.
    var connection: V2Connection?
    var state = State.idle
    /// Events from the store's history. They are sent before those of the feed.
    var past: Cursor?
    /// nil if it has had all events of the feed.
    fileprivate(set) var live: Cursor?
    /// Earlier events of the feed are not for this stream.
    fileprivate var firstIndex: UInt64 = 0
    /// Its position in `Feed.caughtUp`.
    fileprivate var slot: Int?

    init(_ id: WatchID, _ feed: Feed, _ connection: V2Connection) {
        (self.id, self.feed, self.connection) = (id, feed, connection)
    }
}

/// The events for all streams of an event loop that watch the same keys in the same way.
///
///     first ──▶ block ──▶ block ──▶ last ◀── new events
///       ▲                  ▲  ▲
///     the slowest stream   others            caught up: no cursor
///
/// The store reports each event once to the feed. A block goes when all streams have passed it.
final class Feed {
    struct Key: Hashable {
        let path: [UInt8]
        let isRecursive: Bool
        let isUnchunked: Bool
    }

    let id: WatchID
    let key: Key
    /// Also those that have not joined yet.
    var streams: [WatchID: EventStream] = [:]
    /// The footprint of the events that some stream has not sent.
    private(set) var backlogBytes = 0
    private var caughtUp: [EventStream] = []
    private var first: EventBlock?
    private var last: EventBlock?

    init(_ id: WatchID, _ key: Key) { (self.id, self.key) = (id, key) }

    /// The index of the oldest event; nil if there is none.
    var oldestIndex: UInt64? { first?.events.first?.index }

    /// From now on the stream gets the events from `index` on.
    func join(_ stream: EventStream, from index: UInt64) {
        stream.firstIndex = index
        park(stream)
    }

    /// - Parameter wake: called for each stream that had no event to send.
    func append(_ event: Event, wake: (EventStream) -> Void) {
        guard last != nil || caughtUp.contains(where: { $0.firstIndex <= event.index }) else {
            return
        }
        let block = store(event)
        let cursor = EventStream.Cursor(block: block, position: block.events.count - 1)
        for slot in caughtUp.indices.reversed() where caughtUp[slot].firstIndex <= event.index {
            let stream = caughtUp[slot]
            unpark(stream)
            stream.live = cursor
            block.readerCount += 1
            wake(stream)
        }
    }

    /// Returns the block that has the event as its last.
    private func store(_ event: Event) -> EventBlock {
        backlogBytes += event.footprintBytes
        if let last, last.append(event) { return last }
        let block = EventBlock([event])
        last?.next = block
        (first, last) = (first ?? block, block)
        return block
    }

    /// The stream has sent the events before `position` of its block.
    func advance(_ stream: EventStream, to position: Int) {
        guard let block = stream.live?.block else { return }
        guard position == block.events.count else {
            stream.live?.position = position
            return
        }
        stream.live = block.next.map { EventStream.Cursor(block: $0) }
        if let next = block.next { next.readerCount += 1 } else { park(stream) }
        release(block)
    }

    func leave(_ stream: EventStream) {
        unpark(stream)
        if let block = stream.live.take()?.block { release(block) }
    }

    private func release(_ block: EventBlock) {
        block.readerCount -= 1
        while let passed = first, passed.readerCount == 0 {
            backlogBytes -= passed.footprintBytes
            first = passed.next
            passed.clear()
        }
        if first == nil { last = nil }
    }

    private func park(_ stream: EventStream) {
        stream.slot = caughtUp.count
        caughtUp.append(stream)
    }

    /// The last stream moves into the free slot.
    private func unpark(_ stream: EventStream) {
        guard let slot = stream.slot.take(), let moved = caughtUp.popLast(), moved !== stream else {
            return
        }
        (caughtUp[slot], moved.slot) = (moved, slot)
    }
}
