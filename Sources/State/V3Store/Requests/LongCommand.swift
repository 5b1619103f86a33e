package import V3Model

/// A command that may visit many keys, and so goes in steps.
///
///     TxnPath: the compares ─▶ the checks ─▶ the operations, in order ─▶ CommandOutcome
///
/// It reads no range for its response, because only one member needs that: see `DeferredResult`.
struct LongCommand {
    private enum Target {
        case operation(RequestOp)
        case lease(Int64)
    }

    private let target: Target
    private var path: TxnPath
    private var step: Step
    private var isChecked = false
    /// One for each finished operation of the path.
    private var results: [DeferredResult.Operation] = []
    /// The start of the deletion that is under way.
    private var deletionStart: Moment?

    /// - Parameter operation: a deletion or a transaction.
    init(_ operation: RequestOp, revision: Int64) {
        (target, path, step) = (.operation(operation), TxnPath([operation]), Step(revision))
    }

    /// The lease must exist.
    init(revoking id: Int64, revision: Int64) {
        (target, path, step) = (.lease(id), TxnPath([]), Step(revision))
    }

    /// Runs all steps at once.
    static func run(_ operation: RequestOp, in view: inout RevisionView) throws(V3Error)
        -> CommandOutcome
    {
        var command = LongCommand(operation, revision: view.revision)
        return try command.finish(in: &view)
    }

    mutating func finish(in view: inout RevisionView) throws(V3Error) -> CommandOutcome {
        while true {
            var budget = Int.max
            if let outcome = try advance(in: &view, budget: &budget) { return outcome }
        }
    }

    /// Returns nil if the budget ends first. Throws before the first change, or not at all.
    mutating func advance(in view: inout RevisionView, budget: inout Int) throws(V3Error)
        -> CommandOutcome?
    {
        // The sum of work and budget must not overflow.
        budget = min(budget, .max / 2)
        let workBefore = step.work
        defer { budget -= step.work - workBefore }
        switch target {
        case .lease(let id):
            guard step.revoke(id, in: &view, workMax: workBefore + budget) else { return nil }
            return .ready(.done(revision: view.revision))
        case .operation(let root):
            if !isChecked {
                guard path.advance(in: view, budget: &budget) else { return nil }
                try view.check(path.operations)
                isChecked = true
            }
            guard run(path.operations, in: &view, budget: &budget) else { return nil }
            return outcome(of: root, in: view)
        }
    }

    private mutating func run(
        _ operations: [RequestOp], in view: inout RevisionView, budget: inout Int
    ) -> Bool {
        let workBefore = step.work
        while results.count < operations.count {
            let workMax = workBefore + budget
            guard step.work < workMax,
                let result = run(operations[results.count], in: &view, workMax: workMax)
            else { return false }
            results.append(result)
            budget -= 1
        }
        return true
    }

    private mutating func run(_ operation: RequestOp, in view: inout RevisionView, workMax: Int)
        -> DeferredResult.Operation?
    {
        switch operation {
        case .range(let request) where !request.range.isSingleKey:
            return .range(request, view.moment)
        case .deleteRange(let request) where !request.range.isSingleKey:
            let start = deletionStart.take() ?? view.moment
            guard step.delete(request.range, in: &view, workMax: workMax) else {
                deletionStart = start
                return nil
            }
            let count = view.moment.horizon - start.horizon
            let response = DeleteRangeResponse(header: view.header, deleted: Int64(count))
            guard request.prevKv, count > 0 else { return .ready(.deleteRange(response)) }
            return .deletion(response, request.range, start)
        default:
            return .ready(step.run(operation, in: &view))
        }
    }

    /// Puts the results back into their transactions.
    private func outcome(of root: RequestOp, in view: RevisionView)
        -> CommandOutcome
    {
        var (outcomes, leaves) = (path.outcomes[...], results[...])
        func assemble(_ operation: RequestOp, header: ResponseHeader) -> DeferredResult.Operation {
            guard case .txn(let request) = operation else {
                return leaves.popFirst() ?? .ready(.empty)
            }
            let succeeded = outcomes.popFirst() ?? false
            let branch = succeeded ? request.success : request.failure
            return .txn(
                TxnResponse(header: header, succeeded: succeeded),
                branch.map { assemble($0, header: ResponseHeader()) })
        }
        let result = DeferredResult(
            assemble(root, header: view.header), changesCount: Int(step.changesCount), in: view)
        assert(outcomes.isEmpty && leaves.isEmpty, "the path is that of this transaction")
        let isReady = results.allSatisfy { if case .ready = $0 { true } else { false } }
        return isReady ? .ready(result.resolved()) : .deferred(result)
    }
}

extension TxnRequest {
    /// Whether each compare and operation concerns one key, and copies no value of the store.
    package var isShort: Bool {
        // The runtime would interpret a key path of two components for each compare.
        compare.allSatisfy { $0.rangeEnd.isEmpty } && success.allSatisfy(\.isShort)
            && failure.allSatisfy(\.isShort)
    }
}

extension RequestOp {
    fileprivate var isShort: Bool {
        switch self {
        case .empty: true
        case .put(let request): !request.ignoreValue
        case .range(let request): request.rangeEnd.isEmpty
        case .deleteRange(let request): request.rangeEnd.isEmpty
        case .txn: false
        }
    }
}
