package import V3Model

/// The reason why records, leases and alarms do not make a store.
package enum RevisionBuilderError: Error, Equatable, Sendable, CustomStringConvertible {
    case revisionOutOfRange(Int64)
    case recordOutOfOrder(main: Int64, sub: Int64)
    case recordHasOtherRevision(main: Int64, modRevision: Int64)
    case revisionBelowContent(revision: Int64, needed: Int64)
    case invalidLease(id: Int64)
    case tooManyAlarms

    package var description: String {
        switch self {
        case .revisionOutOfRange(let revision):
            "the revision \(revision) is out of range"
        case .recordOutOfOrder(let main, let sub):
            "the record \(main)_\(sub) is out of order"
        case .recordHasOtherRevision(let main, let modRevision):
            "a record of revision \(main) holds a key of revision \(modRevision)"
        case .revisionBelowContent(let revision, let needed):
            "the store is at revision \(revision), but its content reaches \(needed)"
        case .invalidLease(let id):
            "the lease \(String(UInt64(bitPattern: id), radix: 16)) is invalid or appears twice"
        case .tooManyAlarms:
            "there are more than \(AlarmTable.countMax) alarms"
        }
    }
}

/// Makes a version of the store from the content of a file, and checks that content.
///
/// Records that an interrupted compaction has left in etcd's file are dropped. Leases and alarms
/// may come before, between or after the records; `finish` reports their errors.
package struct RevisionBuilder {
    /// Leaves room for more revisions than a store can ever write.
    package static let revisionMax: Int64 = 1 << 62

    /// So many searches wait for memory at the same time.
    private static let groupSize = 16

    private var view = RevisionView()
    private let compactRevision: Int64
    private var last: (main: Int64, sub: Int64) = (0, 0)
    private var error: RevisionBuilderError?

    /// - Parameter compactRevision: -1 if the store was never compacted.
    package init(compactRevision: Int64) { self.compactRevision = compactRevision }

    /// The least revision that `finish` accepts. etcd's file stores none, and means this one.
    package var leastRevision: Int64 { max(1, last.main, compactRevision) }

    /// Records must come in order of revision.
    package mutating func add(_ record: Record) throws(RevisionBuilderError) {
        try add(record, RecordSummary(record))
    }

    /// Adds the records of a batch that has run.
    package mutating func add(_ batch: RecordBatch) throws(RevisionBuilderError) {
        let entries = batch.entries
        for start in stride(from: 0, to: entries.count, by: Self.groupSize) {
            let group = start..<min(start + Self.groupSize, entries.count)
            view.space.prefetch(group.map { entries[$0].record.kv })
            for index in group { try add(entries[index].record, entries[index].summary) }
        }
    }

    private mutating func add(
        _ record: Record, _ summary: RecordSummary
    ) throws(RevisionBuilderError) {
        let main = record.main
        guard (1...Self.revisionMax).contains(main) else { throw .revisionOutOfRange(main) }
        guard let sub = UInt32(exactly: record.sub), (main, record.sub) > last else {
            throw .recordOutOfOrder(main: main, sub: record.sub)
        }
        let (hasKey, modRevision) = (!record.kv.keyBounds.isEmpty, summary.modRevision)
        guard !hasKey || record.isDeletion || modRevision == main else {
            throw .recordHasOtherRevision(main: main, modRevision: modRevision)
        }
        last = (main, record.sub)
        // etcdutl marks a raised revision by a record without a key.
        guard hasKey else {
            if sub == 0 { view.raisedRevision = main }
            return
        }
        record.kv.withKey { key in
            let isDeletion = record.isDeletion
            let (kv, sum) = (record.kv, summary.sum)
            let old =
                if main < compactRevision {
                    view.space.loadCompacted(kv, sub: sub, isDeletion: isDeletion, sum: sum)
                } else if isDeletion {
                    view.space.delete(key, main: main, sub: sub)
                } else {
                    view.space.put(key, main: main, sub: sub, sum: sum) { _ in kv }.old
                }
            let lease = summary.lease
            view.leaseTable.move(key, from: old?.lease ?? 0, to: isDeletion ? 0 : lease)
        }
    }

    package mutating func add(_ lease: Lease) {
        guard lease.id != 0, lease.ttl <= Lease.ttlMax, view.lease(lease.id) == nil else {
            return error = error ?? .invalidLease(id: lease.id)
        }
        view.leaseTable.grant(lease)
    }

    /// Ignores an alarm of an unknown type.
    package mutating func add(_ alarm: AlarmMember) {
        if error == nil { view.alarmTable.raise(alarm) }
        if view.alarms.count > AlarmTable.countMax { error = error ?? .tooManyAlarms }
    }

    package func finish(revision: Int64) throws(RevisionBuilderError) -> RevisionView {
        if let error { throw error }
        guard compactRevision >= -1 else { throw .revisionOutOfRange(compactRevision) }
        guard revision <= Self.revisionMax else { throw .revisionOutOfRange(revision) }
        guard revision >= leastRevision else {
            throw .revisionBelowContent(revision: revision, needed: leastRevision)
        }
        var view = view
        view.revision = revision
        if compactRevision >= 0 { view.space.compact(at: compactRevision) }
        return view
    }
}
