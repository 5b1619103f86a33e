package import V3Model

/// The writer of the v3 key space. It changes in place what no view shares.
package final class RevisionStore {
    /// The newest version. Taking it costs O(1).
    package private(set) var view = RevisionView()
    /// The command that goes on in the next call of `apply`. It changes a copy of the store, so
    /// readers see none of it before its end.
    private var pending: (command: LongCommand, draft: RevisionView)?
    /// A version whose end frees many keys.
    private var garbage: RevisionView?
    /// The paths that `prefetch` has guessed for the next puts. The next one is the last.
    private var guesses: [TreePath] = []
    /// The end of the changes that `takeUnsummed` has returned.
    private var takenEnd = 0

    /// A deletion of more keys is worth a copy of the store.
    private static let shortDeletionMax = 64
    /// A larger budget has no limit, and no reader can run before its end.
    private static let budgetMax = Int(Int32.max)

    package init() {}

    package func restore(_ view: RevisionView) { (self.view, pending, takenEnd) = (view, nil, 0) }

    /// Whether a command has begun and waits for more budget.
    package var isWithinCommand: Bool { pending != nil }

    /// Applies a command wholly, or throws etcd's refusal and changes nothing.
    package func apply(_ command: V3Command, ignoring alarms: [AlarmType] = []) throws(V3Error)
        -> V3Result
    {
        var budget = Int.max
        let outcome = try apply(command, ignoring: alarms, budget: &budget)
        assert(outcome != nil, "the budget has no limit")
        return outcome?.resolved() ?? .done(revision: view.revision)
    }

    /// Returns nil if the budget ends before the command. `view` is then unchanged, and the next
    /// call must bring the same command.
    ///
    /// - Parameter budget: counts deletions, or work that takes as long: about a microsecond each.
    ///   A call may overdraw it by one operation or by a transaction that `isShort`.
    package func apply(_ command: V3Command, ignoring alarms: [AlarmType] = [], budget: inout Int)
        throws(V3Error) -> CommandOutcome?
    {
        guard pending == nil else { return try resume(budget: &budget, isLong: true) }
        if !view.alarms.isEmpty { try view.checkAlarms(for: command, ignoring: alarms) }
        guard var long = longForm(of: command, budget: budget) else {
            var step = Step(view.revision)
            defer { budget -= step.work }
            return .ready(try view.apply(command, &step))
        }
        guard budget <= Self.budgetMax else { return try long.finish(in: &view) }
        pending = (long, view)
        return try resume(budget: &budget, isLong: false)
    }

    /// Applies a write that succeeds, and returns the new revision. In any other case it changes
    /// nothing and returns nil, and the command's general form has to be applied.
    package func apply(_ write: PlainWrite, budget: inout Int) -> Int64? {
        guard case .none = pending else { return nil }
        return view.apply(write, guess: guesses.popLast(), budget: &budget)
    }

    /// Starts to load the memory that writes of these keys will touch. Plain puts that come in this
    /// order need no search of their own.
    package func prefetch(_ keys: [UnsafeRawBufferPointer]) {
        guesses = view.space.prefetch(keys)
        guesses.reverse()
    }

    /// Leaves the hashing of later writes to `ChangeSums`, until `finishSums`. Returns the changes
    /// since the last call. Sizes and hashes stay right, but cost the changes that were not added.
    package func takeUnsummed() -> ChangeSums {
        assert(pending == nil, "a long command's copy of the store would miss `finishSums`")
        view.space.postponeSums()
        let start = max(takenEnd, view.space.firstUnsummed ?? 0)
        takenEnd = view.space.history.end
        return ChangeSums(from: start, of: view.space.history.log)
    }

    /// The sums must have run, and be of this store.
    package func add(_ sums: ChangeSums) { view.space.add(sums) }

    /// Hashes the changes that were not added, and each later write at once.
    package func finishSums() { view.space.finishSums() }

    private func longForm(of command: V3Command, budget: Int) -> LongCommand? {
        let countMax = min(budget, Self.shortDeletionMax)
        switch command {
        case .txn(let request) where !request.isShort:
            return LongCommand(.txn(request), revision: view.revision)
        case .deleteRange(let request)
        where !request.rangeEnd.isEmpty && view.count(in: request.range, at: 0) > countMax:
            return LongCommand(.deleteRange(request), revision: view.revision)
        case .leaseRevoke(let request)
        where view.keyCount(ofLease: request.id) > countMax && view.lease(request.id) != nil:
            return LongCommand(revoking: request.id, revision: view.revision)
        default: return nil
        }
    }

    /// - Parameter isLong: whether it has taken several calls. The work of one is soon freed.
    private func resume(budget: inout Int, isLong: Bool) throws(V3Error) -> CommandOutcome? {
        guard var (command, draft) = pending.take() else { return nil }
        guard let outcome = try command.advance(in: &draft, budget: &budget) else {
            pending = (command, draft)
            return nil
        }
        assert((0...1).contains(draft.revision - view.revision), "a command has one revision")
        if isLong { garbage = view }
        view = draft
        return outcome
    }

    package var hasGarbage: Bool { garbage != nil }

    /// Returns the version before a long command. Free it on a thread that can block.
    package func takeGarbage() -> RevisionView? { garbage.take() }

    // A caller in another module would copy the whole view for these.
    package var history: HistoryView { view.history }
    package var revision: Int64 { view.revision }
    package var bytesCount: Int { view.bytesCount }
    package var quotaBytes: Int { view.quotaBytes }
    package var keyCount: Int { view.keyCount }
    package var leaseCount: Int { view.leaseCount }
    package func hasAlarm(_ type: AlarmType) -> Bool { view.hasAlarm(type) }

    package var needsTidying: Bool { pending == nil && view.space.history.needsTidying }

    /// Frees what compactions have dropped, which no read, size or hash can notice. `budget` counts
    /// changes, each of which takes up to a microsecond. A call may overdraw it by one chunk.
    package func tidy(budget: inout Int) { view.space.tidy(budget: &budget) }
}

