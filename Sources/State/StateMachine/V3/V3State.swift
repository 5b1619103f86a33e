package import V3Auth
internal import V3Model
package import V3Store

/// The v3 part of a member's state: keys, leases, alarms and users. To be used by one thread.
package final class V3State {
    package let store = RevisionStore()
    package private(set) var users = UserTable()
    /// See `V3View.isOn`.
    package private(set) var isOn = false
    /// See `V3View.skipsThrough`.
    package private(set) var skipsThrough: UInt64 = 0
    package private(set) var counts = V3Counts()
    /// Dropped before each change, so that the store need not copy what only this refers to.
    private var newest: V3View? = .off
    private var reportedRevision: Int64 = 1
    /// The keys before each compaction since the last `takeChanges`.
    private var beforeCompactions: [RevisionView] = []
    private var isReplaced = false
    /// The command of the entry that is being applied, if it takes several turns.
    private var deletion: LongDeletion?
    /// A version whose end frees many keys.
    private var garbage: RevisionView?

    /// A replay takes no changes, and must not keep a version for each of its compactions.
    private static let keptVersionsMax = 4
    /// The versions that one call of `tidy` frees, in about a millisecond.
    private static let tidyCount = 1000

    package var view: V3View {
        if let newest { return newest }
        let view = V3View(keys: store.view, users: users, isOn: isOn, skipsThrough: skipsThrough)
        newest = view
        return view
    }

    /// See `V3View.awaitsAdoption`.
    package var awaitsAdoption: Bool { skipsThrough > 0 }

    /// Whether a deletion has begun and goes on in the next turn.
    package var isDeleting: Bool { deletion != nil }

    func switchOn() { (isOn, skipsThrough, newest) = (true, 0, nil) }

    /// Returns nil if the entry removes more keys than `budget`. The state is then unchanged, and
    /// the next call must bring the same entry.
    func apply(_ entry: V3Entry, index: UInt64, budget: inout Int) -> Result<V3Result, V3Error>? {
        guard deletion == nil else { return continueDeletion(entry.command, budget: &budget) }
        newest = nil
        do throws(V3Error) {
            let checked = awaitsAdoption ? entry.command.checkedByEveryEtcd : entry.command
            try users.authorize(checked, by: entry.header.caller) { store.view.keys(ofLease: $0) }
            if beginDeletion(entry.command, budget: &budget) {
                return continueDeletion(entry.command, budget: &budget)
            }
            let result = try apply(entry.command, index: index)
            counts.count(entry.command, result)
            return .success(result)
        } catch {
            return .failure(error)
        }
    }

    /// Returns false for a command that fits the budget, and charges it.
    private func beginDeletion(_ command: V3Command, budget: inout Int) -> Bool {
        guard let long = store.deletion(by: command) else { return false }
        if long.keyCount > budget { deletion = long } else { budget -= long.keyCount }
        return deletion != nil
    }

    private func continueDeletion(_ command: V3Command, budget: inout Int)
        -> Result<V3Result, V3Error>?
    {
        guard let (keys, result) = deletion?.advance(budget: &budget) else { return nil }
        (garbage, deletion, newest) = (store.view, nil, nil)
        store.restore(keys)
        counts.count(command, result)
        return .success(result)
    }

    var hasGarbage: Bool { garbage != nil }

    func takeGarbage() -> RevisionView? { garbage.take() }

    private func apply(_ command: V3Command, index: UInt64) throws(V3Error) -> V3Result {
        switch command {
        case .auth(let command): try users.apply(command, index: index)
        case .other: break
        case .compaction:
            keepForWatchers()
            return try store.apply(command)
        default:
            // etcd refuses a mark under NOSPACE, and its entries must have the effect that they
            // had.
            let isMark =
                store.hasAlarm(.noSpace) && !awaitsAdoption
                && CompactionMark.isAllowed(command, in: store)
            return try store.apply(command, ignoresNoSpace: isMark)
        }
        return .done(revision: store.view.revision)
    }

    /// A watcher that is up to date must get the changes that the same turn compacts.
    private func keepForWatchers() {
        let keys = store.view
        guard keys.revision > beforeCompactions.last?.revision ?? reportedRevision,
            beforeCompactions.count < Self.keptVersionsMax
        else { return }
        beforeCompactions.append(keys)
    }

    /// Frees some of what compactions have dropped. Returns whether more is left.
    package func tidy() -> Bool {
        guard isOn, !isDeleting, store.needsTidying else { return false }
        newest = nil
        var budget = Self.tidyCount
        store.tidy(budget: &budget)
        return store.needsTidying
    }

    /// Lets go of the versions for watchers, while there are none.
    package func dropChanges() { beforeCompactions.removeAll() }

    func moveChanges(into changes: inout StateChanges) {
        guard isOn, isReplaced || view.keys.revision != reportedRevision else { return }
        // The version of an earlier call in this turn is needless, unless a compaction followed it.
        if changes.v3Keys.last?.compactRevision == view.keys.compactRevision {
            changes.v3Keys.removeLast()
        }
        changes.v3Keys += exchange(&beforeCompactions, with: [])
        changes.v3Keys.append(view.keys)
        (reportedRevision, isReplaced) = (view.keys.revision, false)
    }

    package func restore(_ view: V3View) {
        if isOn { garbage = store.view }
        deletion = nil
        store.restore(view.keys)
        (users, isOn, skipsThrough) = (view.users, view.isOn, view.skipsThrough)
        (newest, isReplaced) = (view, true)
    }
}
