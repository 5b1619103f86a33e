internal import V3Model

/// Answers a Range: it filters, then sorts, and then cuts at the limit.
struct RangeQuery {
    private let request: RangeRequest

    init(_ request: RangeRequest) { self.request = request }

    /// The request's revision must be readable.
    func response(in view: RevisionView) -> RangeResponse {
        var response = RangeResponse(header: view.header)
        if request.rangeEnd.isEmpty {
            guard let kv = view.find(request.key, at: request.revision) else { return response }
            response.count = 1
            if !request.countOnly, passesFilters(kv) { response.kvs = [kv] }
        } else {
            let count = view.count(in: request.range, at: request.revision)
            response.count = Int64(count)
            if !request.countOnly, count > 0 {
                (response.kvs, response.more) = select(from: view, count: count)
            }
        }
        if request.keysOnly { response.kvs = response.kvs.map(\.withoutValue) }
        return response
    }

    private var hasFilters: Bool {
        request.minModRevision != 0 || request.maxModRevision != 0
            || request.minCreateRevision != 0 || request.maxCreateRevision != 0
    }

    private var isInKeyOrder: Bool { request.sortTarget == .key || request.sortTarget == .unknown }
    private var isDescending: Bool { request.sortOrder == .descend }

    private func passesFilters(_ kv: KeyValue) -> Bool {
        func isWithin(_ revision: Int64, _ least: Int64, _ most: Int64) -> Bool {
            (least == 0 || revision >= least) && (most == 0 || revision <= most)
        }
        guard hasFilters else { return true }
        return kv.withFields {
            isWithin($0.modRevision, request.minModRevision, request.maxModRevision)
                && isWithin($0.createRevision, request.minCreateRevision, request.maxCreateRevision)
        }
    }

    private func select(from view: RevisionView, count: Int) -> (kvs: [KeyValue], more: Bool) {
        let limit = request.limit > 0 ? min(Int(clamping: request.limit), count) : count
        let keys = view.keys(
            in: request.range, at: request.revision, isDescending: isInKeyOrder && isDescending)
        if isInKeyOrder, !hasFilters {
            var kvs: [KeyValue] = []
            kvs.reserveCapacity(limit)
            kvs += keys.prefix(limit)
            return (kvs, count > limit)
        }
        var kvs: [KeyValue]
        if isInKeyOrder {
            kvs = Array(keys.lazy.filter(passesFilters).prefix(limit + 1))
        } else {
            // Without an order or a filter, etcd sorts only the first keys of the range.
            let candidatesCount = request.sortOrder == .none && !hasFilters ? limit + 1 : count
            let candidates = keys.prefix(candidatesCount).lazy.filter(passesFilters)
            kvs = least(limit + 1, of: candidates, countMax: candidatesCount)
        }
        let more = kvs.count > limit
        if more { kvs.removeLast() }
        return (kvs, more)
    }

    // MARK: - Sorting

    private struct Candidate {
        let kv: KeyValue
        /// The sort target, unless that is the value.
        let number: Int64
        /// Ties stay in the order of their keys.
        let rank: Int
    }

    /// Returns the first `count` keys in the requested order. It holds about twice as many at most.
    private func least(_ count: Int, of keys: some Sequence<KeyValue>, countMax: Int) -> [KeyValue]
    {
        var kept: [Candidate] = []
        kept.reserveCapacity(min(2 * count, countMax))
        var worst: Candidate?
        for (rank, kv) in keys.enumerated() {
            let candidate = Candidate(kv: kv, number: kv.withFields(sortNumber), rank: rank)
            if let worst, precedes(worst, candidate) { continue }
            kept.append(candidate)
            guard kept.count == 2 * count else { continue }
            kept.sort(by: precedes)
            kept.removeLast(count)
            worst = kept.last
        }
        kept.sort(by: precedes)
        return kept.prefix(count).map(\.kv)
    }

    private func sortNumber(of fields: KeyValue.Fields) -> Int64 {
        switch request.sortTarget {
        case .version: fields.version
        case .create: fields.createRevision
        case .mod: fields.modRevision
        case .key, .value, .unknown: 0
        }
    }

    private func precedes(_ left: Candidate, _ right: Candidate) -> Bool {
        if request.sortTarget == .value {
            let order = left.kv.withFields { left in
                right.kv.withFields { ByteOrder.compare(left.value, $0.value) }
            }
            if order != 0 { return (order < 0) != isDescending }
        } else if left.number != right.number {
            return (left.number < right.number) != isDescending
        }
        return left.rank < right.rank
    }
}
