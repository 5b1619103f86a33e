internal import V3Model

/// etcd's checks of a write against the store. They all come before its first change.
extension RevisionView {
    func checkKey(of request: PutRequest) throws(V3Error) {
        // The builder takes a record without a key for etcd's mark of a revision.
        if request.key.isEmpty { throw .emptyKey }
        if request.needsKey, find(request.key) == nil { throw .keyNotFound }
    }

    func checkLease(of request: PutRequest) throws(V3Error) {
        if request.lease != 0, lease(request.lease) == nil { throw .leaseNotFound }
    }

    /// - Parameter operations: those that a transaction runs, with the nested ones in their places.
    func check(_ operations: [RequestOp]) throws(V3Error) {
        // etcd reports it only if all puts are valid.
        var rangeError: V3Error?
        var hasPutThatNeedsKey = false
        for operation in operations {
            switch operation {
            case .put(let request):
                try checkKey(of: request)
                try checkLease(of: request)
                if request.needsKey { hasPutThatNeedsKey = true }
            case .range(let request) where request.revision != 0 && rangeError == nil:
                do { try checkIsKept(request.revision) } catch { rangeError = error }
            default:
                break
            }
        }
        if let rangeError { throw rangeError }
        if hasPutThatNeedsKey { try Self.checkDeletions(in: operations) }
    }

    /// Refuses a put that keeps the value or lease of a key which the transaction has deleted by
    /// then. etcd panics at such an entry, so its log may end with one.
    private static func checkDeletions(in operations: [RequestOp]) throws(V3Error) {
        var deleted = RangeSet()
        for operation in operations {
            switch operation {
            case .deleteRange(let request): deleted.insert(request.range)
            case .put(let request) where request.needsKey:
                if deleted.contains(request.key) { throw .keyNotFound }
            default: break
            }
        }
    }
}

extension PutRequest {
    var needsKey: Bool { ignoreValue || ignoreLease }
}
