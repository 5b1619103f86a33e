import Platform
package import StateMachine
import Synchronization

/// Tells who calls a member, for `kvctl top` and the page. It is shared by all threads.
///
///     TrafficMeter, one for each API and event loop ─each second─▶ kvd-traffic: TrafficLedger
///                                                                       ▼
///     GET /v2/admin/top ◀── the other members' reports, and ◀──── TrafficReport
///
/// A request for the report makes the meters count reads, too, for half a minute.
package final class TrafficBoard: Sendable {
    private struct Shared {
        var report = TrafficReport()
        /// Times are monotonic nanoseconds.
        var watchedSince: Int64 = 0
        var reportedAt: Int64 = 0
        var waitingCount = 0
        var largest: [TrafficRow]?
        var nextSearchAt: Int64 = 0
    }

    package let audit: AuditLog?
    private let watchedUntil = Atomic<Int64>(0)
    private let shared = Mutex(Shared())
    /// Only the worker takes this lock.
    private let ledger = Mutex(TrafficLedger())
    private let worker = SerialWorker(named: "kvd-traffic", .usual)

    private static let second: Int64 = 1_000_000_000
    private static let waitingMax = 256

    package init(audit: AuditLog?) { self.audit = audit }

    func isWatched(now: Int64) -> Bool { now < watchedUntil.load(ordering: .relaxed) }

    func add(_ batch: TrafficBatch) {
        let hasRoom = shared.withLock { shared in
            guard shared.waitingCount < Self.waitingMax else { return false }
            shared.waitingCount += 1
            return true
        }
        if hasRoom { worker.submit { [self] in enter(batch) } }
    }

    private func enter(_ batch: TrafficBatch) {
        let now = MachineClock.monotonicNanoseconds
        ledger.withLock { $0.add(batch, now: now) }
        let (since, last) = shared.withLock { shared in
            shared.waitingCount -= 1
            return (shared.watchedSince, shared.reportedAt)
        }
        guard isWatched(now: now), now - last >= Self.second / 2 else { return }
        var report = ledger.withLock { $0.report }
        // A meter takes up to a second to notice, and another for its first whole batch.
        report.isReady = now - since >= 5 * Self.second / 2
        shared.withLock { [report] in ($0.report, $0.reportedAt) = (report, now) }
    }

    /// Returns the last report at once, and keeps the measuring on.
    ///
    /// - Parameter view: the keys among which the largest are wanted, or nil.
    package func report(largestIn view: ReadView?) -> TrafficReport {
        let now = MachineClock.monotonicNanoseconds
        let isNew = now >= watchedUntil.exchange(now + 30 * Self.second, ordering: .relaxed)
        if isNew { worker.submit { [self] in ledger.withLock { $0.restart() } } }
        let (last, largest, isDue) = shared.withLock { shared in
            if isNew { (shared.report, shared.watchedSince) = (TrafficReport(), now) }
            let isDue = view != nil && now >= shared.nextSearchAt
            if isDue { shared.nextSearchAt = .max }
            return (shared.report, shared.largest, isDue)
        }
        guard let view else { return last }
        if isDue { SideThread.run(named: "kvd-largest") { [self] in search(view) } }
        var report = last
        report.isReady = report.isReady && largest != nil
        for row in largest ?? [] { report.add(row, to: .largest) }
        return report
    }

    /// It reads all keys, so it pauses a hundred times as long as it works.
    private func search(_ view: ReadView) {
        let start = MachineClock.monotonicNanoseconds
        let rows = LargestKeys(view).rows
        let now = MachineClock.monotonicNanoseconds
        let pause = max(2 * Self.second, 100 * (now - start))
        shared.withLock { ($0.largest, $0.nextSearchAt) = (rows, now + pause) }
    }
}
