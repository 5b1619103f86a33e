import Models
import StateMachine
import MemberEngine
import V2Store
import Cluster
import Platform
import RaftModel

/// A client that must see every event in a directory once, in order.
private struct Watcher {
    /// The directory, as an index of `ReferenceState.watchedPaths`.
    let directory: Int
    /// The first store index whose event it has not seen; 0 to begin with the next event.
    var next: UInt64 = 0
    /// The host at which it waits, and the number of its watch there.
    var host: Int?
    var watch: UInt64 = 0
    var isStream = false

    init(directory: Int) { self.directory = directory }
}

/// The watchers of a run. Each moves from member to member.
final class Watchers: Workload {
    private unowned let simulator: Simulator
    private var watchers: [Watcher] = []
    /// The watcher of each running watch.
    private var watches: [UInt64: Int] = [:]
    /// One-shot watches that have had their event.
    private var answered: Set<UInt64> = []
    /// Lies above the ids of a port's watches.
    private var lastWatch: UInt64 = 1 << 56

    init(_ simulator: Simulator) { self.simulator = simulator }

    func begin() {
        for i in 0..<simulator.conditions.watchers {
            // The first watches all keys, the others any directory.
            let directories = i == 0 ? 1 : ReferenceState.watchedPaths.count
            watchers.append(Watcher(directory: simulator.clientRandom.below(directories)))
            scheduleWatch(of: i, after: simulator.clientRandom.around(100 * Simulation.millisecond))
        }
    }

    /// Watchers leave members that do not hear of events any more.
    func secondPassed() {
        for watcher in watchers {
            guard let slot = watcher.host, let engine = simulator.hosts[slot].engine else {
                continue
            }
            let isMember = simulator.checker.reference.membership[engine.memberID] != nil
            guard !isMember || engine.leader == .none else { continue }
            engine.state.v2Store.cancelWatch(WatcherID(watcher.watch))
            endWatch(watcher.watch)
        }
    }

    func receive(_ changes: StateChanges, from host: Host) throws(Violation) {
        guard let process = host.process else { return }
        for notification in changes.v2Notifications { try receive(notification, from: process) }
        for watch in changes.v2EndedWatches { endWatch(watch.rawValue) }
    }

    func lost(_ host: Host) {
        for watcher in watchers where watcher.host == host.slot { endWatch(watcher.watch) }
    }

    var backlog: String? {
        let reference = simulator.checker.reference
        let count = watchers.count { reference.firstEvent(in: $0.directory, from: $0.next) != nil }
        return count == 0 ? nil : "\(count) watchers are behind"
    }

    private func scheduleWatch(of i: Int, after delay: Int64) {
        simulator.schedule(after: delay) { [self] () throws(Violation) in try watch(watcher: i) }
    }

    /// Starts a watch on some member, from the first event that the watcher has not seen.
    private func watch(watcher i: Int) throws(Violation) {
        guard watchers[i].host == nil else { return }
        let up = simulator.hosts.filter { host in
            host.takesClients
                && host.engine.map { $0.isReadable && $0.leader != .none } ?? false
        }
        guard !up.isEmpty else {
            return scheduleWatch(
                of: i, after: simulator.clientRandom.around(300 * Simulation.millisecond))
        }
        let host = simulator.clientRandom.pick(up)
        guard let process = host.process else { return }
        lastWatch += 1
        let since = watchers[i].next
        // One-shot watches need an index, or they would miss events between two watches.
        let isStream = since == 0 || simulator.clientRandom.coin()
        if since == 0 { watchers[i].next = process.engine.state.v2Store.currentIndex + 1 }
        (watchers[i].host, watchers[i].watch, watchers[i].isStream) = (
            host.slot, lastWatch, isStream
        )
        watches[lastWatch] = i
        try register(watcher: i, on: host, process, since: since)
    }

