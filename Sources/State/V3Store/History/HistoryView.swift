/// The events of one version of the store, without its keys and leases. Any thread may read it.
///
/// It shares no node of a tree, so later writes copy none for its sake.
package struct HistoryView: Sendable {
    let history: History
    package let revision: Int64

    /// It is -1 before the first compaction.
    package var compactRevision: Int64 { history.compactRevision }

    /// Starts at `revision`, or at the compacted revision if that is later.
    package func changes(from revision: Int64) -> ChangeCursor {
        ChangeCursor(history, at: history.position(after: max(revision, 1) - 1))
    }

    /// Starts where a cursor of this view had `count` events left.
    package func changes(last count: Int) -> ChangeCursor {
        ChangeCursor(history, at: history.end - count)
    }
}
