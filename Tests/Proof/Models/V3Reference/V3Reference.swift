package import V3Model

/// etcd's v3 key space in its plainest form, against which the store and the simulator's members
/// are judged. It shares no code with the store, and takes no care for speed.
package struct V3Reference {
    /// A put or a deletion.
    package struct Change: Equatable {
        package let key: [UInt8]
        package let main: Int64
        package let sub: Int64
        /// It is nil for a deletion.
        package let kv: KeyValue?
    }

    package private(set) var revision: Int64 = 1
    package private(set) var compactRevision: Int64 = -1
    /// The TTL and the remaining TTL by ID.
    package private(set) var leases: [Int64: (ttl: Int64, remainingTTL: Int64)] = [:]
    package private(set) var alarms: [AlarmMember] = []
    /// All changes ever made. A compaction removes none.
    package private(set) var changes: [Change] = []
    private var changesByKey: [[UInt8]: [Change]] = [:]
    private var sortedKeys: [[UInt8]] = []

    package init() {}

    /// Returns the keys and the history as they were when the store had these revisions.
    package func earlier(revision: Int64, compactRevision: Int64) -> V3Reference {
        var past = self
        (past.revision, past.compactRevision) = (revision, compactRevision)
        return past
    }

    // MARK: - Reads

    package func find(_ key: [UInt8], at revision: Int64) -> KeyValue? {
        lastChange(of: key, at: revision)?.kv
    }

    package func lastChange(of key: [UInt8], at revision: Int64) -> Change? {
        changesByKey[key]?.last { $0.main <= revision }
    }

    package func keys(in range: KeyRange, at revision: Int64) -> [KeyValue] {
        let keys = range.isSingleKey ? [range.key] : sortedKeys.filter { range.contains($0) }
        return keys.compactMap { find($0, at: revision) }
    }

    package func keys(ofLease id: Int64) -> [[UInt8]] {
        sortedKeys.filter { find($0, at: revision)?.lease == id }
    }

    /// Returns the event of a change as a member with that compacted revision reports it.
    package func event(of change: Change, compactRevision: Int64) -> WatchEvent {
        let hasPrevKv = change.main > compactRevision && change.kv?.version != 1
        return WatchEvent(
            kind: change.kv == nil ? .delete : .put,
            kv: change.kv ?? KeyValue(key: change.key, modRevision: change.main),
            prevKv: hasPrevKv ? find(change.key, at: change.main - 1) : nil)
    }

    /// The changes that the last compaction has left.
    package var keptChanges: [Change] {
        changes.filter {
            $0.main >= compactRevision
                || ($0.kv != nil && lastChange(of: $0.key, at: compactRevision) == $0)
        }
    }

    package func range(_ request: RangeRequest) throws(V3Error) -> RangeResponse {
        if hasAlarm(.corrupt) { throw .corrupt }
        if request.revision > 0 { try checkIsKept(request.revision) }
        var kvs = keys(in: request.range, at: request.revision > 0 ? request.revision : revision)
        var response = RangeResponse(header: header, count: Int64(kvs.count))
        if request.countOnly { return response }
        let limit = request.limit > 0 ? Int(min(request.limit, Int64(kvs.count))) : kvs.count
        let (mod, create) = (
            (request.minModRevision, request.maxModRevision),
            (request.minCreateRevision, request.maxCreateRevision)
        )
        if request.sortOrder == .none, mod == (0, 0), create == (0, 0) {
            kvs = Array(kvs.prefix(limit + 1))
        }
        kvs.removeAll { mod.0 != 0 && $0.modRevision < mod.0 }
        kvs.removeAll { mod.1 != 0 && $0.modRevision > mod.1 }
        kvs.removeAll { create.0 != 0 && $0.createRevision < create.0 }
        kvs.removeAll { create.1 != 0 && $0.createRevision > create.1 }
        kvs.sort {
            let (left, right) = request.sortOrder == .descend ? ($1, $0) : ($0, $1)
            return Self.isLess(left, right, by: request.sortTarget)
        }
        response.more = kvs.count > limit
        response.kvs = kvs.prefix(limit).map { request.keysOnly ? $0.withoutValue : $0 }
        return response
    }

    private static func isLess(
        _ left: KeyValue, _ right: KeyValue, by target: RangeRequest.SortTarget
    ) -> Bool {
        switch target {
        case .key, .unknown: left.key.lexicographicallyPrecedes(right.key)
        case .version: left.version < right.version
        case .create: left.createRevision < right.createRevision
        case .mod: left.modRevision < right.modRevision
        case .value: left.value.lexicographicallyPrecedes(right.value)
        }
    }

    private var header: ResponseHeader { ResponseHeader(revision: revision) }

    private func hasAlarm(_ type: AlarmType) -> Bool { alarms.contains { $0.alarm == type } }

    private func checkIsKept(_ wanted: Int64) throws(V3Error) {
        if wanted > revision { throw .futureRevision }
        if wanted < compactRevision { throw .compacted }
    }

    // MARK: - Writes

    package mutating func apply(_ command: V3Command) throws(V3Error) -> V3Result {
        try checkAlarms(for: command)
        let main = revision + 1
        switch command {
        case .put(let request):
            if request.lease != 0, leases[request.lease] == nil { throw .leaseNotFound }
            return .put(try put(request, at: main))
        case .deleteRange(let request):
            return .deleteRange(delete(request, at: main))
        case .txn(let request):
            return .txn(try run(request))
        case .compaction(let request):
            if request.revision <= compactRevision { throw .compacted }
            if request.revision > revision { throw .futureRevision }
            compactRevision = request.revision
        case .leaseGrant(let request):
            if request.id == 0 { throw .leaseNotFound }
            if request.ttl > 9_000_000_000 { throw .leaseTTLTooLarge }
            if leases[request.id] != nil { throw .leaseExists }
            leases[request.id] = (request.ttl, 0)
            return .leaseGrant(LeaseGrantResponse(header: header, id: request.id, ttl: request.ttl))
        case .leaseRevoke(let request):
            guard leases.removeValue(forKey: request.id) != nil else { throw .leaseNotFound }
            for key in keys(ofLease: request.id) { append(nil, for: key, at: main) }
        case .leaseCheckpoint(let request):
            for point in request.checkpoints { leases[point.id]?.remainingTTL = point.remainingTTL }
        case .alarm(let request):
            let alarms = apply(request)
            return .alarm(AlarmResponse(header: header, alarms: alarms))
        case .auth, .other:
            break
        }
        return .done(revision: revision)
    }

    private func checkAlarms(for command: V3Command) throws(V3Error) {
        var needsSpace = false
        switch command {
        case .leaseCheckpoint, .alarm, .auth, .other: return
        case .put, .leaseGrant: needsSpace = true
        case .txn(let request):
            for case .put in request.success + request.failure { needsSpace = true }
        default: break
        }
        if hasAlarm(.corrupt) { throw .corrupt }
        if needsSpace, hasAlarm(.noSpace) { throw .noSpace }
    }

    private mutating func apply(_ request: AlarmRequest) -> [AlarmMember] {
        if request.action == .get {
            return alarms.filter { request.alarm == .none || $0.alarm == request.alarm }
        }
        let alarm = AlarmMember(memberID: request.memberID, alarm: request.alarm)
        let wasRaised = alarms.contains(alarm)
        alarms.removeAll { $0 == alarm }
        guard request.action == .activate, request.alarm != .none else {
            return wasRaised ? [alarm] : []
        }
        alarms.append(alarm)
        alarms.sort { ($0.alarm.rawValue, $0.memberID) < ($1.alarm.rawValue, $1.memberID) }
        return [alarm]
    }

    private mutating func append(_ kv: KeyValue?, for key: [UInt8], at main: Int64) {
        let sub = changes.last.map { $0.main == main ? $0.sub + 1 : 0 } ?? 0
        let change = Change(key: key, main: main, sub: sub, kv: kv)
        if changesByKey[key] == nil {
            let index = sortedKeys.firstIndex { key.lexicographicallyPrecedes($0) }
            sortedKeys.insert(key, at: index ?? sortedKeys.count)
        }
        changes.append(change)
        changesByKey[key, default: []].append(change)
        revision = main
    }

    private mutating func put(_ request: PutRequest, at main: Int64) throws(V3Error) -> PutResponse
    {
        let old = find(request.key, at: main)
        // A key that the same transaction has deleted and made anew has nothing to keep either.
        let hasKey = old != nil && old?.createRevision != main
        if request.ignoreValue || request.ignoreLease, !hasKey { throw .keyNotFound }
        let kv = KeyValue(
            key: request.key, createRevision: old?.createRevision ?? main, modRevision: main,
            version: (old?.version ?? 0) + 1,
            value: request.ignoreValue ? Array(old?.value ?? []) : request.value,
            lease: request.ignoreLease ? old?.lease ?? 0 : request.lease)
        append(kv, for: request.key, at: main)
        return PutResponse(header: header, prevKv: request.prevKv ? old : nil)
    }

    private mutating func delete(_ request: DeleteRangeRequest, at main: Int64)
        -> DeleteRangeResponse
    {
        let old = keys(in: request.range, at: main)
        for kv in old { append(nil, for: Array(kv.key), at: main) }
        return DeleteRangeResponse(
            header: header, deleted: Int64(old.count), prevKvs: request.prevKv ? old : [])
    }

    // MARK: - Transactions

    private mutating func run(_ request: TxnRequest) throws(V3Error) -> TxnResponse {
        let operations = path(of: request)
        for case .put(let put) in operations {
            if put.ignoreValue || put.ignoreLease, find(put.key, at: revision) == nil {
                throw .keyNotFound
            }
            if put.lease != 0, leases[put.lease] == nil { throw .leaseNotFound }
        }
        for case .range(let range) in operations where range.revision != 0 {
            try checkIsKept(range.revision)
        }
        var after = self
        var response = try after.run(request, comparingWith: self)
        self = after
        response.header = header
        return response
    }

    private func path(of request: TxnRequest) -> [RequestOp] {
        (request.compare.allSatisfy(holds) ? request.success : request.failure).flatMap {
            if case .txn(let nested) = $0 { path(of: nested) } else { [$0] }
        }
    }

    private mutating func run(_ request: TxnRequest, comparingWith before: V3Reference)
        throws(V3Error) -> TxnResponse
    {
        var response = TxnResponse(succeeded: request.compare.allSatisfy(before.holds))
        let main = before.revision + 1
        for operation in response.succeeded ? request.success : request.failure {
            let answer: ResponseOp =
                switch operation {
                case .empty: .empty
                case .range(let request): .range(try range(request))
                case .put(let request): .put(try put(request, at: main))
                case .deleteRange(let request): .deleteRange(delete(request, at: main))
                case .txn(let nested): .txn(try run(nested, comparingWith: before))
                }
            response.responses.append(answer)
        }
        return response
    }

    private func holds(_ compare: Compare) -> Bool {
        let kvs = keys(in: compare.range, at: revision)
        if kvs.isEmpty, compare.target == .value { return false }
        return (kvs.isEmpty ? [KeyValue()] : kvs).allSatisfy { kv in
            let (left, right) = Self.sides(of: compare, for: kv)
            return switch compare.result {
            case .equal: left == right
            case .notEqual: left != right
            case .less: left.lexicographicallyPrecedes(right)
            case .greater: right.lexicographicallyPrecedes(left)
            case .unknown: true
            }
        }
    }

    private static func sides(of compare: Compare, for kv: KeyValue) -> ([Int64], [Int64]) {
        let right: [Int64] =
            switch (compare.target, compare.operand) {
            case (.value, .value(let value)): value.map { Int64($0) }
            case (.value, _): []
            case (.version, .version(let number)), (.create, .createRevision(let number)),
                (.mod, .modRevision(let number)), (.lease, .lease(let number)):
                [number]
            default: [0]
            }
        return switch compare.target {
        case .value: (kv.value.map { Int64($0) }, right)
        case .version: ([kv.version], right)
        case .create: ([kv.createRevision], right)
        case .mod: ([kv.modRevision], right)
        case .lease: ([kv.lease], right)
        case .unknown: (right, right)
        }
    }
}
