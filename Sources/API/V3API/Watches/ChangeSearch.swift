internal import V3Model
internal import V3Store

/// Lets resumed watchers skip the history up to their next event. Each key knows its own changes,
/// so a watcher of a few keys need not read those of all others.
///
/// Costs are the steps of a `Turn`.
struct ChangeSearch {
    /// A shorter history is read without a search.
    private static let eventsMin = 1024
    /// The most that one watcher costs. A turn cannot end within it.
    private static let stepsMax = 1 << 14

    /// The watchers that the search has yet to visit before the next round.
    private var open: [Watcher] = []
    /// The earliest revision that a visited watcher needs.
    private var earliest = Int64.max
    private var spentSteps = 0

    /// All searches of a feed together cost about as much as one reading of its history, at most.
    func paysOff(eventCount: Int) -> Bool { eventCount >= max(Self.eventsMin, spentSteps) }

    /// Moves the feed to the first revision that it needs. Returns false if the turn ends before.
    mutating func advance(_ feed: ChangeFeed, in keys: RevisionView, during turn: inout Turn)
        -> Bool
    {
        if open.isEmpty { (open, earliest) = (feed.watchers, keys.revision + 1) }
        while !turn.isOver, let watcher = open.popLast() {
            guard watcher.feed === feed else { continue }
            var budget = Self.stepsMax - 1
            if watcher.next <= feed.position {
                let span = watcher.filter.span
                let range = KeyRange(key: span.start, end: span.end ?? [0])
                guard let next = keys.nextChange(in: range, from: feed.position, budget: &budget)
                else {
                    (open, spentSteps) = ([], .max)
                    return true
                }
                watcher.next = next
            }
            earliest = min(earliest, watcher.next)
            spentSteps += Self.stepsMax - budget
            turn.count(steps: Self.stepsMax - budget)
        }
        guard open.isEmpty else { return false }
        feed.move(to: max(earliest, feed.position))
        return true
    }
}
