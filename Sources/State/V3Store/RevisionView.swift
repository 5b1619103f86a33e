package import V3Model

/// One immutable version of the store. Any thread may read it.
package struct RevisionView: Sendable {
    var space = KeySpace()
    var leaseTable = LeaseTable()
    var alarmTable = AlarmTable()
    package internal(set) var revision: Int64 = 1
    /// The revision of the empty record that `etcdutl snapshot restore --bump-revision` has left,
    /// or 0. etcd keeps and hashes it like a key, for ever. It is no part of `contentHash`.
    var raisedRevision: Int64 = 0

    package init() {}

    /// Makes a store that has lost its keys and all events up to `revision`.
    package init(emptyAt revision: Int64) {
        self.revision = revision
        space.compact(at: revision + 1)
    }

    /// It is -1 before the first compaction.
    package var compactRevision: Int64 { space.history.compactRevision }
    package var keyCount: Int { space.count }
    /// The number of events from the compacted revision on.
    package var eventCount: Int { space.history.end - space.history.start }
    /// The size of the keys and their history.
    package var bytesCount: Int { space.content.bytesCount }
    /// The size that the quota limits. A lease counts as much as in etcd.
    package var quotaBytes: Int { bytesCount + 64 * leaseCount }
    package var alarms: [AlarmMember] { alarmTable.all }
    package var leaseCount: Int { leaseTable.count }
    /// In the order of their IDs as unsigned numbers.
    package var leases: some Sequence<Lease> & Sendable { leaseTable.all }

    /// Covers the records, both revisions, the leases and the alarms. It costs O(1).
    package var contentHash: UInt64 {
        ContentSum.hash(of: [
            space.content.hash, UInt64(bitPattern: revision), UInt64(bitPattern: compactRevision),
            leaseTable.hash, alarmTable.hash,
        ])
    }

    package func hasAlarm(_ type: AlarmType) -> Bool { alarmTable.contains(type) }

    package func lease(_ id: Int64) -> Lease? { leaseTable[id] }

    /// Returns copies of the keys in byte order.
    package func keys(ofLease id: Int64) -> [[UInt8]] { leaseTable.keys(of: id).map(Array.init) }

    /// Returns the keys that are not before `first`, and copies none.
    package func keys(ofLease id: Int64, from first: [UInt8]) -> LeaseKeyCursor {
        leaseTable.keys(of: id, from: first)
    }

    /// Returns the first key that is not before `first`.
    package func firstKey(ofLease id: Int64, from first: [UInt8]) -> [UInt8]? {
        var keys = leaseTable.keys(of: id, from: first)
        return keys.next().map(Array.init)
    }

    /// Costs O(log n).
    package func keyCount(ofLease id: Int64) -> Int { leaseTable.keyCount(of: id) }

    /// Throws what `range` would throw for a read at `revision`.
    package func checkRead(at revision: Int64) throws(V3Error) {
        if hasAlarm(.corrupt) { throw .corrupt }
        if revision > 0 { try checkIsKept(revision) }
    }

    package func range(_ request: RangeRequest) throws(V3Error) -> RangeResponse {
        try checkRead(at: request.revision)
        return RangeQuery(request).response(in: self)
    }

    /// Runs a transaction that has no write in any branch.
    package func read(_ request: TxnRequest) throws(V3Error) -> CommandOutcome {
        guard request.isReadOnly else { throw .invalidArgument("the transaction is not read-only") }
        try checkRead(at: 0)
        var (step, view) = (Step(revision), self)
        guard !request.isShort else { return .ready(.txn(try step.run(request, in: &view))) }
        return try LongCommand.run(.txn(request), in: &view)
    }

    /// Returns the key at `revision`, which is taken as by `keys(in:at:)`.
    package func find(_ key: [UInt8], at revision: Int64 = 0) -> KeyValue? {
        space.find(key, at: revision)
    }

    /// A `revision` of 0 or less means the newest. One that `checkRead` refuses is taken for the
    /// nearest that can be read.
    package func keys(in range: KeyRange, at revision: Int64, isDescending: Bool = false)
        -> KeyCursor
    {
        space.keys(within: Bounds(range), at: revision, isDescending: isDescending)
    }

    /// Costs O(log n), times the number of keys in the range that were created or deleted after
    /// `revision`. It takes `revision` as `keys(in:at:)` does.
    package func count(in range: KeyRange, at revision: Int64) -> Int {
        space.count(within: Bounds(range), at: revision)
    }

    /// Returns this version as a compaction leaves it.
    package func compacted(at revision: Int64) throws(V3Error) -> RevisionView {
        try checkIsKept(revision)
        var view = self
        view.space.compact(at: revision)
        return view
    }

    package var history: HistoryView { HistoryView(history: space.history, revision: revision) }

    package func changes(from revision: Int64) -> ChangeCursor { history.changes(from: revision) }

    /// Visits the revisions from `first` on in which a key of `range` changes, in no order. The
    /// older ones of a very busy key come as one span. It leaves out the compacted revision.
    ///
    /// - Parameter budget: counts keys, and more for each change.
    /// - Returns: the key to go on from, if the budget ends.
    package func visitChanges(
        in range: KeyRange, from first: Int64, budget: inout Int,
        _ visit: (ClosedRange<Int64>) -> Void
    ) -> [UInt8]? {
        // The tree may have dropped the deletions of the compacted revision.
        let horizon = space.history.position(after: max(first - 1, compactRevision))
        var rest: [UInt8]?
        _ = space.tree.allSatisfy(within: Bounds(range)) { slot in
            guard budget > 0 else {
                rest = slot.withKey { Array($0) }
                return false
            }
            budget -= 1 + 4 * space.history.visitChanges(from: horizon, to: slot.position, visit)
            return true
        }
        return rest
    }

    var header: ResponseHeader { ResponseHeader(revision: revision) }

    func checkIsKept(_ revision: Int64) throws(V3Error) {
        if revision > self.revision { throw .futureRevision }
        if revision < compactRevision { throw .compacted }
    }
}
