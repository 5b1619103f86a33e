import Cluster
import V3Model
package import V3Store

/// The v3 part of a member's state: keys, leases, alarms and users. To be used by one thread.
package final class V3State {
    package let store = RevisionStore()
    package private(set) var users = UserTable()
    /// See `V3View.isOn`.
    package private(set) var isOn = false
    /// See `V3View.skipsThrough`.
    package private(set) var skipsThrough: UInt64 = 0
    package internal(set) var sharedLog = SharedLog() { didSet { newest = nil } }
    /// Whether the cluster's version is one whose log kvd can share.
    var isShareable = false { didSet { newestOutline = nil } }
    /// The keys before the last compaction of a shared log.
    var compacted: HashedKeys?
    package private(set) var counts = V3Counts()
    /// Dropped before each change, so that the store need not copy what only this refers to.
    private var newest: V3View? = .off { didSet { newestOutline = nil } }
    private var newestOutline: V3Outline?
    private var reportedRevision: Int64 = 1
    /// The history before each compaction since the last `moveChanges`.
    private var beforeCompactions: [HistoryView] = []
    private var isReplaced = false
    /// The version before a snapshot replaced it.
    private var garbage: RevisionView?

    /// A replay takes no changes, and must not keep a version for each of its compactions.
    private static let keptVersionsMax = 4
    /// The versions that one call of `tidy` frees, in about a millisecond.
    private static let tidyCount = 1000

    package var view: V3View {
        if let newest { return newest }
        let view = V3View(
            keys: store.view, users: users, isOn: isOn, skipsThrough: skipsThrough,
            sharedLog: sharedLog)
        newest = view
        return view
    }

    package var outline: V3Outline {
        if let newestOutline { return newestOutline }
        let outline = V3Outline(self)
        newestOutline = outline
        return outline
    }

    var mode: LogMode {
        guard skipsThrough > 0 else { return .own }
        return sharedLog.release.map(LogMode.shared) ?? (isShareable ? .awaitingPeers : .imported)
    }

    /// The searches of the present entry's check of leases.
    private var searchCount = 0

    var alarmKinds: Set<AlarmType> { Set(store.view.alarms.map(\.alarm)) }

    /// See `EtcdAlarmEffect`.
    private var obeysLastAlarm: Bool { sharedLog.release?.obeysLastAlarm == true }

    /// The log shows that an etcd has started.
    func etcdStarted() {
        if obeysLastAlarm, !alarmKinds.isEmpty { sharedLog.alarmEffect = .restarted }
    }

    /// Whether a command has begun and goes on in the next turn.
    package var isWithinCommand: Bool { store.isWithinCommand }

    func switchOn() { (isOn, skipsThrough, sharedLog) = (true, 0, SharedLog()) }

    /// Returns nil if the budget ends before the entry. The state is then unchanged, and the next
    /// call must bring the same entry.
    func apply(_ entry: V3Entry, index: UInt64, budget: inout Int) -> CommandResult? {
        guard budget > 0 else { return nil }
        defer { chargeSearches(to: &budget) }
        newest = nil
        do throws(V3Error) {
            if !isWithinCommand {
                try users.authorize(entry.command, by: entry.header.caller, leases: firstKey)
            }
            switch try apply(entry.command, index: index, budget: &budget) {
            case .ready(let result):
                counts.count(entry.command, result)
                return .v3(.success(result))
            case .deferred(let result):
                counts.count(entry.command, result.resolved(readsKeys: false))
                return .v3Deferred(result)
            case nil: return nil
            }
        } catch {
            return .v3(.failure(error))
        }
    }

    /// Returns nil, and changes nothing, if the entry's general form has to be applied.
    func apply(_ entry: PlainWriteEntry, budget: inout Int) -> CommandResult? {
        let write = entry.write
        guard budget > 0 else { return nil }
        defer { chargeSearches(to: &budget) }
        if users.isEnabled {
            // In a shared log, etcd's release decides on the rights.
            guard mode.isOwn, let caller = entry.caller,
                users.permits(write, by: caller, leases: firstKey)
            else {
                return nil
            }
        }
        newest = nil
        guard let revision = store.apply(write, budget: &budget) else { return nil }
        let result = PlainWriteResult(
            revision: revision, isOfTxn: write.modRevision != nil, isDeletion: write.value == nil)
        counts.count(result)
        return .v3Plain(result)
    }

    private func firstKey(ofLease id: Int64, from start: [UInt8]) -> [UInt8]? {
        searchCount += 1
        return store.view.firstKey(ofLease: id, from: start)
    }

    /// The usual check of a lease has two searches, which are free. It can have one for each
    /// permission.
    private func chargeSearches(to budget: inout Int) {
        budget -= max(0, exchange(&searchCount, with: 0) - 2)
    }

    var hasGarbage: Bool { garbage != nil || store.hasGarbage }

    func takeGarbage() -> RevisionView? { garbage.take() ?? store.takeGarbage() }

    private func apply(_ command: V3Command, index: UInt64, budget: inout Int) throws(V3Error)
        -> CommandOutcome?
    {
        switch command {
        case .auth(let command):
            budget -= try users.apply(
                command, index: index, sortsAsEtcd: mode.release?.isExact ?? !mode.isOwn)
        case .other: break
        case .compaction(let request):
            keepForWatchers()
            if sharedLog.release != nil, request.revision > store.view.compactRevision {
                compacted = HashedKeys(keys: store.view, nextCompaction: request.revision)
            }
            return try store.apply(command, ignoring: ignoredAlarms(by: command), budget: &budget)
        case .alarm where obeysLastAlarm:
            let old = alarmKinds
            let outcome = try store.apply(command, budget: &budget)
            if let effect = EtcdAlarmEffect(from: old, to: alarmKinds) {
                sharedLog.alarmEffect = effect
            }
            return outcome
        default:
            return try store.apply(command, ignoring: ignoredAlarms(by: command), budget: &budget)
        }
        return .ready(.done(revision: store.view.revision))
    }

    private func ignoredAlarms(by command: V3Command) -> [AlarmType] {
        // etcd refuses a mark under NOSPACE, and its entries must have the effect that they had.
        guard mode.isOwn else { return obeysLastAlarm ? sharedLog.alarmEffect.ignoredAlarms : [] }
        let isMark = store.hasAlarm(.noSpace) && CompactionMark.isAllowed(command, in: store)
        return isMark ? [.noSpace] : []
    }

    /// A watcher that is up to date must get the changes that the same turn compacts.
    private func keepForWatchers() {
        guard store.revision > beforeCompactions.last?.revision ?? reportedRevision,
            beforeCompactions.count < Self.keptVersionsMax
        else { return }
        beforeCompactions.append(store.history)
    }

    /// Frees some of what compactions have dropped. Returns whether more is left.
    package func tidy() -> Bool {
        guard isOn, store.needsTidying else { return false }
        newest = nil
        var budget = Self.tidyCount
        store.tidy(budget: &budget)
        return store.needsTidying
    }

    /// Frees all that compactions have dropped. There must be no watchers.
    package func tidyAll() {
        beforeCompactions.removeAll()
        compacted = nil
        while tidy() {}
    }

    /// For a change of the store that no command makes.
    func changeStore<Result>(_ body: (RevisionStore) -> Result) -> Result {
        newest = nil
        return body(store)
    }

    /// Users stay, so that the member does not look open. Watchers are told nothing.
    func dropKeys() {
        guard isOn else { return }
        (garbage, beforeCompactions, newest) = (store.view, [], nil)
        store.restore(RevisionView(emptyAt: store.view.revision))
    }

    func moveChanges(into changes: inout StateChanges) {
        guard isOn, isReplaced || store.revision != reportedRevision else { return }
        let history = store.history
        // The version of an earlier call in this turn is needless, unless a compaction followed it.
        if changes.v3Histories.last?.compactRevision == history.compactRevision {
            changes.v3Histories.removeLast()
        }
        changes.v3Histories += exchange(&beforeCompactions, with: [])
        changes.v3Histories.append(history)
        (reportedRevision, isReplaced) = (history.revision, false)
    }

    package func restore(_ view: V3View) {
        if isOn { garbage = store.view }
        store.restore(view.keys)
        (users, isOn, skipsThrough) = (view.users, view.isOn, view.skipsThrough)
        sharedLog = view.sharedLog
        (newest, isReplaced) = (view, true)
    }
}
