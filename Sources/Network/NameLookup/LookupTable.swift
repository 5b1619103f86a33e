package import NIOCore
internal import Platform
internal import Synchronization

/// Runs blocking lookups, each on a thread of its own, and remembers their results.
///
///     a lookup ends with    callers get
///     records               these
///     no such host          that error. The earlier records are forgotten
///     another error         the earlier records, or else that error
///     nothing in time       the same. The lookup goes on, and later callers get its result
///
/// Can be used on any thread. No method blocks.
package final class LookupTable<Record: Sendable>: Sendable {
    package typealias Outcome = Result<[Record], LookupError>
    /// Blocks, and succeeds with at least one record. `isKnown` says that the name has had some.
    package typealias Source = @Sendable (_ name: String, _ isKnown: Bool) -> Outcome

    /// How long a caller waits for new records if there are earlier ones.
    package enum Freshness: Sendable {
        /// Not at all, unless the name has been out of use. This suits a lookup for each request.
        case recent
        /// As long as a healthy name server takes.
        case usual
        /// Until its time limit, as the earlier ones are of no use. Such callers try many names, so
        /// they get only a part of the threads.
        case newest
    }

    private struct Entry {
        var records: [Record] = []
        /// The error of the last lookup that has ended.
        var failure: LookupError?
        var endedAt: NIODeadline?
        /// Set while a lookup is under way.
        var startedAt: NIODeadline?
        /// The time limits of the callers that wait. Cancelling one wakes its caller.
        var timers: [UInt64: Scheduled<Void>] = [:]

        var outcome: Outcome? { records.isEmpty ? failure.map { .failure($0) } : .success(records) }

        func hasEnded(within time: TimeAmount) -> Bool {
            endedAt.map { $0 + time > .now() } ?? false
        }
    }

    private struct State {
        var entries: [String: Entry] = [:]
        var runningCount = 0
        var lastTimer: UInt64 = 0
    }

    private let state = Mutex(State())
    private let source: Source
    private let lifetime: TimeAmount

    /// Limits the threads that a silent name server can hold.
    static var runningMax: Int { 120 }
    static var entriesMax: Int { 1024 }
    private static var healthyTime: TimeAmount { .milliseconds(250) }
    /// A name is in use for this time after a lookup. Members probe each other more often.
    private static var useTime: TimeAmount { .seconds(10) }

    /// - Parameter lifetime: how long a result serves before the name is looked up again.
    package init(lifetime: TimeAmount = .milliseconds(500), _ source: @escaping Source) {
        (self.lifetime, self.source) = (lifetime, source)
    }

    /// Succeeds with at least one record, or fails with a `LookupError`.
    package func lookUp(
        _ name: String, _ freshness: Freshness = .usual, by deadline: NIODeadline,
        on loop: any EventLoop
    ) -> EventLoopFuture<[Record]> {
        refresh(name, runningMax: freshness == .newest ? Self.runningMax - 16 : Self.runningMax)
        let end = min(deadline, endOfWait(for: name, freshness))
        let wait = end > .now() ? wait(for: name, until: end, on: loop) : nil
        return (wait ?? loop.makeSucceededVoidFuture()).flatMapResult {
            self.lastOutcome(of: name) ?? .failure(LookupError(name, .pending))
        }
    }

    /// Begins a lookup if one is due. Returns nil until the first one has ended.
    package func poll(_ name: String) -> Outcome? {
        refresh(name, runningMax: Self.runningMax)
        return lastOutcome(of: name)
    }

    /// As `poll`, without a lookup.
    package func lastOutcome(of name: String) -> Outcome? {
        state.withLock { $0.entries[name]?.outcome }
    }

    /// Returns why the lookups of a name in use fail, also while earlier records serve.
    package func trouble(with name: String) -> LookupError? {
        state.withLock { state in
            guard let entry = state.entries[name] else { return nil }
            if let start = entry.startedAt, start + .seconds(2) < .now() {
                return LookupError(name, .pending)
            }
            return entry.hasEnded(within: Self.useTime) ? entry.failure : nil
        }
    }

    // MARK: Waiting

    private func endOfWait(for name: String, _ freshness: Freshness) -> NIODeadline {
        state.withLock { state in
            guard let entry = state.entries[name], let start = entry.startedAt else {
                return .distantPast
            }
            if entry.records.isEmpty || freshness == .newest { return .distantFuture }
            if freshness == .recent, entry.hasEnded(within: Self.useTime) { return .distantPast }
            return start + Self.healthyTime
        }
    }

    /// A timer also ends when its loop does, so a late lookup never calls a loop that has ended.
    private func wait(
        for name: String, until end: NIODeadline, on loop: any EventLoop
    ) -> EventLoopFuture<Void> {
        let timer = loop.scheduleTask(deadline: end) {}
        let (number, isRunning) = state.withLock { state in
            state.lastTimer += 1
            let number = state.lastTimer
            state.entries[name]?.timers[number] = timer
            return (number, state.entries[name]?.startedAt != nil)
        }
        if !isRunning { timer.cancel() }
        return timer.futureResult.recover { _ in }.map {
            self.state.withLock { $0.entries[name]?.timers[number] = nil }
        }
    }

    // MARK: Looking up

    private func refresh(_ name: String, runningMax: Int) {
        let isKnown: Bool? = state.withLock { state in
            var entry = state.entries[name] ?? Entry()
            guard entry.startedAt == nil, !entry.hasEnded(within: lifetime),
                state.runningCount < runningMax
            else { return nil }
            entry.startedAt = .now()
            state.runningCount += 1
            state.entries[name] = entry
            Self.trim(&state.entries)
            return !entry.records.isEmpty
        }
        guard let isKnown else { return }
        SideThread.run(named: "kvd-lookup") { self.finish(name, self.source(name, isKnown)) }
    }

    /// Forgets the name that has been out of use longest.
    private static func trim(_ entries: inout [String: Entry]) {
        guard entries.count > entriesMax else { return }
        let oldest = entries.lazy.filter { $0.value.startedAt == nil }
            .min { $0.value.endedAt ?? .distantPast < $1.value.endedAt ?? .distantPast }
        if let oldest { entries[oldest.key] = nil }
    }

    private func finish(_ name: String, _ outcome: Outcome) {
        let timers = state.withLock { state in
            let old = state.entries[name] ?? Entry()
            assert(old.startedAt != nil, "a name stays in the table while it is looked up")
            var new = Entry(endedAt: .now())
            switch outcome {
            case .success(let records): new.records = records
            case .failure(let error):
                (new.failure, new.records) = (error, error.code == .noSuchHost ? [] : old.records)
            }
            state.entries[name] = new
            state.runningCount -= 1
            return old.timers
        }
        for timer in timers.values { timer.cancel() }
    }
}
