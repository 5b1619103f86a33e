internal import V3Model

/// The branches that a transaction and its nested ones take. All compares see the store as it is
/// before the first operation.
struct TxnPath {
    /// Most transactions have no nested one, and then need no allocation.
    private var outer: Bool?
    private var nested: ArraySlice<Bool> = []

    /// Throws etcd's refusal if an operation on the path cannot be done.
    init(_ request: TxnRequest, in view: RevisionView) throws(V3Error) {
        var check = Check()
        let succeeded = request.compare.allSatisfy { $0.holds(in: view) }
        outer = succeeded
        try follow(succeeded ? request.success : request.failure, in: view, &check)
        if let error = check.rangeError { throw error }
        if check.hasPutThatNeedsKey { try checkDeletions(of: request) }
    }

    /// Returns whether the compares of the next transaction hold, in the order of execution.
    mutating func nextOutcome() -> Bool { outer.take() ?? nested.popFirst() ?? false }

    private struct Check {
        /// etcd reports it only if all puts are valid.
        var rangeError: V3Error?
        var hasPutThatNeedsKey = false
    }

    private mutating func follow(
        _ operations: [RequestOp], in view: RevisionView, _ check: inout Check
    ) throws(V3Error) {
        for operation in operations {
            switch operation {
            case .put(let request):
                try view.checkKey(of: request)
                try view.checkLease(of: request)
                if request.needsKey { check.hasPutThatNeedsKey = true }
            case .range(let request) where request.revision != 0 && check.rangeError == nil:
                do { try view.checkIsKept(request.revision) } catch { check.rangeError = error }
            case .txn(let request):
                let succeeded = request.compare.allSatisfy { $0.holds(in: view) }
                nested.append(succeeded)
                try follow(succeeded ? request.success : request.failure, in: view, &check)
            default:
                break
            }
        }
    }

    /// Refuses a put that keeps the value or lease of a key which the transaction has deleted by
    /// then. etcd panics at such an entry, so its log may end with one.
    private func checkDeletions(of request: TxnRequest) throws(V3Error) {
        var (path, deleted) = (self, RangeSet())
        func visit(_ request: TxnRequest) throws(V3Error) {
            for operation in path.nextOutcome() ? request.success : request.failure {
                switch operation {
                case .deleteRange(let request): deleted.insert(request.range)
                case .put(let request) where request.needsKey:
                    if deleted.contains(request.key) { throw .keyNotFound }
                case .txn(let nested): try visit(nested)
                default: break
                }
            }
        }
        try visit(request)
    }
}

extension Compare {
    fileprivate func holds(in view: RevisionView) -> Bool {
        if range.isSingleKey { return view.find(key).map(holds(for:)) ?? holdsForMissingKey }
        var keys = view.keys(in: range, at: 0)
        guard let first = keys.next() else { return holdsForMissingKey }
        return holds(for: first) && keys.allSatisfy(holds(for:))
    }

    private var holdsForMissingKey: Bool { target != .value && holds(for: KeyValue()) }

    private func holds(for kv: KeyValue) -> Bool {
        let order = kv.withFields(order)
        return switch result {
        case .equal: order == 0
        case .notEqual: order != 0
        case .greater: order > 0
        case .less: order < 0
        case .unknown: true
        }
    }

    /// Returns a negative number, zero or a positive number if the target is less than, equal to or
    /// greater than the operand.
    private func order(of fields: KeyValue.Fields) -> Int {
        func order(_ left: Int64, _ right: Int64) -> Int {
            left < right ? -1 : left > right ? 1 : 0
        }
        return switch (target, operand) {
        case (.value, .value(let value)): value.withKey { ByteOrder.compare(fields.value, $0) }
        case (.value, _): fields.value.count
        case (.version, .version(let number)): order(fields.version, number)
        case (.version, _): order(fields.version, 0)
        case (.create, .createRevision(let number)): order(fields.createRevision, number)
        case (.create, _): order(fields.createRevision, 0)
        case (.mod, .modRevision(let number)): order(fields.modRevision, number)
        case (.mod, _): order(fields.modRevision, 0)
        case (.lease, .lease(let number)): order(fields.lease, number)
        case (.lease, _): order(fields.lease, 0)
        case (.unknown, _): 0
        }
    }
}
