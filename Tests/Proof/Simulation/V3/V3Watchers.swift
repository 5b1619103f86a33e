import Cluster
import MemberEngine
import Models
import Platform
import StateMachine
import V3Store

/// Watchers of all v3 keys. Each is a cursor into the views that its member reports after a turn.
/// It continues on another member when its own is lost, and at times starts again in the past.
final class V3Watchers: Workload {
    private struct Watcher {
        var host: Host?
        /// The first revision that it has not seen.
        var next: Int64 = 2
        /// The member's applied index and its number of installed snapshots, at the last reading.
        var upToDateAt: (index: UInt64, snapshotsCount: Int)?
        /// A revision that its member had at that time.
        var due: (revision: Int64, since: Int64)?
    }

    /// A member keeps the history for its watchers over this many compactions in one turn.
    private static let compactionsMax = 4
    /// A member that is not paused has had a turn after this time.
    private static let turnTimeMax = 20 * Simulation.millisecond

    private unowned let simulator: Simulator
    private unowned let calls: V3Calls
    private var watchers = [Watcher](repeating: Watcher(), count: 3)

    init(_ simulator: Simulator, _ calls: V3Calls) {
        (self.simulator, self.calls) = (simulator, calls)
    }

    var backlog: String? {
        let revision = simulator.checker.v3.model.revision
        let count = watchers.count { $0.next <= revision }
        return count == 0 ? nil : "\(count) v3 watchers lack events up to revision \(revision)"
    }

    func begin() { scheduleConnections() }

    func lost(_ host: Host) {
        for i in watchers.indices where watchers[i].host === host { watchers[i].host = nil }
    }

    func receive(_ changes: StateChanges, from host: Host) throws(Violation) {
        guard !changes.v3Keys.isEmpty else { return }
        for i in watchers.indices where watchers[i].host === host {
            try read(changes.v3Keys, for: i)
        }
    }

    private func scheduleConnections() {
        simulator.schedule(after: simulator.clientRandom.around(200 * Simulation.millisecond)) {
            [self] () throws(Violation) in
            for i in watchers.indices { try checkIsTold(i) }
            for i in watchers.indices where needsConnection(watchers[i]) { try connect(i) }
            scheduleConnections()
        }
    }

    private func checkIsTold(_ i: Int) throws(Violation) {
        guard let host = watchers[i].host, let engine = host.engine else { return }
        if let (revision, since) = watchers[i].due, revision >= watchers[i].next,
            simulator.now - max(since, host.pausedUntil) > Self.turnTimeMax
        {
            throw Violation(
                "v3 watchers are told of each revision", "\(host.id) is silent about \(revision)")
        }
        watchers[i].due = (engine.state.v3.store.view.revision, simulator.now)
    }

    private func needsConnection(_ watcher: Watcher) -> Bool {
        guard let host = watcher.host else { return true }
        guard simulator.faultsAreOver else { return simulator.clientRandom.chance(percent: 10) }
        return simulator.checker.reference.membership[host.id] == nil
    }

    private func connect(_ i: Int) throws(Violation) {
        guard let host = calls.pickHost(), let engine = host.engine, engine.isReadable else {
            return
        }
        watchers[i] = Watcher(host: host, next: watchers[i].next)
        let view = engine.state.readView.v3.keys
        if simulator.clientRandom.chance(percent: 30) {
            let past = simulator.clientRandom.between(0, 20)
            watchers[i].next = max(view.compactRevision, watchers[i].next - past)
        }
        simulator.coverage.count(.v3WatchResumed)
        try read([view], for: i)
    }

    private func read(_ views: [RevisionView], for i: Int) throws(Violation) {
        guard let process = watchers[i].host?.process else { return }
        for view in views where view.revision >= watchers[i].next {
            if watchers[i].next < view.compactRevision {
                try checkMayBeCanceled(watchers[i], process)
                simulator.coverage.count(.v3WatchCompacted)
            }
            let start = max(watchers[i].next, view.compactRevision)
            let count = try simulator.checker.v3.events(from: start, in: view)
            simulator.coverage.count(.v3WatchEvent, UInt64(count))
            watchers[i].next = view.revision + 1
        }
        watchers[i].upToDateAt = (process.engine.appliedIndex, process.installedSnapshotsCount)
    }

    private func checkMayBeCanceled(_ watcher: Watcher, _ process: MemberProcess) throws(Violation)
    {
        guard let (index, snapshotsCount) = watcher.upToDateAt,
            snapshotsCount == process.installedSnapshotsCount,
            simulator.checker.v3.compactionsCount(after: index) <= Self.compactionsMax
        else { return }
        throw Violation(
            "a compaction cancels no watcher that is up to date",
            "\(process.engine.memberID) has dropped the events from revision \(watcher.next) on")
    }
}
