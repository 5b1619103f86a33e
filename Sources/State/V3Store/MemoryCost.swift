package import V3Model

/// Upper estimates of the bytes that the store allocates for one key, without its name and value.
package enum MemoryCost {
    /// A version's object, its change in the history, and its share of a leaf that is half full.
    package static let put = 80 + MemoryLayout<Change>.stride + leafShare
    /// A change in the history, which is the least that a deletion takes.
    package static let change = MemoryLayout<Change>.stride
    /// A lease, or a key's place in the index of its lease.
    package static let lease = 96
    /// A snapshot, a backup or a hash sorts the compacted keys by their revisions.
    package static let ordering = 36
    /// A range that is sorted holds its candidates, half of them again, and the result.
    package static let sorting = 44
    /// The change, and the copy of the leaf while readers or a snapshot keep the old one. That
    /// snapshot has sorted the keys.
    package static let deletion = MemoryLayout<Change>.stride + leafShare + ordering

    private static let leafShare = 76
}

/// The most that a command can take, judged by one version of the store.
package struct CommandCost: Equatable, Sendable {
    /// The bytes that its puts and leases add, with the reserve for their deletion.
    package var addedBytes = 0
    package var deletedCount = 0
    /// The puts that keep the value that their key has by then.
    package var copyCount = 0
    /// The part of `addedBytes` that those copy.
    package var copiedBytes = 0

    /// Both branches of a transaction count, because earlier commands can change its outcome.
    package init(_ command: V3Command, in store: RevisionStore) {
        switch command {
        case .put(let request): add(request, store)
        case .deleteRange(let request): add(request, store)
        case .txn(let request): add(request, store)
        case .leaseGrant: addedBytes = MemoryCost.lease
        case .leaseRevoke(let request):
            // The keys of a lease can each be in another leaf, which is five times their cost.
            deletedCount = min(5 * store.view.keyCount(ofLease: request.id), store.keyCount)
        case .compaction, .alarm, .leaseCheckpoint, .auth, .other: break
        }
    }

    /// Returns `addedBytes` of a command that puts and reads, if no store can change that number.
    package static func fixedBytes(of command: V3Command) -> Int? {
        func bytes(of branch: [RequestOp]) -> Int? {
            var sum = 0
            for operation in branch {
                switch operation {
                case .put(let request) where !request.ignoreValue: sum += ownBytes(of: request)
                case .range, .empty: break
                case .put, .deleteRange, .txn: return nil
                }
            }
            return sum
        }
        switch command {
        case .put(let request) where !request.ignoreValue: return ownBytes(of: request)
        case .txn(let request):
            guard let success = bytes(of: request.success),
                let failure = bytes(of: request.failure), success + failure > 0
            else { return nil }
            return success + failure
        default: return nil
        }
    }

    private static func ownBytes(of request: PutRequest) -> Int {
        let lease = request.lease == 0 ? 0 : MemoryCost.lease + request.key.count
        let contentBytes = request.key.count + request.value.count
        return MemoryCost.put + MemoryCost.deletion + contentBytes + lease
    }

    private mutating func add(_ request: PutRequest, _ store: RevisionStore) {
        addedBytes += Self.ownBytes(of: request)
        guard request.ignoreValue else { return }
        let bytes = store.view.find(request.key)?.bytes.count ?? 0
        addedBytes += bytes
        copiedBytes += bytes
        copyCount += 1
    }

    private mutating func add(_ request: DeleteRangeRequest, _ store: RevisionStore) {
        let count = request.rangeEnd.isEmpty ? 1 : store.view.count(in: request.range, at: 0)
        deletedCount = min(deletedCount + count, store.keyCount)
    }

    private mutating func add(_ request: TxnRequest, _ store: RevisionStore) {
        for operation in request.success { add(operation, store) }
        for operation in request.failure { add(operation, store) }
    }

    private mutating func add(_ operation: RequestOp, _ store: RevisionStore) {
        switch operation {
        case .put(let request): add(request, store)
        case .deleteRange(let request): add(request, store)
        case .txn(let request): add(request, store)
        case .range, .empty: break
        }
    }
}
