internal import ClientPort
internal import StateMachine
internal import V2Store

/// The feeds of one event loop, and the memory that they keep alive.
///
/// A stream may lag as far as the store's history reaches, because those events are in memory
/// anyway. It may lag further while the backlog of all feeds is small, so a burst ends no stream of
/// a member with a short history.
final class Feeds {
    private let loop: ClientLoop
    private var byKey: [Feed.Key: Feed] = [:]
    private var byID = WatchTable<Feed>()
    /// An event counts once for each feed that has it.
    private(set) var backlogBytes = 0

    init(_ loop: ClientLoop) { self.loop = loop }

    var isEmpty: Bool { byKey.isEmpty }

    subscript(id: WatchID) -> Feed? { byID[id] }

    /// Returns a stream that has not joined its feed yet, or nil if the loop has no more ids.
    func addStream(_ id: WatchID, _ key: Feed.Key, of connection: V2Connection) -> EventStream? {
        guard let feed = byKey[key] ?? addFeed(key) else { return nil }
        let stream = EventStream(id, feed, connection)
        feed.streams[id] = stream
        return stream
    }

    private func addFeed(_ key: Feed.Key) -> Feed? {
        guard let id = loop.makeWatchID() else { return nil }
        let feed = Feed(id, key)
        byKey[key] = feed
        byID.insert(feed, for: id)
        return feed
    }

    func remove(_ stream: EventStream) {
        let feed = stream.feed
        stream.connection = nil
        stream.past.take()?.block.clear()
        change(feed) { feed.leave(stream) }
        feed.streams[stream.id] = nil
        guard feed.streams.isEmpty else { return }
        byKey[feed.key] = nil
        byID.remove(feed.id)
        loop.release(feed.id)
    }

    func append(_ event: Event, to feed: Feed, wake: (EventStream) -> Void) {
        change(feed) { feed.append(event, wake: wake) }
    }

    /// The stream has sent the events before `position` of its next block.
    func advance(_ stream: EventStream, to position: Int) {
        guard let block = stream.past?.block else {
            return change(stream.feed) { stream.feed.advance(stream, to: position) }
        }
        stream.past?.position = position
        if position == block.events.count { stream.past.take()?.block.clear() }
    }

    /// Returns the streams whose next event is older than `index`, the slowest first.
    func streams(before index: UInt64) -> [EventStream] {
        let feeds = byKey.values.filter { $0.oldestIndex ?? .max < index }
        let streams = feeds.flatMap(\.streams.values).map { ($0.live?.index ?? .max, $0) }
        return streams.filter { $0.0 < index }
            .sorted { ($0.0, $0.1.id.rawValue) < ($1.0, $1.1.id.rawValue) }.map(\.1)
    }

    private func change(_ feed: Feed, _ body: () -> Void) {
        let before = feed.backlogBytes
        body()
        backlogBytes += feed.backlogBytes - before
    }
}