extension RevisionView {
    fileprivate mutating func apply(_ command: V3Command, _ step: inout Step) throws(V3Error)
        -> V3Result
    {
        switch command {
        case .put(let request):
            try checkLease(of: request)
            try checkKey(of: request)
            return .put(step.put(request, in: &self))
        case .deleteRange(let request):
            return .deleteRange(step.delete(request, in: &self))
        case .txn(let request):
            return .txn(try step.run(request, in: &self))
        case .compaction(let request):
            if request.revision <= compactRevision { throw .compacted }
            if request.revision > revision { throw .futureRevision }
            space.compact(at: request.revision)
        case .leaseGrant(let request):
            return .leaseGrant(try grant(request))
        case .leaseRevoke(let request):
            guard lease(request.id) != nil else { throw .leaseNotFound }
            _ = step.revoke(request.id, in: &self)
        case .leaseCheckpoint(let request):
            for checkpoint in request.checkpoints { leaseTable.checkpoint(checkpoint) }
        case .alarm(let request):
            let alarms = try alarmTable.apply(request)
            return .alarm(AlarmResponse(header: header, alarms: alarms))
        case .auth, .other:
            break
        }
        return .done(revision: revision)
    }

    fileprivate func checkAlarms(for command: V3Command, ignoring ignored: [AlarmType])
        throws(V3Error)
    {
        let needsSpace: Bool
        switch command {
        case .put, .leaseGrant:
            needsSpace = true
        case .txn(let request):
            // etcd overlooks nested puts, and a replay of its log must apply what it has applied.
            needsSpace = [request.success, request.failure].joined().contains {
                if case .put = $0 { true } else { false }
            }
        case .deleteRange, .compaction, .leaseRevoke:
            needsSpace = false
        case .leaseCheckpoint, .alarm, .auth, .other:
            return
        }
        if !ignored.contains(.corrupt), hasAlarm(.corrupt) { throw .corrupt }
        if needsSpace, !ignored.contains(.noSpace), hasAlarm(.noSpace) { throw .noSpace }
    }

    private mutating func grant(_ request: LeaseGrantRequest) throws(V3Error) -> LeaseGrantResponse
    {
        guard request.id != 0 else { throw .leaseNotFound }
        guard request.ttl <= Lease.ttlMax else { throw .leaseTTLTooLarge }
        guard lease(request.id) == nil else { throw .leaseExists }
        leaseTable.grant(Lease(id: request.id, ttl: request.ttl))
        return LeaseGrantResponse(header: header, id: request.id, ttl: request.ttl)
    }
}
