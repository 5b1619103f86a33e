internal import V3Model
internal import V3Store

extension RangeRequest {
    var hasFilters: Bool {
        minModRevision != 0 || maxModRevision != 0 || minCreateRevision != 0
            || maxCreateRevision != 0
    }

    /// Whether the result is a run of neighboring keys, in either direction.
    fileprivate var isRun: Bool { sortTarget == .key && !hasFilters }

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

    /// Both branches count. The sum ends once the read is known to be long.
    func cost(of request: TxnRequest) -> Int {
        var total = 0
        for compare in request.compare {
            total += compare.rangeEnd.isEmpty ? 1 : count(in: compare.range, at: revision)
        }
        for operation in request.success + request.failure where total <= V3Loop.quickKeysMax {
            if case .range(let range) = operation { total += cost(of: range) }
            if case .txn(let nested) = operation { total += cost(of: nested) }
        }
        return total
    }

    /// Returns the response without its keys, and the keys. Only sorting and filters need an array.
    func list(_ request: RangeRequest) throws(V3Error) -> (RangeResponse, KeyList) {
        guard request.isRun, !request.countOnly else {
            // Keys with their values are shared with the store, and those without would be copies.
            var whole = request
            whole.keysOnly = false
            var response = try range(whole)
            let keys = KeyList(.array(response.kvs), isKeysOnly: request.keysOnly)
            response.kvs = []
            return (response, keys)
        }
        var response = try range(request.counting)
        response.more = request.limit > 0 && response.count > request.limit
        let cursor = keys(
            in: request.range, at: request.revision, isDescending: request.sortOrder == .descend)
        let count = Int(response.more ? request.limit : response.count)
        return (response, KeyList(.run(cursor, count: count), isKeysOnly: request.keysOnly))
    }

    /// Walks all keys of the response to measure it.
    func measure(_ request: RangeRequest, header: ResponseHeader) throws(V3Error) -> LargeResponse {
        var (response, keys) = try list(request)
        response.header = header
        return LargeResponse(response, keys: keys)
    }

    /// As for a range. The transaction must be read-only.
    func measure(_ request: TxnRequest, header: ResponseHeader) throws(V3Error) -> LargeResponse {
        let outcome = try read(TxnRequest(compare: request.compare)).succeeded
        var response = LargeResponse()
        response.append(fieldsOf: TxnResponse(header: header, succeeded: outcome))
        for operation in outcome ? request.success : request.failure {
            if case .range(let range) = operation {
                response.append(
                    range: try measure(range, header: ResponseHeader(revision: revision)))
            } else if case .txn(let nested) = operation {
                response.append(txn: try measure(nested, header: ResponseHeader()))
            }
            try response.checkSize()
        }
        return response
    }
}
