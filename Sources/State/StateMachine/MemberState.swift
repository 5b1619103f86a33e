package import Cluster
package import Platform
package import V2Store
import ProtoWire
package import RaftModel
import V3Model
import V3Store

/// The state machine of a member. To be used by one thread. See `StateMachine`.
package final class MemberState {
    /// For the v2 API and for tools. The engine uses the members of this class only.
    package let v2Store: Store
    package let v3 = V3State()
    /// Agrees with `/0` of the store.
    package private(set) var membership = Membership()
    package private(set) var clusterVersion: SemanticVersion? {
        didSet { v3.isShareable = clusterVersion.map(EtcdRelease.canShare) ?? false }
    }
    package private(set) var appliedIndex: UInt64 = 0
    package private(set) var appliedTerm: UInt64 = 0
    package var clock = ClusterClock()
    /// It is no part of `contentHash`, because an etcd or an earlier kvd does not keep it.
    package var history = ClusterHistory.inherited
    package var termMarks = TermMarks()
    /// Whether the last applied entry can be its term's first. Only then is the next one marked.
    private var mayBeAtTermStart = false
    package var logOrigin: LogOrigin?
    package var etcdReplay: EtcdReplay
    /// Changes with each change outside clients' keys. Users and roles are below `/2`.
    package private(set) var authRevision: UInt64 = 0
    /// For tools that only read: allows any cluster version, and ignores unknown entries.
    package var acceptsAnyVersion = false
    /// The number of keys that may still expire or be deleted, or other work of v3 that takes as
    /// long. The engine renews it for each turn.
    package var removalBudget = Int.max
    /// nil without a memory limit. The engine renews it after each measurement.
    package var allowance: Allowance?
    /// Whether the entry after `appliedIndex` is begun: see `Applied.unfinished`.
    package private(set) var isWithinEntry = false
    /// Changes when the state is replaced by one that does not continue it. Revisions from before
    /// mean nothing then.
    package private(set) var historyNumber: UInt64 = 0
    /// See `ReadView.isV2Used`.
    package private(set) var isV2Used = false
    package private(set) var v2Closure = V2Closure.open
    /// See `dropKeys`.
    package private(set) var lacksKeys = false
    var ledger = FactLedger()
    private var endedWatches: [WatcherID] = []

    package init(options: StateOptions = StateOptions()) {
        (v2Store, etcdReplay) = (Store(options: options.v2), EtcdReplay(options))
    }

    package var readView: ReadView {
        ReadView(
            v2Tree: v2Store.tree, v3: v3.view, authRevision: authRevision, isV2Used: isV2Used,
            closesV2Keys: v2Closure != .open || !logMode.isOwn, lacksKeys: lacksKeys)
    }

    /// See `ReadView.storeIndex`.
    package var storeIndex: UInt64 { v2Store.currentIndex }

    /// Whether anything waits for the cluster's time to pass.
    package var hasExpirations: Bool { v2Store.hasExpiringNodes }
    package var hasLeases: Bool { v3.store.leaseCount > 0 }

    /// Returns the time up to which about `count` keys expire, or nil if no more are due at `time`.
    package func expiryStepEnd(count: Int, at time: Int64) -> Int64? {
        v2Store.expiryStepEnd(count: count, at: time)
    }

    /// The memory that the history for watches uses, roughly.
    package var historyBytes: Int { v2Store.history.bytesCount }

    /// The limit of `historyBytes`. A lower one drops the oldest events at once, but never the
    /// newest. Each member has its own limit, because the history is not part of `contentHash`.
    package var historyBytesMax: Int {
        get { v2Store.options.historyBytesMax }
        set { v2Store.limitHistory(toBytes: newValue) }
    }

    package var historyBounds: HistoryBounds {
        HistoryBounds(oldestIndex: v2Store.history.oldestIndex, bytesMax: historyBytesMax)
    }

    /// The hash of both stores' content, and of v2's index.
    package var contentHash: UInt64 { v2Store.contentHash ^ v3.view.contentHash }

    /// The cluster's time in Unix nanoseconds, given this machine's clocks.
    package func clusterTime(monotonic: Int64, wall: Int64) -> Int64 {
        clock.now(monotonic: monotonic, wall: wall)
    }

    /// Applies the next committed entry.
    ///
    /// - Parameters:
    ///   - monotonic: this machine's monotonic clock in nanoseconds. Only the TTLs in answers
    ///     depend on the clocks, not the state.
    ///   - wall: its wall clock.
    package func apply(_ entry: Entry, monotonic: Int64, wall: Int64) -> Applied {
        precondition(entry.index == appliedIndex + 1, "entries are applied without a gap")
        assert(!lacksKeys, "a snapshot comes first")
        let applied: Applied
        switch entry.kind {
        case .normal: applied = applyNormal(entry, monotonic: monotonic, wall: wall)
        case .confChange: applied = applyConfChange(entry, monotonic: monotonic, wall: wall)
        }
        switch applied {
        case .unfinished, .lacksMemory, .conflict: return applied
        case .unknown: if !acceptsAnyVersion, !isOfEtcd3(entry) { return applied }
        case .nothing, .command, .confChange: break
        }
        if entry.term != appliedTerm || mayBeAtTermStart {
            mayBeAtTermStart = entry.term != appliedTerm
            termMarks.applied(entry, after: (appliedIndex, appliedTerm))
        }
        (appliedIndex, appliedTerm) = (entry.index, entry.term)
        if !logMode.isOwn { recordFacts() }
        if case .unknown = applied { return .nothing }
        return applied
    }

    /// Whether an unknown entry is a request of the v3 API that etcd 3 wrote. It leaves the v2
    /// store as it is. The log alone decides this, so that members agree that join later.
    private func isOfEtcd3(_ entry: Entry) -> Bool {
        guard entry.kind == .normal, !v3.isOn else { return false }
        if let clusterVersion { return ClusterVersion.isOfEtcd3(clusterVersion) }
        // etcd 3 serves clients before it has set the version.
        return entry.data.withUnsafeBytes { bytes in
            var reader = WireReader(bytes)
            while let field = try? reader.nextField(), (try? reader.skip(field)) != nil {
                if field.number == V3Entry.headerField { return true }
            }
            return false
        }
    }

    /// Moves the events for watchers since the last call into `changes`.
    package func moveChanges(into changes: inout StateChanges) {
        if changes.historyNumber != historyNumber {
            (changes.v3Histories, changes.historyNumber) = ([], historyNumber)
        }
        v3.moveChanges(into: &changes)
        if v2Store.hasNotifications { changes.v2Notifications += v2Store.takeNotifications() }
        guard !endedWatches.isEmpty else { return }
        changes.v2EndedWatches += exchange(&endedWatches, with: [])
        changes.v2History = (v2Store.history.oldestIndex, v2Store.currentIndex)
    }

    package var hasGarbage: Bool { v2Store.hasRemovedContent || v3.hasGarbage }

    /// Returns the keys that were removed since the last call, or nil if they were few.
    package func collectGarbage() -> Garbage? {
        guard hasGarbage else { return nil }
        return Garbage(v2Content: v2Store.takeRemovedContent(), v3: v3.takeGarbage())
    }

    // MARK: Commands

    private func applyNormal(_ entry: Entry, monotonic: Int64, wall: Int64) -> Applied {
        if !logMode.isOwn, let applied = applyBeforeAdoption(entry, monotonic, wall) {
            return applied
        }
        switch LogCommand(entry.data) {
        case .empty: return .nothing
        case .adoption:
            let isDecided = v3.isOn || clusterVersion.map(ClusterVersion.isOfEtcd3) == false
            return isDecided ? .nothing : .conflict(.missingHere)
        case .v3Switch(let id):
            v3.switchOn()
            return .command(Applied.Outcome(id: id))
        case .v3 where v3.isOn: return applyV3(entry)
        case .v2, .v3: return applyV2(entry, monotonic: monotonic, wall: wall)
        }
    }

    private func applyV2(_ entry: Entry, monotonic: Int64, wall: Int64) -> Applied {
        entry.data.withUnsafeBytes { bytes in
            let view: RequestView
            do throws(WireError) { view = try RequestView.decode(bytes) } catch {
                return .unknown(problem: "\(error)")
            }
            guard let command = Command(view) else {
                return .unknown(problem: "its method is not a v2 API method")
            }
            if command.method == .sync {
                return applySync(view, term: entry.term, monotonic: monotonic)
            }
            if allowance != nil, let surplus = surplus(of: view, entryBytes: bytes.count),
                allowance?.take(surplus) == false
            {
                return .lacksMemory(surplus)
            }
            return .command(apply(command, view, monotonic: monotonic, wall: wall))
        }
    }

    private func applyV3(_ entry: Entry) -> Applied {
        guard entry.index > v3.skipsThrough else { return .nothing }
        return entry.data.withUnsafeBytes { bytes in
            if let plain = PlainWriteEntry(bytes),
                let result = v3.apply(plain, budget: &removalBudget)
            {
                isWithinEntry = false
                return .command(Applied.Outcome(id: plain.id, result: result))
            }
            var request: V3Entry
            do throws(MessageError) { request = try V3Entry.decode(bytes) } catch {
                return .unknown(problem: "\(error)")
            }
            if allowance != nil, !isWithinEntry {
                var surplus = Surplus(request.command, in: v3.store)
                if allowance?.covers(surplus) == false { surplus = v3.narrow(surplus, of: request) }
                if allowance?.take(surplus) == false { return .lacksMemory(surplus) }
            }
            if !logMode.isOwn {
                switch translate(request, at: entry.index) {
                case .success(let translated): request = translated
                case .failure(let error):
                    let refusal = CommandResult.v3(.failure(error))
                    return .command(Applied.Outcome(id: request.header.id, result: refusal))
                }
            }
            switch request.command {
            case .other:
                guard let field = V3Entry.unknownField(in: bytes) else { return .nothing }
                return .unknown(problem: "its field \(field) is not a v3 API command")
            // A login changes no rights, and a new revision makes the v2 API check all watches.
            case .auth(.authenticate): break
            case .auth: authRevision += 1
            default: break
            }
            let result = v3.apply(request, index: entry.index, budget: &removalBudget)
            isWithinEntry = v3.isWithinCommand
            guard let result else { return .unfinished }
            var outcome = Applied.Outcome(id: request.header.id, result: result)
            if case .v3(.success) = result, let id = request.command.changedLease {
                outcome.note = .leaseChanged(id)
            }
            return .command(outcome)
        }
    }

    private func applySync(_ view: RequestView, term: UInt64, monotonic: Int64) -> Applied {
        if let report = HashReport(view) {
            return .command(Applied.Outcome(id: view.id, note: .hashReported(report)))
        }
        isWithinEntry = !v2Store.expire(upTo: view.time, budget: &removalBudget)
        guard !isWithinEntry else { return .unfinished }
        if let named = view.namedHistory { history.learn(named) }
        termMarks.appliedSync(index: appliedIndex + 1, term: term, time: view.time)
        let time = view.leaderTime
        let stamp = WallStamp(view) ?? logOrigin?.stamp(ofSync: time, at: appliedIndex + 1)
        clock.applied(syncTime: time, stamp: stamp, term: term, monotonic: monotonic)
        return .command(Applied.Outcome(id: view.id, note: .synced(time)))
    }

    private func apply(
        _ command: Command, _ view: RequestView, monotonic: Int64, wall: Int64
    ) -> Applied.Outcome {
        var outcome = Applied.Outcome(id: view.id)
        do throws(StoreError) {
            let now = clusterTime(monotonic: monotonic, wall: wall)
            if case .event(let event) = try v2Store.apply(command, now: now) {
                outcome.result = .v2Event(event)
                if !isV2Used, command.method != .quorumGet {
                    isV2Used = !view.path.isOutsideClientNamespace
                }
            }
        } catch {
            outcome.result = .v2Error(error)
        }
        if view.path.isOutsideClientNamespace, case .v2Event? = outcome.result {
            if view.path.isBelowClusterNamespace { outcome.note = clusterKeyChanged(view) }
            authRevision += 1
        }
        return outcome
    }

    /// Applies a change below `/0`: a member's attributes, a learner or the cluster version.
    private func clusterKeyChanged(_ view: RequestView) -> Applied.ClusterNote? {
        let path = String(decoding: view.path, as: UTF8.self)
        if path == StorePath.version {
            return versionChanged(String(decoding: view.value, as: UTF8.self))
        }
        if path == StorePath.v2Closed { v2Closure = .recorded }
        if let id = StorePath.learner(at: path) { return learnerChanged(id, view) }
        guard let id = StorePath.memberPublished(at: path) else { return nil }
        guard let attributes = try? MemberJSON.attributes(from: Array(view.value)) else {
            return .attributesUnreadable(id)
        }
        if membership[id]?.clientURLs.isEmpty == false { v3.etcdStarted() }
        membership.publish(attributes, of: id)
        return nil
    }

    private func learnerChanged(_ id: MemberID, _ view: RequestView) -> Applied.ClusterNote? {
        guard view.method == .put, let learner = Learner(id, value: Array(view.value)) else {
            return nil
        }
        do throws(MembershipError) {
            return .learner(id, .success(try membership.settle(id, learner)))
        } catch {
            return .learner(id, .failure(error))
        }
    }

    private func versionChanged(_ text: String) -> Applied.ClusterNote {
        guard let version = SemanticVersion(text) else { return .versionUnreadable(text) }
        if !acceptsAnyVersion, !ClusterVersion.isOfEtcd3(version),
            let fault = ClusterVersion.downgradeFault(local: .served, cluster: version)
        {
            return .versionTooHigh(text, fault: fault)
        }
        let old = clusterVersion
        clusterVersion = version
        return .versionSet(version, old: old)
    }

    // MARK: The v3 state of an etcd 3

    /// Takes the v3 state from etcd's database. See `EtcdAdoption`.
    ///
    /// - Parameters:
    ///   - view: its `skipsThrough` is the last entry that it has after the `missed` ones.
    ///   - missed: v3 entries that this state has passed, but the database lacks.
    package func importEtcdData(
        _ view: V3View, missed: [Entry], within memory: MemoryCeiling
    ) throws(MemoryShortage) {
        importEtcdData(view)
        for entry in missed {
            guard let decoded = try? V3Entry.decode(entry.data),
                let request = try? translate(decoded, at: entry.index).get()
            else { continue }
            let bytes = entry.data.count + Surplus(request.command, in: v3.store).leastBytes
            guard memory.admits(bytes) else { throw MemoryShortage() }
            var budget = Int.max
            _ = v3.apply(request, index: entry.index, budget: &budget)
        }
    }

    /// Takes the v3 state from a database that lacks no entry.
    package func importEtcdData(_ view: V3View) {
        v3.restore(view)
        authRevision += 1
    }

    /// Applies entries as this release does from now on. A state without v3 begins with an empty
    /// one, so it must not have passed a v3 write. Returns whether the rules have changed.
    @discardableResult
    package func shareLog(with release: EtcdRelease) -> Bool {
        let before = v3.sharedLog
        assert(!v3.isOn || !logMode.isOwn, "a log that was adopted is never shared again")
        if !v3.isOn {
            v3.restore(
                V3View(keys: RevisionView(), users: UserTable(), skipsThrough: max(1, appliedIndex))
            )
        }
        (v3.sharedLog.release, v3.sharedLog.flags) = (release, etcdReplay.ownFlags)
        // The effect of an imported alarm is unknown, and this one checks rights.
        if before.release == nil { v3.etcdStarted() }
        return v3.sharedLog != before
    }

    private func translate(_ request: V3Entry, at index: UInt64) -> Result<V3Entry, V3Error> {
        etcdReplay.translate(
            request, at: index, in: v3.view, version: clusterVersion,
            hasPeers: membership.members.count > 1)
    }

    /// Returns nil if the entry is applied as at any other time.
    private func applyBeforeAdoption(_ entry: Entry, _ monotonic: Int64, _ wall: Int64) -> Applied?
    {
        if LogCommand(entry.data) == .v3 {
            guard let announcement = EtcdAnnouncement(entry.data) else { return nil }
            switch announcement {
            case .downgrade(let target): v3.sharedLog.downgradeTarget = target
            case .attributes(let id, _) where membership.removed.contains(id): return .nothing
            case .attributes, .version: break
            }
            guard let command = announcement.command else { return .nothing }
            let id = (try? V3Entry.decode(entry.data).header.id) ?? 0
            let request = Entry(index: entry.index, data: command.entryData(id: id))
            // Only kvds publish themselves in this form beside etcd 3.5.
            let effect = v3.sharedLog.alarmEffect
            defer { v3.sharedLog.alarmEffect = effect }
            return applyNormal(request, monotonic: monotonic, wall: wall)
        }
        switch EtcdLogSign(entry) {
        case .adopted?:
            adoptEtcdData()
            return .command(Applied.Outcome(id: 0, note: .etcdDataAdopted))
        // An earlier entry is of an etcd 2 that the cluster once ran.
        case .abandoned? where entry.index > v3.skipsThrough:
            guard v3.view.isEmpty else { return .conflict(.abandonedByCluster) }
            v3.restore(.off)
            return nil
        default: return nil
        }
    }

    /// Whether the state still follows an etcd 3, and has v2 keys beside v3 auth.
    package var hasClosedKeysOfEtcd: Bool { !logMode.isOwn && isV2Used && v3.users.isEnabled }

    /// Whether v2 keys that may have been closed lack their record. The releases that named no
    /// history made none, so only a client's write to kvd proves that the keys were open.
    package var mayLackV2Closure: Bool {
        guard history == .inherited, logMode.isOwn, v2Closure != .recorded, isV2Used,
            v3.users.isEnabled
        else { return false }
        return clusterVersion.map(ClusterVersion.isOfEtcd3) == true || !v2Store.isWrittenSinceEtcd3
    }

    private func findClosure() {
        if v2Closure == .open, hasClosedKeysOfEtcd { v2Closure = .found }
    }

    private func adoptEtcdData() {
        findClosure()
        v3.switchOn()
        ledger = FactLedger()
        relistLearners()
        guard let clusterVersion, clusterVersion >= RenumberedStore.firstVersion,
            let image = RenumberedStore.make(from: v2Store.image)
        else { return }
        endedWatches += v2Store.restore(image, isContinuation: false)
    }

    /// Ends `Member.isListedAsVoter`.
    private func relistLearners() {
        for var learner in membership.learners where learner.isListedAsVoter {
            learner.isListedAsVoter = false
            writeDown(.updated(learner), now: 0)
            membership = ClusterFacts(v2Store.tree).membership
        }
    }

    // MARK: Membership

    private func applyConfChange(_ entry: Entry, monotonic: Int64, wall: Int64) -> Applied {
        let change: ConfChange
        do throws(WireError) { change = try ConfChange.decode(entry.data) } catch {
            return .unknown(problem: "\(error)")
        }
        let now = clusterTime(monotonic: monotonic, wall: wall)
        do throws(MembershipError) {
            let flags = etcdReplay.flags(of: v3.sharedLog)
            let limit =
                clusterVersion ?? .served < EtcdRelease.firstWithoutV2 ? 1 : flags.learnersMax
            let effect = try membership.apply(
                change, etcdLearnersMax: logMode.admitsEtcds ? limit : nil, release: logMode.release
            )
            writeDown(effect, now: now)
            if let forced = ForcedCluster.history(in: entry) { history.learn(forced) }
            // A forced cluster of one has only its own clock to go by. Its changes have no id.
            if membership.members.count > 1 || change.id != 0 { clock.membersChanged() }
            return .confChange(change, .success(effect))
        } catch {
            return .confChange(nil, .failure(error))
        }
    }

    /// Takes the members that an etcd lists. Those that it lacks were removed, or never added.
    ///
    /// - Parameter learners: the members that have no vote in the etcd's Raft.
    package func replaceMembers(by listed: [Member], learners: [MemberID]) {
        for old in membership.listed where !listed.contains(where: { $0.id == old.id }) {
            writeDown(.removed(old.id), now: 0)
        }
        for member in listed {
            if let old = membership.enrolled(member.id) {
                if attributes(old) != attributes(member) { writeDown(.updated(member), now: 0) }
                continue
            }
            if membership.removed.contains(member.id) {
                let path = Array(StorePath.removedMember(member.id).utf8)
                applyLocally(Request(method: .delete, path: path), now: 0)
            }
            writeDown(.added(member), now: 0)
            guard member.isStarted else { continue }
            let published = MemberJSON.attributes(
                MemberAttributes(name: member.name, clientURLs: member.clientURLs))
            write(StorePath.attributes(member.id), published, exists: false, now: 0)
        }
        membership = ClusterFacts(v2Store.tree).membership
        membership.limitVoters(to: membership.ids.filter { !learners.contains($0) })
    }

    /// Writes the change into the store. Each write raises the store's index by one, as in etcd.
    private func writeDown(_ effect: Membership.Effect, now: Int64) {
        switch effect {
        case .added(let member):
            write(StorePath.raftAttributes(member.id), attributes(member), exists: false, now: now)
        case .updated(let member):
            write(StorePath.raftAttributes(member.id), attributes(member), exists: true, now: now)
        case .removed(let id):
            var request = Request(method: .delete, path: Array(StorePath.member(id).utf8))
            (request.isDirectory, request.recursive) = (true, true)
            applyLocally(request, now: now)
            write(StorePath.removedMember(id), [], exists: false, now: now)
        }
    }

    private func attributes(_ member: Member) -> [UInt8] {
        MemberJSON.raftAttributes(peerURLs: member.peerURLs, isLearner: member.isListedAsLearner)
    }

    private func write(_ path: String, _ value: [UInt8], exists: Bool, now: Int64) {
        var request = Request(method: .put, path: Array(path.utf8), value: value)
        request.previousExists = exists
        applyLocally(request, now: now)
    }

    private func applyLocally(_ request: Request, now: Int64) {
        request.withView { view in
            guard let command = Command(view) else { preconditionFailure("put and delete only") }
            // Fails only if a manipulated log has written below /0, and then on every member.
            _ = try? v2Store.apply(command, now: now)
        }
    }

    /// Returns the history that leaves this state's at its last applied entry.
    package func forkHistory(_ origin: ClusterHistory.Origin) -> ClusterHistory {
        history.child(
            origin, index: appliedIndex, revision: UInt64(clamping: v3.view.keys.revision))
    }

    // MARK: Snapshots

    /// Returns an immutable copy of the state in O(1). While `isWithinEntry`, it can lack keys
    /// that the next entry removes.
    package func image(confState: ConfState? = nil) -> StateImage {
        assert(!lacksKeys, "the image would lose them for good")
        return StateImage(
            store: v2Store.image, term: appliedTerm, index: appliedIndex,
            confState: confState ?? ConfState(members: membership.ids),
            clusterTime: clock.synced ?? 0, v3: v3.view, history: history)
    }

    /// Gives up the clients' keys, to make room for a snapshot. Members, users and watches stay.
    /// Nothing may be applied or read until `restore`.
    package func dropKeys() -> Garbage? {
        Array("/1".utf8).withUnsafeBytes(v2Store.dropContent)
        v3.dropKeys()
        lacksKeys = true
        return collectGarbage()
    }

    /// Replaces the whole state. Watches that miss events end with the next `moveChanges`.
    ///
    /// - Parameters:
    ///   - monotonic: this machine's clock, from which the cluster's clock continues.
    ///   - isContinuation: whether `image` is a later version of this state. See `Store.restore`.
    package func restore(_ image: StateImage, monotonic: Int64, isContinuation: Bool = true) {
        if image.v3.skipsThrough == 0 { findClosure() }
        endedWatches += v2Store.restore(image.store, isContinuation: isContinuation)
        if !isContinuation || image.v3.keys.revision < v3.view.keys.revision { historyNumber += 1 }
        isV2Used = (isContinuation && isV2Used) || v2Store.hasTracesOfClients
        let release = logMode.release
        v3.restore(image.v3)
        etcdReplay.stateReplaced()
        history.learn(image.history)
        termMarks.restoredSnapshot(term: image.term)
        mayBeAtTermStart = true
        if let release, !logMode.isOwn { shareLog(with: release) }
        (appliedIndex, appliedTerm) = (image.index, image.term)
        (isWithinEntry, lacksKeys) = (false, false)
        let facts = ClusterFacts(v2Store.tree)
        membership = facts.membership
        clusterVersion = facts.version
        if facts.isV2Closed { v2Closure = .recorded }
        if v3.isShareable { membership.limitVoters(to: image.confState.members) }
        ledger = FactLedger()
        authRevision += 1
        clock.restored(syncTime: image.clusterTime, monotonic: monotonic)
    }
}
