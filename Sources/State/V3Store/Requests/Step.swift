internal import V3Model

/// The changes of one command. They share one revision, which the first of them begins.
struct Step {
    private let main: Int64
    private var changesCount: UInt32 = 0

    /// - Parameter revision: the store's revision before the command.
    init(_ revision: Int64) { main = revision + 1 }

    /// The request must have passed `checkKey` and `checkLease`.
    mutating func put(_ request: PutRequest, in view: inout RevisionView) -> PutResponse {
        let (main, sub) = (main, nextSub(in: &view))
        var leases: (old: Int64, new: Int64) = (0, 0)
        let old = request.key.withKey { key in
            let (old, _) = view.space.write(key, main: main, sub: sub, isDeletion: false) { old in
                (old ?? KeyValue()).withFields { fields in
                    leases = (fields.lease, request.ignoreLease ? fields.lease : request.lease)
                    return request.value.withUnsafeBytes { value in
                        KeyValue(
                            key: key, createRevision: old == nil ? main : fields.createRevision,
                            modRevision: main, version: fields.version &+ 1,
                            value: request.ignoreValue ? fields.value : value, lease: leases.new)
                    }
                }
            }
            view.leaseTable.move(key, from: leases.old, to: leases.new)
            return old
        }
        return PutResponse(header: view.header, prevKv: request.prevKv ? old : nil)
    }

    mutating func delete(_ request: DeleteRangeRequest, in view: inout RevisionView)
        -> DeleteRangeResponse
    {
        // A cursor shares the tree, so it must be gone before the first change.
        let versions =
            request.range.isSingleKey
            ? view.find(request.key).map { [$0] } ?? [] : Array(view.keys(in: request.range, at: 0))
        for kv in versions { kv.withKey { delete($0, in: &view) } }
        return DeleteRangeResponse(
            header: view.header, deleted: Int64(versions.count),
            prevKvs: request.prevKv ? versions : [])
    }

    /// The key must exist.
    mutating func delete(_ key: UnsafeRawBufferPointer, in view: inout RevisionView) {
        let (main, sub) = (main, nextSub(in: &view))
        let (old, _) = view.space.write(key, main: main, sub: sub, isDeletion: true) { _ in
            KeyValue(deletionOf: key, at: main)
        }
        view.leaseTable.move(key, from: old?.lease ?? 0, to: 0)
    }

    /// Throws before the first change, or not at all.
    mutating func run(_ request: TxnRequest, in view: inout RevisionView) throws(V3Error)
        -> TxnResponse
    {
        var path = try TxnPath(request, in: view)
        var response = run(request, along: &path, in: &view)
        response.header = view.header
        return response
    }

    private mutating func run(
        _ request: TxnRequest, along path: inout TxnPath, in view: inout RevisionView
    ) -> TxnResponse {
        let succeeded = path.nextOutcome()
        let operations = succeeded ? request.success : request.failure
        let responses = operations.map { operation -> ResponseOp in
            switch operation {
            case .empty: .empty
            case .range(let range): .range(RangeQuery(range).response(in: view))
            case .put(let request): .put(put(request, in: &view))
            case .deleteRange(let request): .deleteRange(delete(request, in: &view))
            case .txn(let nested): .txn(run(nested, along: &path, in: &view))
            }
        }
        return TxnResponse(succeeded: succeeded, responses: responses)
    }

    private mutating func nextSub(in view: inout RevisionView) -> UInt32 {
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

extension RevisionView {
    func checkKey(of request: PutRequest) throws(V3Error) {
        // The builder takes a record without a key for etcd's mark of a revision.
        if request.key.isEmpty { throw .emptyKey }
        if request.needsKey, find(request.key) == nil { throw .keyNotFound }
    }

    func checkLease(of request: PutRequest) throws(V3Error) {
        if request.lease != 0, lease(request.lease) == nil { throw .leaseNotFound }
    }
}

extension PutRequest {
    var needsKey: Bool { ignoreValue || ignoreLease }
}
