internal import ClientPort
internal import DequeModule
internal import StateMachine
internal import V3Store

/// The watchers of one receiver that are behind.
final class Backlog {
    fileprivate(set) var watchersCount = 0
    /// The feed that has not read anything yet, so that further watchers can join it.
    fileprivate var forming: ChangeFeed?
    /// The feeds that wait for the receiver to become writable.
    fileprivate var blocked: [ChangeFeed] = []
}

/// Gives the watchers of one event loop their events, each once and in order.
///
///                            its receiver is not writable
///     live feed: all watchers ──────────────────────────▶ a feed of its receiver, which reads
///     that have caught up     ◀────────────────────────── the history while that is writable
///                            it has reached the live feed
///
/// No event waits in a queue. So a slow client costs no memory, until a compaction ends its watch.
/// All work is done in turns, between which the event loop serves its sockets.
///
/// A repair replaces the history. All watchers then end as after a compaction, because their
/// clients have to read anew. After any other end a client would resume at its old revision.
final class WatchHub {
    private struct CatchUp {
        let feed: ChangeFeed
        let receiver: any WatchReceiver
    }

    /// The live feed can be behind by this many compactions. One more costs it the oldest events.
    private static let versionsMax = WaitingChanges.versionsMax
    private static let liveTurnNanoseconds: ClosedRange<Int64> = 500_000...10_000_000
    private static let catchUpTurnNanoseconds: ClosedRange<Int64> = 100_000...2_000_000

    private let loop: ClientLoop
    private var live: ChangeFeed
    /// The versions that the live feed has yet to read. Each but the last precedes a compaction.
    private var versions = Deque<HistoryView>()
    private var catchUps = Deque<CatchUp>()
    /// These wait for the snapshot that brings the history back.
    private var parked: [CatchUp] = []
    private var serial: UInt64 = 0
    /// The time at which the next turn was scheduled; nil if none is.
    private var scheduledAt: Int64?
    private var roundObservers: [() -> Void] = []
    /// Whether the loop is woken for each new version, which it must be while `live` has watchers.
    private var isFollowing = false

    init(_ loop: ClientLoop) {
        self.loop = loop
        live = ChangeFeed(position: 1, historyNumber: loop.engine.historyNumber)
    }

    /// It may be ahead of the deliveries, but not behind.
    private var newest: HistoryView { loop.engine.v3Outline.history }

    /// The live watchers were handed all their events up to this revision.
    var completed: Int64 { live.completed }

    func isLive(_ watcher: Watcher) -> Bool { watcher.feed === live }

    /// Calls `body` once, when `completed` may have grown.
    func afterNextRound(_ body: @escaping () -> Void) { roundObservers.append(body) }

    // MARK: - Watchers

    /// The receiver gets nothing before this returns.
    func add(_ watcher: Watcher) {
        followRepair()
        serial += 1
        watcher.serial = serial
        guard watcher.next < firstLiveRevision() else { return addLive(watcher) }
        putBehind(watcher)
        watcher.feed?.wantsSearch = true
    }

    /// Does nothing if the watcher has lost its history or was removed.
    func remove(_ watcher: Watcher) {
        guard let feed = watcher.feed else { return }
        feed.remove(watcher)
        guard feed !== live else { return }
        let backlog = watcher.receiver.backlog
        backlog.watchersCount -= 1
        guard feed.isEmpty else { return }
        feed.move(to: feed.position)
        if backlog.forming === feed { backlog.forming = nil }
        if let place = backlog.blocked.lastIndex(where: { $0 === feed }) {
            backlog.blocked.remove(at: place)
        }
    }

    /// The receiver is writable again.
    func resume(_ receiver: any WatchReceiver) {
        let backlog = receiver.backlog
        guard !backlog.blocked.isEmpty else { return }
        for feed in backlog.blocked { catchUps.append(CatchUp(feed: feed, receiver: receiver)) }
        backlog.blocked = []
        scheduleTurn()
    }

