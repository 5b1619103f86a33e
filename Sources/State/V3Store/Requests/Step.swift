internal import V3Model

/// The changes of one command. They share one revision, which the first of them begins.
struct Step {
    private let main: Int64
    private(set) var changesCount: UInt32 = 0
    /// The work so far, in the units of a `budget`: see `RevisionStore.apply`.
    private(set) var work = 0

    /// Copying or hashing so many bytes takes about as long as one deletion.
    static let workBytes = 4 << 10
    /// A cursor shares the tree, so it must be gone before a change. It collects so many keys.
    private static let batchCount = 256

    /// - Parameter revision: the store's revision before the command.
    init(_ revision: Int64) { main = revision + 1 }

    /// The request must have passed `checkKey` and `checkLease`.
    mutating func put(_ request: PutRequest, in view: inout RevisionView) -> PutResponse {
        let old = request.key.withKey { key in
            request.value.withUnsafeBytes { value in
                put(
                    key, value: request.ignoreValue ? nil : value,
                    lease: request.ignoreLease ? nil : request.lease, in: &view)
            }
        }
        return PutResponse(header: view.header, prevKv: request.prevKv ? old : nil)
    }

    /// Returns the version that it replaces. A value or lease that is nil stays as it is.
    mutating func put(
        _ key: UnsafeRawBufferPointer, at path: TreePath? = nil, value: UnsafeRawBufferPointer?,
        lease: Int64?,
        in view: inout RevisionView
    ) -> KeyValue? {
        let (main, sub) = (main, nextSub(in: &view))
        var leases: (old: Int64, new: Int64) = (0, 0)
        let (old, new) = view.space.put(key, at: path, main: main, sub: sub) { old in
            (old ?? KeyValue()).withFields { fields in
                leases = (fields.lease, lease ?? fields.lease)
                return KeyValue(
                    key: key, createRevision: old == nil ? main : fields.createRevision,
                    modRevision: main, version: fields.version &+ 1, value: value ?? fields.value,
                    lease: leases.new)
            }
        }
        view.leaseTable.move(key, from: leases.old, to: leases.new)
        work += (new.bytes.count + (old?.bytes.count ?? 0)) / Self.workBytes
        return old
    }

    /// The range must have few keys.
    mutating func delete(_ request: DeleteRangeRequest, in view: inout RevisionView)
        -> DeleteRangeResponse
    {
        let versions =
            request.range.isSingleKey
            ? view.find(request.key).map { [$0] } ?? [] : Array(view.keys(in: request.range, at: 0))
        for kv in versions { kv.withKey { delete($0, in: &view) } }
        return DeleteRangeResponse(
            header: view.header, deleted: Int64(versions.count),
            prevKvs: request.prevKv ? versions : [])
    }

    /// Deletes keys until `work` has reached `workMax`. Returns whether none is left.
    mutating func delete(_ range: KeyRange, in view: inout RevisionView, workMax: Int) -> Bool {
        deleteAll(in: &view, workMax: workMax) { Array($0.keys(in: range, at: 0).prefix($1)) }
    }

    /// As for a range. The lease ends after its last key.
    mutating func revoke(_ id: Int64, in view: inout RevisionView, workMax: Int = .max) -> Bool {
        let isDone = deleteAll(in: &view, workMax: workMax) {
            Array($0.leaseTable.keys(of: id).prefix($1))
        }
        if isDone { view.leaseTable.remove(id) }
        return isDone
    }

    private mutating func deleteAll(
        in view: inout RevisionView, workMax: Int,
        firstKeys: (borrowing RevisionView, _ count: Int) -> [some ContiguousKey]
    ) -> Bool {
        while true {
            let batch = firstKeys(view, Self.batchCount)
            for key in batch {
                guard work < workMax else { return false }
                key.withKey { delete($0, in: &view) }
            }
            if batch.count < Self.batchCount { return true }
        }
    }

    /// The key must exist.
    mutating func delete(_ key: UnsafeRawBufferPointer, in view: inout RevisionView) {
        let sub = nextSub(in: &view)
        let old = view.space.delete(key, main: main, sub: sub)
        assert(old != nil, "only a key that exists is deleted")
        view.leaseTable.move(key, from: old?.lease ?? 0, to: 0)
        work += 1 + (old?.bytes.count ?? 0) / Self.workBytes
    }

    /// Runs a transaction that `isShort`. Throws before the first change, or not at all.
    mutating func run(_ request: TxnRequest, in view: inout RevisionView) throws(V3Error)
        -> TxnResponse
    {
        let succeeded = request.compare.allSatisfy { $0.holdsForSingleKey(in: view) }
        let operations = succeeded ? request.success : request.failure
        try view.check(operations)
        let responses = operations.map { run($0, in: &view) }
        return TxnResponse(header: view.header, succeeded: succeeded, responses: responses)
    }

    /// Runs an operation on one key, which has passed `RevisionView.check`.
    mutating func run(_ operation: RequestOp, in view: inout RevisionView) -> ResponseOp {
        switch operation {
        case .range(let range): return .range(RangeQuery(range).response(in: view))
        case .put(let request): return .put(put(request, in: &view))
        case .deleteRange(let request): return .deleteRange(delete(request, in: &view))
        case .txn: assertionFailure("`LongCommand` takes nested transactions apart")
        case .empty: break
        }
        return .empty
    }

    private mutating func nextSub(in view: inout RevisionView) -> UInt32 {
        assert(view.revision == main - (changesCount == 0 ? 1 : 0), "a command has one revision")
        view.revision = main
        defer { changesCount &+= 1 }
        return changesCount
    }
}

extension KeyValue {
    /// Makes the KeyValue of a deletion's event.
    init(deletionOf key: UnsafeRawBufferPointer, at revision: Int64) {
        self.init(
            key: key, createRevision: 0, modRevision: revision, version: 0,
            value: UnsafeRawBufferPointer(start: nil, count: 0), lease: 0)
    }
}
