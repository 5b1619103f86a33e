/// The result of starting a watch.
package struct WatchStart: Sendable {
    /// Past events in order, to be delivered first. A one-shot watcher gets at most one.
    package let events: [Event]
    /// Whether the watcher is registered. False for a one-shot watcher that gets a past event.
    package let isRegistered: Bool
    /// Not nil if there may be more past events for a stream. The stream gets no notifications
    /// until the caller cancels it and registers it again from this index on.
    package let nextIndex: UInt64?
}

extension Store {
    /// Starts watching `path`, which need not exist.
    ///
    /// A watcher gets writes to the key itself, and the removal of a directory that contained it. A
    /// recursive watcher also gets writes below the key, unless an element below `path` starts with
    /// `_`. Refreshes notify no watcher.
    ///
    /// The search in the history does not filter hidden keys (`EventHistory.Query`), as in etcd.
    /// For streams they are filtered afterwards, so that a stream gets the same events whenever it
    /// begins.
    ///
    /// - Parameters:
    ///   - id: identifies the watcher. No other watcher may have it.
    ///   - isStream: the watcher stays registered after its first event.
    ///   - feed: a stream's notifications go to this id, once for all streams that name it. They
    ///     must have the same `path` and `isRecursive`. The caller skips the events before
    ///     `sinceIndex`.
    ///   - sinceIndex: the first index of interest, past or future; 0 for the next one.
    ///   - pastBytesMax: stop adding events of the past to a stream when they use this much memory.
    ///
    /// Throws `eventIndexCleared` if the history may have dropped an event that the watcher asks
    /// for.
    package func watch(
        _ path: UnsafeRawBufferPointer, as id: WatcherID, isRecursive: Bool, isStream: Bool,
        feed: WatcherID? = nil, sinceIndex: UInt64 = 0, pastBytesMax: Int = .max
    ) throws(StoreError) -> WatchStart {
        try onCleanPath(path) { path throws(StoreError) in
            let since = sinceIndex == 0 ? currentIndex + 1 : sinceIndex
            if since < history.oldestIndex,
                history.dropped.mayConcern(path, isRecursive: isRecursive, since: since)
            {
                let range = "[\(history.oldestIndex)/\(since)]"
                throw StoreError(
                    .eventIndexCleared,
                    cause: Array("the requested history has been cleared \(range)".utf8),
                    index: currentIndex)
            }
            let query = EventHistory.Query(path: path, isRecursive: isRecursive)
            let oldest = max(since, history.oldestIndex)
            guard isStream else {
                let first = history.first(query, from: oldest)
                if first == nil { register(id, path, isRecursive, isStream: false, since) }
                return WatchStart(
                    events: first.map { [$0] } ?? [], isRegistered: first == nil, nextIndex: nil)
            }
            let past = past(query, since: oldest, bytesMax: pastBytesMax)
            if let feed, past.next == nil {
                hub.join(feed, as: id, path: path, isRecursive: isRecursive, sinceIndex: since)
            } else {
                register(id, path, isRecursive, isStream: true, past.next == nil ? since : .max)
            }
            return WatchStart(events: past.events, isRegistered: true, nextIndex: past.next)
        }
    }

    private func register(
        _ id: WatcherID, _ path: UnsafeRawBufferPointer, _ isRecursive: Bool, isStream: Bool,
        _ since: UInt64
    ) {
        hub.register(
            id, path: path, isRecursive: isRecursive, isStream: isStream, sinceIndex: since)
    }

    /// Returns past events for a stream, and the index to continue from if there may be more.
    private func past(
        _ query: EventHistory.Query, since: UInt64, bytesMax: Int
    ) -> (events: [Event], next: UInt64?) {
        var events: [Event] = []
        var (next, bytes) = (since, 0)
        while let event = history.first(query, from: next) {
            next = event.index + 1
            if query.isRecursive, WatcherHub.hides(event.key, from: query.path) { continue }
            events.append(event)
            bytes += event.footprintBytes
            if bytes >= bytesMax { return (events, next) }
        }
        return (events, nil)
    }

    /// Returns false if the watcher is not registered.
    @discardableResult
    package func cancelWatch(_ id: WatcherID) -> Bool { hub.cancel(id) }

    /// Cancels and returns the chosen members of feeds.
    package func cancelFeedMembers(where isChosen: (WatcherID) -> Bool) -> [WatcherID] {
        hub.cancelFeedMembers(where: isChosen)
    }
}
