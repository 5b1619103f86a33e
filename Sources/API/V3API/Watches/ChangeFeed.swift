internal import DequeModule
internal import V3Model
internal import V3Store

/// Reads the history once for a group of watchers, in rounds:
///
///     collect: match events to watchers, up to a revision's end ─▶ hand out their batches ─┐
///        ▲─────────────────────────────────────────────────────────────────────────────────┘
///
/// Both halves can pause at any point. Between two rounds a feed holds no event and no version of
/// the store.
final class ChangeFeed {
    /// The first half of a round.
    private struct Scan {
        let view: HistoryView
        var cursor: ChangeCursor
        /// The revision of the last event that was read.
        var revision: Int64
        /// Events and matches so far.
        var size = 0
        var hasFullBatch = false

        var isLongEnough: Bool { hasFullBatch || size >= 1 << 17 }
        /// One revision can match so many watchers that their events do not fit into the memory.
        var keptMax: Int { size < 1 << 19 ? EventBatch.keptMax : 4 }
    }

    /// An event adds this to the size of a round, and a match adds 1.
    private static let eventSize = 32

    /// The `MemberState.historyNumber` to which its revisions belong.
    let historyNumber: UInt64
    /// The first revision of the next round, or of the one that is being collected.
    private(set) var position: Int64
    /// Every watcher was handed all its events up to this revision.
    private(set) var completed: Int64
    /// Whether a client has resumed a watcher in this feed, and no search has begun.
    var wantsSearch = false
    var search: ChangeSearch?
    /// The result of the search.
    var marks: RevisionMarks?
    private let index = RangeIndex<Watcher>()
    private var scan: Scan?
    /// The watchers that have a batch. Some may have left.
    private var matched = Deque<Watcher>()

    init(position: Int64, historyNumber: UInt64) {
        (self.position, completed, self.historyNumber) = (position, position - 1, historyNumber)
    }

    var isEmpty: Bool { index.isEmpty }
    var watchers: [Watcher] { index.elements }
    var isCollecting: Bool { scan != nil }
    var isBetweenRounds: Bool { scan == nil && matched.isEmpty }
    /// Whether a batch that waits has more events than it keeps.
    var holdsHistory: Bool { matched.contains { $0.batch?.holdsHistory == true } }
    /// A watcher can join if it needs nothing below this revision.
    var firstUnread: Int64 { scan.map { $0.revision + 1 } ?? position }

    // MARK: - Watchers

    func add(_ watcher: Watcher) {
        assert(search == nil && marks == nil, "a search covers all watchers")
        watcher.feed = self
        index.insert(watcher, for: watcher.filter.span, serial: watcher.serial)
    }

    func remove(_ watcher: Watcher) {
        (watcher.feed, watcher.batch) = (nil, nil)
        index.remove(watcher.filter.span, serial: watcher.serial)
    }

    /// Moves a feed that has no watchers, or one between rounds whose watchers miss no event by it.
    func move(to revision: Int64) {
        (position, completed, scan) = (revision, revision - 1, nil)
        matched.removeAll()
    }

    /// Removes all watchers, which then know their next revision if it is called between rounds.
    func dissolve() -> [Watcher] {
        let watchers = index.elements
        index.removeAll()
        for watcher in watchers {
            (watcher.feed, watcher.batch, watcher.next) = (nil, nil, max(watcher.next, position))
        }
        return watchers
    }

    /// Removes and returns the watchers that need events below `revision`. Call it between rounds.
    func skipCompacted(below revision: Int64) -> [Watcher] {
        guard position < revision else { return [] }
        let lost = index.elements.filter { $0.next < revision }
        for watcher in lost { remove(watcher) }
        move(to: revision)
        return lost
    }

    // MARK: - Rounds

    /// Begins a round. `view` must have the history from `position` on.
    func beginRound(in view: HistoryView) {
        guard view.revision >= position else { return }
        scan = Scan(view: view, cursor: view.changes(from: position), revision: position - 1)
    }

    /// Collects until the round has all its events or the turn is over.
    func collect(during turn: inout Turn) {
        guard var scan = scan.take() else { return }
        while let revision = scan.cursor.nextRevision, let event = scan.cursor.next() {
            if revision != scan.revision, scan.isLongEnough { return endScan(before: revision) }
            if revision != scan.revision, let next = marks?.next(from: revision), next > revision {
                scan.cursor = scan.view.changes(from: next)
                continue
            }
            scan.revision = revision
            turn.count(steps: 1 + match(event, &scan))
            guard !turn.isOver else {
                self.scan = scan
                return
            }
        }
        endScan(before: scan.view.revision + 1)
    }

    /// Returns the number of watchers of the event's key.
    private func match(_ event: WatchEvent, _ scan: inout Scan) -> Int {
        let (revision, view, keptMax) = (scan.revision, scan.view, scan.keptMax)
        let remainingCount = scan.cursor.remainingCount + 1
        var (count, hasFullBatch) = (0, scan.hasFullBatch)
        event.kv.withKey { key in
            index.forEach(containing: key) { watcher in
                count += 1
                guard revision >= watcher.next, let wanted = watcher.filter.apply(to: event) else {
                    return
                }
                if watcher.batch == nil {
                    watcher.batch = EventBatch(revision: revision, remainingCount: remainingCount)
                    matched.append(watcher)
                }
                watcher.batch?.append(
                    wanted, revision: revision, of: view,
                    fragmentBytesMax: watcher.fragmentBytesMax, keptMax: keptMax)
                if watcher.batch?.isFull == true { hasFullBatch = true }
            }
        }
        scan.size += Self.eventSize + count
        scan.hasFullBatch = hasFullBatch
        return count
    }

    private func endScan(before revision: Int64) {
        position = revision
        if matched.isEmpty { completed = position - 1 }
    }

    /// Hands out one batch of a round that is collected.
    func handOut(_ body: (Watcher, EventBatch) -> Void) {
        guard let watcher = matched.popFirst() else { return }
        if watcher.feed === self, let batch = watcher.batch.take() { body(watcher, batch) }
        if matched.isEmpty { completed = position - 1 }
    }
}