    /// A repair delivers no history if it has switched v3 off, so the hub looks for one.
    func tick() {
        followRepair()
        if !parked.isEmpty {
            catchUps += exchange(&parked, with: [])
            scheduleTurn()
        }
        if live.isEmpty, exchange(&isFollowing, with: false) { loop.unfollowV3History() }
    }

    private func addLive(_ watcher: Watcher) {
        live.add(watcher)
        if !exchange(&isFollowing, with: true) { loop.followV3History() }
    }

    /// Starts a new live feed if the history was replaced. Feeds of the old history end their
    /// watchers in their next turn.
    private func followRepair() {
        let number = loop.engine.historyNumber
        guard number != live.historyNumber else { return }
        for watcher in live.dissolve() { putBehind(watcher) }
        live = ChangeFeed(position: 1, historyNumber: number)
        skipLive(through: newest.revision)
    }

    private func firstLiveRevision() -> Int64 {
        if live.isEmpty { skipLive(through: newest.revision) }
        return live.firstUnread
    }

    private func skipLive(through revision: Int64) {
        versions.removeAll(keepingCapacity: true)
        live.move(to: revision + 1)
    }

    private func putBehind(_ watcher: Watcher) {
        let backlog = watcher.receiver.backlog
        if backlog.forming?.historyNumber != live.historyNumber { backlog.forming = nil }
        let feed =
            backlog.forming ?? ChangeFeed(position: watcher.next, historyNumber: live.historyNumber)
        if backlog.forming == nil {
            backlog.forming = feed
            catchUps.append(CatchUp(feed: feed, receiver: watcher.receiver))
            scheduleTurn()
        }
        feed.move(to: min(feed.position, watcher.next))
        feed.add(watcher)
        backlog.watchersCount += 1
    }

    // MARK: - Turns

    func deliver(_ changes: StateChanges) {
        followRepair()
        guard changes.historyNumber == live.historyNumber, !live.isEmpty else { return }
        for view in changes.v3Histories {
            let isCovered = versions.last?.compactRevision == view.compactRevision
            if isCovered || view.compactRevision < live.position { _ = versions.popLast() }
            if versions.count == Self.versionsMax { versions.removeFirst() }
            versions.append(view)
        }
        guard scheduledAt == nil || live.isBetweenRounds else { return }
        runLive(nanoseconds: Self.liveTurnNanoseconds.lowerBound)
        endTurn()
    }

    private func scheduleTurn() {
        guard scheduledAt == nil else { return }
        scheduledAt = loop.clock.monotonic
        loop.afterReadingSockets { [self] in runTurn() }
    }

    /// A turn grows with the time that the event loop spent on other work. So watchers keep up with
    /// any rate of writes, and those that are behind take a fifth of a busy loop.
    private func runTurn() {
        followRepair()
        let waited = scheduledAt.take().map { loop.clock.monotonic - $0 } ?? 0
        runLive(nanoseconds: Self.liveTurnNanoseconds.nearest(to: waited))
        var turn = Turn(
            nanoseconds: Self.catchUpTurnNanoseconds.nearest(to: waited / 4), by: loop.clock)
        while !turn.isOver, let next = catchUps.popFirst() {
            turn.count(steps: 1)
            if run(next, &turn) { catchUps.append(next) }
        }
        endTurn()
    }

    private func endTurn() {
        if !live.isBetweenRounds || !versions.isEmpty || !catchUps.isEmpty { scheduleTurn() }
        loop.flush()
    }

    private func runLive(nanoseconds: Int64) {
        var turn = Turn(nanoseconds: nanoseconds, by: loop.clock)
        while !turn.isOver, !live.isBetweenRounds || beginLiveRound() {
            live.collect(during: &turn)
            while !turn.isOver, !live.isBetweenRounds {
                live.handOut(sendLive)
                turn.countResponse()
            }
            if live.isBetweenRounds { notifyObservers() }
        }
    }

