internal import Metrics

/// Counts the requests of one event loop and measures their times. Used on that loop.
package final class RequestMeter {
    package private(set) var counts = RequestCounts()

    package init() {}

    package func countReceived(_ kind: RequestKind) { counts.received[Int(kind.rawValue)] += 1 }

    /// - Parameters:
    ///   - status: the HTTP status code.
    ///   - nanoseconds: from the start of the request; nil if the time was not measured.
    package func countAnswered(_ kind: RequestKind, status: Int, nanoseconds: Int64?) {
        if let index = RequestCounts.failureIndex(kind, status: status) {
            counts.failures[index] += 1
            // If the store refuses a committed write, the status is another one.
            if kind.isWrite, status == 500 { counts.refusedProposals += 1 }
        } else if let nanoseconds {
            counts.durations[Int(kind.rawValue)].record(nanoseconds: nanoseconds)
            if kind.isWrite { counts.proposals.record(nanoseconds: nanoseconds) }
        }
    }

    package func countRecursiveRead() { counts.recursiveReads += 1 }
    package func countCutStream() { counts.cutStreams += 1 }
    package func countClearedWatch() { counts.clearedWatches += 1 }
    package func countEndedWatch() { counts.endedWatches += 1 }
}

/// The figures of one `RequestMeter`, or the sum of several.
package struct RequestCounts: Sendable {
    private static let kindsCount = RequestKind.allCases.count
    private static var failureStatuses: Range<Int> { 400..<512 }

    fileprivate var received = [UInt64](repeating: 0, count: kindsCount)
    /// From the start of a request to its answer, by kind. etcd's bounds double from 0.5 ms. There
    /// are finer ones below, because a read takes about ten microseconds.
    fileprivate var durations = Array(
        repeating: DurationHistogram(firstNanoseconds: 31_250, boundsCount: 18), count: kindsCount)
    /// By kind and status.
    fileprivate var failures = [UInt64](repeating: 0, count: kindsCount * failureStatuses.count)
    /// Times of writes that changed the store.
    fileprivate(set) var proposals = DurationHistogram(firstNanoseconds: 1_000_000, boundsCount: 14)
    fileprivate(set) var refusedProposals: UInt64 = 0
    fileprivate(set) var recursiveReads: UInt64 = 0
    /// Streams that were cut because their client did not read.
    fileprivate(set) var cutStreams: UInt64 = 0
    /// Watches refused because the history has dropped events that they missed.
    fileprivate(set) var clearedWatches: UInt64 = 0
    /// Watches that ended because a snapshot replaced the state.
    fileprivate(set) var endedWatches: UInt64 = 0

    package init() {}

    /// Returns nil if the status is no failure.
    fileprivate static func failureIndex(_ kind: RequestKind, status: Int) -> Int? {
        guard failureStatuses.contains(status) else { return nil }
        return Int(kind.rawValue) * failureStatuses.count + status - failureStatuses.lowerBound
    }

    /// Adds the figures of another event loop.
    package mutating func add(_ other: RequestCounts) {
        for kind in received.indices { received[kind] += other.received[kind] }
        for kind in durations.indices { durations[kind].add(other.durations[kind]) }
        for index in failures.indices { failures[index] += other.failures[index] }
        proposals.add(other.proposals)
        refusedProposals += other.refusedProposals
        recursiveReads += other.recursiveReads
        cutStreams += other.cutStreams
        clearedWatches += other.clearedWatches
        endedWatches += other.endedWatches
    }

    func received(_ kind: RequestKind) -> UInt64 { received[Int(kind.rawValue)] }
    func durations(of kind: RequestKind) -> DurationHistogram { durations[Int(kind.rawValue)] }

    func failures(of kind: RequestKind) -> [(status: Int, count: UInt64)] {
        Self.failureStatuses.compactMap { status in
            guard let index = Self.failureIndex(kind, status: status), failures[index] > 0 else {
                return nil
            }
            return (status, failures[index])
        }
    }
}
