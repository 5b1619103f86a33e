package import V3Store

/// One version of the v3 state, as far as writes and watchers need it. Any thread can read it.
///
/// It lacks the keys and leases of a `V3View`, so later writes copy no tree for its sake.
package final class V3Outline: Sendable {
    package let history: HistoryView
    package let users: UserTable
    /// See `V3View.isOn`.
    package let isOn: Bool
    /// Whether this member may propose v3 commands.
    package let takesWrites: Bool
    package let logMode: LogMode
    /// See `RevisionView.quotaBytes`.
    package let quotaBytes: Int
    package let leaseCount: Int

    init(_ state: V3State) {
        (history, users, isOn) = (state.store.history, state.users, state.isOn)
        logMode = state.mode
        takesWrites = state.isOn && logMode != .imported
        (quotaBytes, leaseCount) = (state.store.quotaBytes, state.store.leaseCount)
    }

    package var revision: Int64 { history.revision }
}