    /// Returns false if the live feed has read everything.
    private func beginLiveRound() -> Bool {
        while let view = versions.first, view.revision < live.position || live.isEmpty {
            versions.removeFirst()
        }
        guard let view = versions.first else { return false }
        for watcher in live.skipCompacted(below: view.compactRevision) {
            watcher.receiver.lose(watcher, compactRevision: view.compactRevision)
        }
        live.beginRound(in: view)
        return true
    }

    private func sendLive(_ watcher: Watcher, _ batch: EventBatch) {
        guard watcher.receiver.isWritable else {
            live.remove(watcher)
            watcher.next = batch.firstRevision
            return putBehind(watcher)
        }
        watcher.next = batch.lastRevision + 1
        watcher.receiver.receive(batch, for: watcher, revision: batch.lastRevision)
    }

    private func notifyObservers() {
        guard !roundObservers.isEmpty else { return }
        let observers = roundObservers
        roundObservers = []
        for observer in observers { observer() }
    }

    /// Continues a round of watchers that are behind. Returns whether they need another turn.
    private func run(_ catchUp: CatchUp, _ turn: inout Turn) -> Bool {
        let (feed, receiver) = (catchUp.feed, catchUp.receiver)
        guard feed.historyNumber == loop.engine.historyNumber else {
            lose(feed.dissolve(), of: receiver, compactRevision: newest.revision)
            return false
        }
        // A member that has freed its keys has no history, which is no compaction.
        if feed.isBetweenRounds, feed.position < newest.compactRevision, loop.engine.view.lacksKeys
        {
            parked.append(catchUp)
            return false
        }
        if feed.isBetweenRounds, receiver.isWritable { beginRound(of: catchUp, &turn) }
        feed.collect(during: &turn)
        while !turn.isOver, !feed.isBetweenRounds, receiver.isWritable {
            feed.handOut { watcher, batch in
                watcher.next = feed.position
                receiver.receive(batch, for: watcher, revision: feed.position - 1)
            }
            turn.countResponse()
        }
        guard !feed.isEmpty else { return false }
        if feed.isBetweenRounds, feed.position >= firstLiveRevision() {
            if receiver.backlog.forming === feed { receiver.backlog.forming = nil }
            for watcher in feed.dissolve() {
                receiver.backlog.watchersCount -= 1
                addLive(watcher)
            }
            return false
        }
        if receiver.isWritable || feed.isCollecting { return true }
        receiver.backlog.blocked.append(feed)
        if feed.holdsHistory { receiver.holdHistory() }
        return false
    }

    private func beginRound(of catchUp: CatchUp, _ turn: inout Turn) {
        let (feed, backlog, view) = (catchUp.feed, catchUp.receiver.backlog, newest)
        if backlog.forming === feed { backlog.forming = nil }
        let lost = feed.skipCompacted(below: view.compactRevision)
        lose(lost, of: catchUp.receiver, compactRevision: view.compactRevision)
        if !feed.isEmpty, search(for: feed, &turn) { feed.beginRound(in: view) }
    }

    /// Returns false if the feed's search needs another turn.
    private func search(for feed: ChangeFeed, _ turn: inout Turn) -> Bool {
        if exchange(&feed.wantsSearch, with: false) {
            feed.search = ChangeSearch(for: feed, in: newest)
        }
        guard var search = feed.search.take() else { return true }
        // The keys can be of a later version, and so be dropped or of a repaired history.
        let view = loop.engine.view
        guard feed.historyNumber == loop.engine.historyNumber, !view.lacksKeys else { return true }
        switch search.advance(in: view.v3.keys, during: &turn) {
        case .unfinished: feed.search = search
        case .finished(let marks): feed.marks = marks
        }
        return feed.search == nil
    }

    private func lose(_ lost: [Watcher], of receiver: any WatchReceiver, compactRevision: Int64) {
        receiver.backlog.watchersCount -= lost.count
        for watcher in lost { receiver.lose(watcher, compactRevision: compactRevision) }
    }
}

extension ClosedRange {
    fileprivate func nearest(to value: Bound) -> Bound {
        Swift.min(Swift.max(value, lowerBound), upperBound)
    }
}
