import StateMachine
import MemberEngine
import V2Store
import Platform
import RaftModel

/// A client that must see every event in a directory once, in order.
struct Watcher {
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

extension Simulator {
    /// Starts a watch on some member, from the first event that the watcher has not seen.
    func watch(watcher i: Int) throws(Violation) {
        guard watchers[i].host == nil else { return }
        let up = hosts.filter { host in
            host.takesClients
                && host.engine.map { $0.isReadable && $0.leader != .none } ?? false
        }
        guard !up.isEmpty else {
            return schedule(
                .watcher(i), after: clientRandom.around(300 * Simulation.millisecond))
        }
        let host = clientRandom.pick(up)
        guard let process = host.process else { return }
        lastWatch += 1
        let since = watchers[i].next
        // One-shot watches need an index, or they would miss events between two watches.
        let isStream = since == 0 || clientRandom.coin()
        if since == 0 { watchers[i].next = process.engine.state.v2Store.currentIndex + 1 }
        (watchers[i].host, watchers[i].watch, watchers[i].isStream) = (
            host.slot, lastWatch, isStream
        )
        process.watches[lastWatch] = i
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
            coverage.count(.watchCleared)
            watchers[i].next = 0
            return endWatch(watcher.watch, process)
        }
        for event in start.events { try see(event, watcher: i) }
        if watcher.isStream, !start.events.isEmpty { coverage.count(.watchPastStreamed) }
        if let next = start.nextIndex {
            schedule(
                .watchPast(host.slot, host.incarnation, watch: watcher.watch, from: next),
                after: 100_000)
        } else if !start.isRegistered {
            process.watches[watcher.watch] = nil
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
    func continueWatch(_ watch: UInt64, on host: Host, from next: UInt64) throws(Violation) {
        guard let process = host.process, let i = process.watches[watch] else { return }
        coverage.count(.watchContinued)
        process.engine.state.v2Store.cancelWatch(WatcherID(watch))
        try register(watcher: i, on: host, process, since: next)
    }

    // MARK: Events

    /// A member tells a watcher of an event.
    func take(
        _ notification: Notification, from process: MemberProcess
    ) throws(Violation) {
        let watch = notification.watcher.rawValue
        guard !process.answeredWatches.contains(watch) else {
            throw Violation(
                "watches without gap or repeat", "the one-shot watch \(watch) gets a second event")
        }
        guard let i = process.watches[watch] else { return }
        try see(notification.event, watcher: i)
        // Some streams end early, and the watcher continues elsewhere.
        guard !watchers[i].isStream || clientRandom.chance(percent: 20) else { return }
        if watchers[i].isStream {
            process.engine.state.v2Store.cancelWatch(notification.watcher)
        } else {
            process.answeredWatches.insert(watch)
        }
        endWatch(watch, process)
    }

    private func see(_ event: Event, watcher i: Int) throws(Violation) {
        coverage.count(.watchEvent)
        let (seen, watcher) = (ReferenceState.SeenEvent(event), watchers[i])
        let expected = checker.reference.firstEvent(in: watcher.directory, from: watcher.next)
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

    func endWatch(_ watch: UInt64, _ process: MemberProcess) {
        guard let i = process.watches.removeValue(forKey: watch) else { return }
        restart(watcher: i)
    }

    func restart(watcher i: Int, soon: Bool = false) {
        if !soon { coverage.count(.watchRestarted) }
        watchers[i].host = nil
        schedule(
            .watcher(i), after: soon ? 100_000 : clientRandom.around(20 * Simulation.millisecond))
    }
}