    /// Registers the watch and takes the events of the past. Like the server, it sends a stream the
    /// past in parts: the rest follows in a later turn.
    private func register(
        watcher i: Int, on host: Host, _ process: MemberProcess, since: UInt64
    ) throws(Violation) {
        let watcher = watchers[i]
        let start: WatchStart
        do throws(StoreError) {
            start = try Self.watch(process.engine.state.v2Store, watcher, since: since)
        } catch {
            guard error.code == .eventIndexCleared else {
                throw Violation("watches go on", "\(host.id) answers \(error)")
            }
            simulator.coverage.count(.watchCleared)
            watchers[i].next = 0
            return endWatch(watcher.watch)
        }
        for event in start.events { try see(event, watcher: i) }
        if watcher.isStream, !start.events.isEmpty { simulator.coverage.count(.watchPastStreamed) }
        if let next = start.nextIndex {
            let incarnation = host.incarnation
            simulator.schedule(after: 100_000, on: host) { [self] () throws(Violation) in
                guard simulator.runningHost(host.slot, incarnation) != nil else { return }
                try continueWatch(watcher.watch, on: host, from: next)
            }
        } else if !start.isRegistered {
            watches[watcher.watch] = nil
            restart(watcher: i, soon: true)
        }
    }

    private static func watch(
        _ store: Store, _ watcher: Watcher, since: UInt64
    ) throws(StoreError) -> WatchStart {
        let path = ReferenceState.watchedPaths[watcher.directory]
        return try path.withUnsafeBufferPointer { path throws(StoreError) in
            try store.watch(
                UnsafeRawBufferPointer(path), as: WatcherID(watcher.watch), isRecursive: true,
                isStream: watcher.isStream, sinceIndex: since, pastBytesMax: 2000)
        }
    }

    /// Sends a stream the next part of the past, unless the watch has ended.
    private func continueWatch(_ watch: UInt64, on host: Host, from next: UInt64) throws(Violation)
    {
        guard let process = host.process, let i = watches[watch] else { return }
        simulator.coverage.count(.watchContinued)
        process.engine.state.v2Store.cancelWatch(WatcherID(watch))
        try register(watcher: i, on: host, process, since: next)
    }

    // MARK: Events

    /// A member sends a watcher an event.
    private func receive(
        _ notification: Notification, from process: MemberProcess
    ) throws(Violation) {
        let watch = notification.watcher.rawValue
        guard !answered.contains(watch) else {
            throw Violation(
                "watches without gap or repeat", "the one-shot watch \(watch) gets a second event")
        }
        guard let i = watches[watch] else { return }
        try see(notification.event, watcher: i)
        // Some streams end early, and the watcher continues elsewhere.
        guard !watchers[i].isStream || simulator.clientRandom.chance(percent: 20) else { return }
        if watchers[i].isStream {
            process.engine.state.v2Store.cancelWatch(notification.watcher)
        } else {
            answered.insert(watch)
        }
        endWatch(watch)
    }

    private func see(_ event: Event, watcher i: Int) throws(Violation) {
        simulator.coverage.count(.watchEvent)
        let (seen, watcher) = (ReferenceState.SeenEvent(event), watchers[i])
        let expected = simulator.checker.reference.firstEvent(
            in: watcher.directory, from: watcher.next)
        guard let expected else {
            throw Violation(
                "watches without gap or repeat",
                "watcher \(i) is told of event \(seen.index), which does not exist")
        }
        guard expected == seen else {
            throw Violation(
                "watches without gap or repeat",
                "watcher \(i) is told of event \(seen.index) where \(expected.index) is next")
        }
        watchers[i].next = seen.index + 1
    }

    // MARK: Ends

    private func endWatch(_ watch: UInt64) {
        guard let i = watches.removeValue(forKey: watch) else { return }
        restart(watcher: i)
    }

    private func restart(watcher i: Int, soon: Bool = false) {
        if !soon { simulator.coverage.count(.watchRestarted) }
        watchers[i].host = nil
        scheduleWatch(
            of: i,
            after: soon ? 100_000 : simulator.clientRandom.around(20 * Simulation.millisecond))
    }
}
