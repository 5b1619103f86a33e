internal import V3Model

/// The events that a watcher asks for.
struct EventFilter {
    var span: KeySpan
    var wantsPuts = true
    var wantsDeletions = true
    var wantsPrevious = false

    /// Returns the event as the watcher gets it, or nil. The caller has checked its key.
    func apply(to event: WatchEvent) -> WatchEvent? {
        guard event.kind == .put ? wantsPuts : wantsDeletions else { return nil }
        return wantsPrevious ? event : WatchEvent(kind: event.kind, kv: event.kv)
    }
}

/// The owner of watchers, such as a stream. All of them share its `isWritable`.
protocol WatchReceiver: AnyObject {
    var backlog: Backlog { get }
    /// While this is false, its watchers get nothing. `WatchHub.resume` must follow.
    var isWritable: Bool { get }

    /// - Parameter revision: for the response's header. Clients resume after it, so the watcher has
    ///   all events up to it with this batch.
    func receive(_ batch: EventBatch, for watcher: Watcher, revision: Int64)
    /// The history no longer has the watcher's next revision. The watcher gets no more events.
    func lose(_ watcher: Watcher, compactRevision: Int64)
    /// A batch holds the history until the receiver is writable again.
    func holdHistory()
}

extension WatchReceiver {
    func holdHistory() {}
}

/// A cursor into the history: a filter, and the revision from which it still needs events.
final class Watcher {
    let id: Int64
    let filter: EventFilter
    let receiver: any WatchReceiver
    /// A response is cut between events so that it has at most this many bytes of them.
    let fragmentBytesMax: Int

    /// The watcher needs no event below this revision, nor below the position of its feed.
    var next: Int64
    /// Set by the hub, and unique in it.
    var serial: UInt64 = 0
    /// nil after the watcher was removed or has lost its history.
    var feed: ChangeFeed?
    /// The events of its feed's current round.
    var batch: EventBatch?

    /// The watcher was handed all its events up to this revision; nil if it has no feed.
    var completed: Int64? { feed.map { max(next - 1, $0.completed) } }

    init(
        id: Int64 = 0, _ filter: EventFilter, from revision: Int64, for receiver: any WatchReceiver,
        fragmentBytesMax: Int = .max
    ) {
        (self.id, self.filter, self.receiver) = (id, filter, receiver)
        (next, self.fragmentBytesMax) = (revision, fragmentBytesMax)
    }
}
