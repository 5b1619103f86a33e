/// Decides when a stream may tell its client that it has all events up to a revision.
///
/// A client resumes a broken watch after that revision. So the revision must not overtake an event,
/// and must not fall behind one that the client has seen.
struct StreamProgress {
    private struct Subscriber {
        let start: Int64
        var hadEvents = false
    }

    /// The watchers with `progress_notify`.
    private var subscribers: [Int64: Subscriber] = [:]
    /// The start revisions that the store may not have reached.
    private var futureStarts: [Int64: Int64] = [:]
    /// The highest revision that the client was told, or that a waiting request needs.
    private var lowestAnswer: Int64 = 0

    var hasSubscribers: Bool { !subscribers.isEmpty }

    mutating func add(_ id: Int64, start: Int64, storeRevision: Int64, wantsNotices: Bool) {
        if wantsNotices { subscribers[id] = Subscriber(start: start) }
        if start > storeRevision { futureStarts[id] = start }
        require(storeRevision)
    }

    mutating func remove(_ id: Int64) { (subscribers[id], futureStarts[id]) = (nil, nil) }

    mutating func recordEvents(of id: Int64, revision: Int64) {
        if hasSubscribers { subscribers[id]?.hadEvents = true }
        require(revision)
    }

    /// No later answer may have a lower revision.
    mutating func require(_ revision: Int64) { lowestAnswer = max(lowestAnswer, revision) }

    /// A repair can take the store back to `revision`.
    mutating func limit(to revision: Int64) { lowestAnswer = min(lowestAnswer, revision) }

    func canAnswer(with revision: Int64) -> Bool { revision >= lowestAnswer }

    /// Returns whether a watcher starts after `revision`, which never decreases.
    mutating func hasStart(after revision: Int64) -> Bool {
        if futureStarts.values.contains(where: { $0 > revision }) { return true }
        futureStarts = [:]
        return false
    }

    /// Ends an interval, and returns the subscribers that have started and had no event in it.
    mutating func endInterval(at revision: Int64) -> [Int64] {
        let idle = subscribers.filter { !$0.value.hadEvents && $0.value.start <= revision }
        subscribers = subscribers.mapValues { Subscriber(start: $0.start) }
        return idle.keys.sorted()
    }
}
