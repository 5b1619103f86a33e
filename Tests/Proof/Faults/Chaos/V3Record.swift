package import V3Model

/// The observations of a round's watchers and lease holders, and their checks. Times are monotonic
/// nanoseconds.
package struct V3Record: Sendable {
    /// The events of each watcher, over all its connections.
    package var events: [[WatchEvent]]
    /// By lease: a TTL after the sending of its last grant or keepalive that was answered.
    package var promisedUntil: [Int64: UInt64] = [:]
    /// By lease: the first time at which a client saw that it was gone.
    package private(set) var endedBy: [Int64: UInt64] = [:]

    package init(watchers: Int) { events = Array(repeating: [], count: watchers) }

    package mutating func sawEnd(of lease: Int64, at time: UInt64) {
        endedBy[lease] = min(endedBy[lease] ?? time, time)
    }

    /// Throws if a lease ended early, or if the watchers did not all get each change once.
    ///
    /// - Parameters:
    ///   - revisions: those of the round.
    ///   - keys: the round's keys at its end, in order.
    package func check(revisions: Range<Int64>, keys: [KeyValue]) throws {
        for (lease, end) in endedBy {
            guard let promise = promisedUntil[lease], end < promise else { continue }
            throw ChaosError("lease \(lease) ended at least \((promise - end) / 1000) µs early")
        }
        for seen in events {
            // Each write of the round changes one key.
            guard seen.map(\.kv.modRevision).elementsEqual(revisions) else {
                throw ChaosError("of \(revisions) a watcher got \(seen.map(\.kv.modRevision))")
            }
            guard seen == events[0] else { throw ChaosError("two watchers got different events") }
        }
        var replayed: [[UInt8]: KeyValue] = [:]
        for event in events.first ?? [] {
            let old = replayed.removeValue(forKey: Array(event.kv.key))
            guard event.prevKv == old else {
                throw ChaosError("\(event) does not follow \(old as Any)")
            }
            if event.kind == .put { replayed[Array(event.kv.key)] = event.kv }
        }
        guard replayed.count == keys.count, keys.allSatisfy({ replayed[Array($0.key)] == $0 })
        else {
            throw ChaosError("the events do not add up to the keys")
        }
    }
}
