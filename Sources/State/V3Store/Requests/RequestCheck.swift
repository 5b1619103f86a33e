package import V3Model

/// etcd's checks of a request that need no state. They run before a request is proposed.
package enum RequestCheck {
    package static func check(_ request: RangeRequest) throws(V3Error) {
        if request.key.isEmpty { throw .emptyKey }
        if request.sortOrder == .unknown || request.sortTarget == .unknown {
            throw .invalidSortOption
        }
    }

    package static func check(_ request: PutRequest) throws(V3Error) {
        if request.key.isEmpty { throw .emptyKey }
        if request.ignoreValue, !request.value.isEmpty { throw .valueProvided }
        if request.ignoreLease, request.lease != 0 { throw .leaseProvided }
    }

    package static func check(_ request: DeleteRangeRequest) throws(V3Error) {
        if request.key.isEmpty { throw .emptyKey }
    }

    package static func check(_ request: TxnRequest, operationsMax: Int) throws(V3Error) {
        try checkOperations(of: request, operationsMax: operationsMax)
        try checkDuplicates(in: request.success)
        try checkDuplicates(in: request.failure)
    }

    private static func checkDuplicates(in branch: [RequestOp]) throws(V3Error) {
        let hasNested = branch.contains { if case .txn = $0 { true } else { false } }
        guard branch.count > 1 || hasNested else { return }
        _ = try Writes(of: branch)
        _ = try checkPutsThatNeedKeys(in: branch, deletedFrom: nil)
    }

    private static func checkOperations(of request: TxnRequest, operationsMax: Int) throws(V3Error)
    {
        let count = max(request.compare.count, request.success.count, request.failure.count)
        if count > operationsMax { throw .tooManyOperations }
        if request.compare.contains(where: { $0.key.isEmpty }) { throw .emptyKey }
        func check(branch: [RequestOp]) throws(V3Error) {
            for operation in branch {
                switch operation {
                case .empty: throw .keyNotFound
                case .range(let request): try self.check(request)
                case .put(let request): try self.check(request)
                case .deleteRange(let request): try self.check(request)
                case .txn(let nested):
                    try checkOperations(of: nested, operationsMax: operationsMax - count)
                }
            }
        }
        try check(branch: request.success)
        try check(branch: request.failure)
    }

    /// Refuses a put with `ignore_value` or `ignore_lease` that can follow an open-ended deletion
    /// of its key. etcd's check for duplicates misses that, and etcd dies when it applies it.
    ///
    /// - Parameter deletedFrom: all keys from this one on can be deleted before `branch` runs.
    /// - Returns: the same after `branch`.
    private static func checkPutsThatNeedKeys(in branch: [RequestOp], deletedFrom: [UInt8]?)
        throws(V3Error) -> [UInt8]?
    {
        func lesser(_ left: [UInt8]?, _ right: [UInt8]?) -> [UInt8]? {
            guard let left, let right else { return left ?? right }
            return ByteOrder.compare(left, right) < 0 ? left : right
        }
        var start = deletedFrom
        for operation in branch {
            switch operation {
            case .deleteRange(let request) where request.range.isOpenEnded:
                start = lesser(start, request.key)
            case .put(let request) where request.needsKey:
                if let start, ByteOrder.compare(start, request.key) <= 0 { throw .duplicateKey }
            case .txn(let nested):
                start = lesser(
                    try checkPutsThatNeedKeys(in: nested.success, deletedFrom: start),
                    try checkPutsThatNeedKeys(in: nested.failure, deletedFrom: start))
            default:
                break
            }
        }
        return start
    }
}

/// The keys that a branch can put and delete, including its nested transactions.
private struct Writes {
    private var puts: Set<[UInt8]> = []
    private var deletions: [KeyRange] = []
    private var deleted = RangeSet()

    /// Throws if a key is put twice, or put and deleted. The order of the tests is etcd's, and so
    /// are their gaps: a nested put may precede a nested deletion, and open ends are ignored.
    init(of branch: [RequestOp]) throws(V3Error) {
        for case .deleteRange(let request) in branch where !request.range.isOpenEnded {
            add(request.range)
        }
        for case .txn(let nested) in branch {
            let (success, failure) = (
                try Writes(of: nested.success), try Writes(of: nested.failure)
            )
            for key in success.puts.union(failure.puts) { try add(put: key) }
            for range in success.deletions + failure.deletions { add(range) }
        }
        for case .put(let request) in branch { try add(put: request.key) }
    }

    private mutating func add(_ deletion: KeyRange) {
        deletions.append(deletion)
        deleted.insert(deletion)
    }

    private mutating func add(put key: [UInt8]) throws(V3Error) {
        guard puts.insert(key).inserted, !deleted.contains(key) else { throw .duplicateKey }
    }
}

extension TxnRequest {
    /// Whether all operations of both branches are ranges, or transactions that are read-only.
    package var isReadOnly: Bool { success.allSatisfy(\.isRead) && failure.allSatisfy(\.isRead) }
}

extension RequestOp {
    fileprivate var isRead: Bool {
        switch self {
        case .range: true
        case .txn(let nested): nested.isReadOnly
        case .empty, .put, .deleteRange: false
        }
    }
}
