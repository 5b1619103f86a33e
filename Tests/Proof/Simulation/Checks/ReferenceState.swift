import Cluster
import Models
import V2Store
import RaftModel
import StateMachine
import V3Model
import V3Store

/// The state that every member must have: applies each committed entry once, in order.
///
/// It keeps the store's hash after each entry, the members, and the events that watchers must see.
final class ReferenceState {
    /// An event as a watcher sees it.
    struct SeenEvent: Equatable {
        var index: UInt64
        /// Covers action, key and value.
        var digest: UInt64

        init(_ event: Event) {
            var digest = Digest()
            digest.add(UInt64(event.action.rawValue))
            event.withKey { digest.add($0) }
            event.withValue { digest.add($0) }
            (index, self.digest) = (event.index, digest.value)
        }
    }

    /// The directories that clients watch with everything below them. The first holds all keys.
    static let watchedPaths: [[UInt8]] =
        (["/1", "/1/t"] + (0..<7).map { "/1/d\($0)" }).map { Array($0.utf8) }

    private let state: MemberState
    /// The store's hash after each entry. Element 0 is the hash before the first.
    private(set) var hashes: [UInt64]
    /// Likewise, its number of nodes.
    private(set) var nodeCounts: [Int]
    /// For each of `watchedPaths`, the events in it.
    private var events = [[SeenEvent]](repeating: [], count: watchedPaths.count)
    /// The members after each entry that changed them.
    private var memberships: [(index: UInt64, membership: Membership)] = []
    private(set) var expiredCount: UInt64 = 0
    private(set) var stepCount: UInt64 = 0
    /// The last entry's changes to keys that clients gave a time to live.
    private(set) var expiryChanges: [ExpiryChecker.Change] = []
    /// Set if the last entry was a SYNC.
    private(set) var sync: ExpiryChecker.Sync?
    /// Whether the last entry was a write of `PipelinedWrites` that the log had before.
    private(set) var isRepeatedWrite = false
    /// Set if the last entry was a v3 command.
    private(set) var v3Result: Result<V3Result, V3Error>?
    /// Whether applying the last entry has listed the keys of a range.
    private(set) var hasReadRange = false
    /// Members agree on their stores from this entry on. Before it, each has its import from etcd.
    private(set) var firstCommonIndex: UInt64 = 0
    private var pipelinedValues: Set<UInt64> = []

    init(historyEventsMax: Int) {
        var options = StateOptions()
        options.historyEventsMax = historyEventsMax
        state = MemberState(options: options)
        hashes = [state.contentHash]
        nodeCounts = [state.image().nodeCount]
        Self.watchedPaths[0].withUnsafeBytes { path in
            do throws(StoreError) {
                _ = try state.v2Store.watch(
                    path, as: WatcherID(1), isRecursive: true, isStream: true)
            } catch {
                preconditionFailure("a new store has no history that could be missing: \(error)")
            }
        }
    }

    var membership: Membership { state.membership }
    var v3Keys: RevisionView { state.v3.store.view }
    /// The time from which a member would continue as the leader.
    var syncedTime: Int64 { state.clock.synced ?? .min }

    /// Takes the keys that etcd had after its last entry, without kvd's replay of its log.
    func importKeys(of history: EtcdHistory) {
        let index = history.lastIndex
        let view = V3View(keys: history.keys(at: index), users: UserTable(), skipsThrough: index)
        state.importEtcdData(view)
        firstCommonIndex = .max
    }

    func apply(_ entry: Entry) {
        let applied = state.apply(entry, monotonic: 0, wall: 0)
        if state.logMode == .own { firstCommonIndex = min(firstCommonIndex, entry.index) }
        hashes.append(state.contentHash)
        nodeCounts.append(state.image().nodeCount)
        noteForChecks(applied, entry)
        if hasChangedMembers(applied) { memberships.append((entry.index, state.membership)) }
        guard state.v2Store.hasNotifications else { return }
        for notification in state.v2Store.takeNotifications() {
            note(notification.event)
            guard notification.event.action == .expire else { continue }
            expiredCount += 1
            if let change = ExpiryChecker.change(notification.event) {
                expiryChanges.append(change)
            }
        }
    }

    /// Takes writes from the answers, because no watcher is told of a refresh.
    private func noteForChecks(_ applied: Applied, _ entry: Entry) {
        expiryChanges.removeAll(keepingCapacity: true)
        (sync, isRepeatedWrite, v3Result, hasReadRange) = (nil, false, nil, false)
        guard case .command(let outcome) = applied else { return }
        v3Result = outcome.result?.v3Result
        if case .v3(.success(.txn(let response)))? = outcome.result {
            for case .range(let range) in ResponseOp.txn(response).flattened
            where range.kvs.count > 1 { hasReadRange = true }
        }
        if case .synced? = outcome.note { entry.data.withUnsafeBytes(noteSync) }
        if case .v2Event(let event)? = outcome.result,
            event.withKey({ $0.elementsEqual(PipelinedWrites.path) })
        {
            let value = event.withValue { UInt64(KeySpace.value($0)) }
            isRepeatedWrite = !pipelinedValues.insert(value).inserted
        }
        if case .v2Event(let event)? = outcome.result, let change = ExpiryChecker.change(event) {
            expiryChanges.append(change)
        }
    }

    private func noteSync(_ data: UnsafeRawBufferPointer) {
        guard let view = try? RequestView.decode(data) else { return }
        let (time, isStep) = (view.leaderTime, view.time != view.leaderTime)
        if isStep { stepCount += 1 }
        sync = ExpiryChecker.Sync(time: time, shown: time + state.clock.wallOffset, isStep: isStep)
    }

    private func hasChangedMembers(_ applied: Applied) -> Bool {
        switch applied {
        case .confChange(_, .success): true
        case .command(let outcome):
            if case .learner? = outcome.note { true } else { false }
        default: false
        }
    }

    func membership(at index: UInt64) -> Membership? {
        memberships.last { $0.index <= index }?.membership
    }

    // MARK: Events

    private func note(_ event: Event) {
        let seen = SeenEvent(event)
        events[0].append(seen)
        let directory = event.withKey { Self.directory(of: $0) }
        if let directory { events[directory].append(seen) }
    }

    /// Returns the element of `watchedPaths` below the first that holds `key`.
    private static func directory(of key: UnsafeRawBufferPointer) -> Int? {
        watchedPaths.indices.dropFirst().first { i in
            let path = watchedPaths[i]
            return key.count > path.count && key[path.count] == UInt8(ascii: "/")
                && key.starts(with: path)
        }
    }

    /// Returns the first event in `watchedPaths[directory]` at or after a store index, or nil if
    /// there is none yet.
    func firstEvent(in directory: Int, from index: UInt64) -> SeenEvent? {
        let events = events[directory]
        var (low, high) = (0, events.count)
        while low < high {
            let middle = (low + high) / 2
            if events[middle].index < index { low = middle + 1 } else { high = middle }
        }
        return low < events.count ? events[low] : nil
    }
}
