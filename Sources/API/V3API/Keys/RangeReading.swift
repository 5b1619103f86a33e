internal import ClientPort
internal import V3Model
internal import V3Store

extension RangeRequest {
    var hasFilters: Bool {
        minModRevision != 0 || maxModRevision != 0 || minCreateRevision != 0
            || maxCreateRevision != 0
    }

    /// Whether the result is a run of neighboring keys, in either direction.
    fileprivate var isRun: Bool { sortTarget == .key && !hasFilters }

    fileprivate var needsArray: Bool { !isRun && !countOnly && !rangeEnd.isEmpty }

    fileprivate func resultCount(keysCount: Int) -> Int {
        limit > 0 ? min(Int(clamping: limit), keysCount) : keysCount
    }

    /// A sort holds up to twice as many keys as its result.
    fileprivate func sortBytes(keysCount: Int) -> Int {
        min(keysCount, 2 * resultCount(keysCount: keysCount) + 2) * MemoryCost.sorting
    }

    fileprivate var counting: RangeRequest {
        RangeRequest(key: key, rangeEnd: rangeEnd, revision: revision, countOnly: true)
    }
}

/// Reads that may visit many keys. A cost is an estimate of the keys that a read visits.
extension RevisionView {
    func cost(of request: RangeRequest) -> Int {
        guard !request.rangeEnd.isEmpty else { return 1 }
        let counting = cost(ofCounting: request)
        guard !request.countOnly, counting <= V3Loop.quickKeysMax else { return counting }
        if request.isRun, 1...Int64(V3Loop.quickKeysMax) ~= request.limit {
            return max(counting, Int(request.limit))
        }
        return max(counting, count(in: request.range, at: request.revision))
    }

    /// A count at an old revision visits the keys that were created or deleted since.
    func cost(ofCounting request: RangeRequest) -> Int {
        guard request.revision > 0, request.revision < revision else { return 1 }
        return 1 + changes(from: request.revision + 1).remainingCount
    }

    /// The keys that the compares over ranges can visit. Both branches count.
    func comparedCount(of request: TxnRequest) -> Int {
        var total = 0
        for compare in request.compare where !compare.rangeEnd.isEmpty {
            total += count(in: compare.range, at: 0)
        }
        for case .txn(let nested) in [request.success, request.failure].joined() {
            total += comparedCount(of: nested)
        }
        return total
    }

    /// The memory that the sorted ranges of the larger branch need, judged by the newest keys.
    func sortBytes(of request: TxnRequest) -> Int {
        func bytes(of branch: [RequestOp]) -> Int {
            var (kept, peak) = (0, 0)
            for operation in branch {
                if case .txn(let nested) = operation { kept += sortBytes(of: nested) }
                guard case .range(let range) = operation, range.needsArray else { continue }
                let count = count(in: range.range, at: 0)
                peak = max(peak, kept + range.sortBytes(keysCount: count))
                kept += range.resultCount(keysCount: count) * MemoryLayout<KeyValue>.stride
            }
            return max(kept, peak)
        }
        return max(bytes(of: request.success), bytes(of: request.failure))
    }

    /// Returns the response without its keys, and the keys.
    ///
    /// - Parameter memory: grows by the array that sorting and filters need.
    func list(_ request: RangeRequest, _ memory: inout ResponseMemory) throws(V3Error)
        -> (RangeResponse, KeyList)
    {
        var response = try range(request.counting)
        guard !request.countOnly else { return (response, KeyList(.array([]))) }
        guard request.isRun else {
            try memory.borrow(request.sortBytes(keysCount: Int(response.count)))
            // Keys with their values are shared with the store, and those without would be copies.
            var whole = request
            whole.keysOnly = false
            response = try range(whole)
            memory.keep(response.kvs.capacity * MemoryLayout<KeyValue>.stride)
            let keys = KeyList(.array(response.kvs), isKeysOnly: request.keysOnly)
            response.kvs = []
            return (response, keys)
        }
        response.more = request.limit > 0 && response.count > request.limit
        let cursor = keys(
            in: request.range, at: request.revision, isDescending: request.sortOrder == .descend)
        let count = Int(response.more ? request.limit : response.count)
        return (response, KeyList(.run(cursor, count: count), isKeysOnly: request.keysOnly))
    }

    /// Walks all keys of the response to measure it.
    func measure(_ request: RangeRequest, header: ResponseHeader, _ share: Budget.Share)
        throws(V3Error) -> LargeResponse
    {
        var memory = ResponseMemory(share)
        var (response, keys) = try list(request, &memory)
        response.header = header
        var measured = LargeResponse(response, keys: keys)
        measured.memory = memory.settle()
        return measured
    }
}

extension DeferredResult {
    /// The sum ends once the read is known to be long.
    var cost: Int {
        func add(_ operation: Operation, to total: inout Int) {
            guard total <= V3Loop.quickKeysMax else { return }
            switch operation {
            case .ready: total += 1
            case .range(let request, let moment): total += view(at: moment).cost(of: request)
            case .deletion(let response, _, _): total += Int(response.deleted)
            case .txn(_, let operations): for inner in operations { add(inner, to: &total) }
            }
        }
        var total = changesCount
        add(root, to: &total)
        return total
    }
}
