import Platform
import RaftModel
import Storage
import StorageIO

/// A first segment as a restore writes it, on which no member has taken part in a cluster.
///
///     by etcdutl     an entry for each member, in term 1 │ hard state │ snapshot record
///     by kvd-dump    snapshot record │ hard state, in the snapshot's term
///
/// The first start repeats the hard state.
struct RestoredLog {
    let snapshot: SnapshotName
    /// Whether segments follow that do not continue it.
    let hasOtherSegments: Bool
    /// Whether a member has started on this very log, and not only on one of an equal restore.
    let wasStarted: Bool

    /// Returns nil for any other log, after its first few records.
    init?(
        _ walPath: String, storage: some FileStorage, within memory: MemoryCeiling
    ) throws(RecoveryError) {
        var (named, state, hasEntries) = (WALSnapshotRecord.none, HardState.empty, false)
        var stateCount = 0
        let scan = try LogScan.survey(
            walPath, storage: storage, endsAtDamage: true, within: memory
        ) { record in
            guard record.segment.sequence == 0 else { return false }
            switch record.type {
            case .crc, .metadata: break
            case .snapshot: named = (try? WALSnapshotRecord.decode(record.data)) ?? .none
            case .state:
                state = (try? HardState.decode(record.data)) ?? .empty
                stateCount += 1
            case .entry:
                hasEntries = true
                return named.index == 0 && record.isByEtcdRestore
            }
            return true
        }
        guard let scan, !scan.isCutShort, scan.cut == nil, let first = scan.segments.first,
            !scan.damage.contains(where: { $0.file == "\(walPath)/\(first.name)" }),
            named.index > 0, state.commit == named.index, state.term == named.term,
            hasEntries == (first.writer != .kvd)
        else { return nil }
        snapshot = SnapshotName(
            term: named.term, index: named.index, format: hasEntries ? .etcd : .kvd)
        (hasOtherSegments, wasStarted) = (!scan.damage.isEmpty, stateCount > 1)
    }
}

extension LogRecord {
    fileprivate var isByEtcdRestore: Bool {
        (try? EntryView(data)).map { $0.kind == .confChange && $0.term == 1 } ?? false
    }
}
