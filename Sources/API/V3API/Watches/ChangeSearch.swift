internal import V3Model
internal import V3Store

/// Finds the revisions in which the keys of resumed watchers have changed. Each key knows its own
/// changes, so a watcher need not read those of all others.
///
/// Costs are the steps of a `Turn`.
struct ChangeSearch {
    enum Progress {
        case unfinished
        /// nil if reading all events is cheaper.
        case finished(RevisionMarks?)
    }

    /// A shorter history is read without a search.
    private static let eventsMin = 1024
    /// A turn can end only after so many.
    private static let sliceSteps = 4096

    private var open: [KeyRange]
    private var marks: RevisionMarks
    /// A search costs at most about as much as one reading of the history.
    private var stepsLeft: Int

    /// Returns nil if the history is short.
    init?(for feed: ChangeFeed, in history: HistoryView) {
        stepsLeft = history.changes(from: feed.position).remainingCount
        guard stepsLeft >= Self.eventsMin else { return nil }
        marks = RevisionMarks(feed.position...history.revision)
        open = feed.watchers.map(\.filter.span).map { KeyRange(key: $0.start, end: $0.end ?? [0]) }
    }

    /// - Parameter keys: a version that is not older than the history.
    mutating func advance(in keys: RevisionView, during turn: inout Turn) -> Progress {
        marks.mark(Int64.min...keys.compactRevision)
        while let range = open.last {
            guard stepsLeft > 0 else { return .finished(nil) }
            guard !turn.isOver else { return .unfinished }
            var budget = Self.sliceSteps - 1
            let rest = keys.visitChanges(in: range, from: marks.span.lowerBound, budget: &budget) {
                marks.mark($0)
            }
            open.removeLast()
            if let rest { open.append(KeyRange(key: rest, end: range.end)) }
            stepsLeft -= Self.sliceSteps - budget
            turn.count(steps: Self.sliceSteps - budget)
        }
        return .finished(marks)
    }
}
