package import V3Model

/// Finds the branches that a transaction and its nested ones take, a part of the keys at a time.
/// All compares see the store as it is before the first operation.
struct TxnPath {
    /// Comparing so many keys takes about as long as one deletion.
    private static let keysPerWork = 16

    /// Whether the compares of each transaction hold, in the order of execution.
    private(set) var outcomes: [Bool] = []
    /// The operations on the path, without the transactions around them.
    private(set) var operations: [RequestOp] = []
    /// The operations that are not visited yet. The next one is the last.
    private var unvisited: [RequestOp]
    /// The compares that are known to hold in the transaction at the end of `unvisited`.
    private var heldCount = 0
    /// The keys that the next compare has not seen yet.
    private var cursor: KeyCursor?

    init(_ operations: [RequestOp]) { unvisited = operations.reversed() }

    /// Returns whether the path is complete. `view` must be the same in each call.
    mutating func advance(in view: RevisionView, budget: inout Int) -> Bool {
        while let operation = unvisited.last {
            guard case .txn(let request) = operation else {
                operations.append(unvisited.removeLast())
                continue
            }
            guard let succeeded = allHold(request.compare, in: view, &budget) else { return false }
            unvisited.removeLast()
            unvisited += (succeeded ? request.success : request.failure).reversed()
            outcomes.append(succeeded)
            heldCount = 0
        }
        return true
    }

    /// Returns nil if the budget ends first.
    private mutating func allHold(
        _ compares: [Compare], in view: RevisionView, _ budget: inout Int
    ) -> Bool? {
        while heldCount < compares.count {
            guard let holds = holds(compares[heldCount], in: view, &budget) else { return nil }
            guard holds else { return false }
            heldCount += 1
        }
        return true
    }

    private mutating func holds(_ compare: Compare, in view: RevisionView, _ budget: inout Int)
        -> Bool?
    {
        guard budget > 0 else { return nil }
        budget -= 1
        if compare.range.isSingleKey { return compare.holdsForSingleKey(in: view) }
        var isFirst = cursor == nil
        var keys = cursor.take() ?? view.keys(in: compare.range, at: 0)
        let operandBytes = if case .value(let value) = compare.operand { value.count } else { 0 }
        repeat {
            for _ in 0..<Self.keysPerWork {
                guard let kv = keys.next() else { return !isFirst || compare.holdsForMissingKey }
                guard compare.holds(for: kv) else { return false }
                isFirst = false
            }
            budget -= 1 + Self.keysPerWork * operandBytes / Step.workBytes
        } while budget > 0
        cursor = keys
        return nil
    }
}

extension RevisionView {
    /// Returns the operations that a transaction would run, or nil if its compares exceed `budget`.
    package func operations(of request: TxnRequest, budget: Int) -> [RequestOp]? {
        var (path, budget) = (TxnPath([.txn(request)]), budget)
        return path.advance(in: self, budget: &budget) ? path.operations : nil
    }
}
