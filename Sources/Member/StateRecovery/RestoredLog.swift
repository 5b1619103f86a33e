import Platform
import RaftModel
import StateMachine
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
    private let walPath: String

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
        self.walPath = walPath
    }

    /// Throws unless the rest of the restore is beside this log.
    func checkIsWhole(in memberPath: String, storage: some FileStorage) throws(RecoveryError) {
        let snapPath = "\(memberPath)/snap"
        let problem = try RecoveryError.disk { () throws(StorageError) in
            try findProblem(snapPath: snapPath, markPath: "\(memberPath)/mark", storage)
        }
        guard let problem else { return }
        throw RecoveryError(
            partialRestore: """
                \(problem). Remove both \(snapPath) and the log in \(walPath), and copy the \
                restored snap and wal there again
                """)
    }

    private func findProblem(
        snapPath: String, markPath: String, _ storage: some FileStorage
    ) throws(StorageError) -> String? {
        if hasOtherSegments {
            return "\(walPath) has a restored log beside segments of another log"
        }
        guard snapshot.format == .etcd else { return nil }
        // Without its database, etcd's restore gives an empty store with auth off.
        let databases = EtcdDatabaseName.all(in: snapPath, storage)
        guard !databases.contains(.current) else { return nil }
        let (file, database) = (
            "\(snapPath)/\(snapshot)", EtcdDatabaseName.current.path(in: snapPath)
        )
        if try storage.kind(of: file) == nil {
            return "the log is from a restore, but \(file) is missing"
        }
        if DatabasePlaceholder.exists(at: database, storage),
            try CommitMark.look(at: markPath, storage: storage)?.values.commit ?? 0 > snapshot.index
        {
            return "the log is from a restore, but \(database) is not"
        }
        guard databases.isEmpty, !wasStarted else { return nil }
        return "the log is from a restore, but \(database) is missing"
    }

    /// Whether the dir has the mark of an earlier run, which does not hold for this log.
    func replacesMark(
        in memberPath: String, storage: some FileStorage, within memory: MemoryCeiling
    ) throws(RecoveryError) -> Bool {
        let mark = try RecoveryError.disk { () throws(StorageError) in
            try storage.kind(of: "\(memberPath)/mark")
        }
        guard mark != nil, snapshot.format == .kvd else { return mark != nil }
        // A log of --rejoin can have the records of a restore, but a running cluster's snapshot.
        let snapshots = SnapshotDirectory("\(memberPath)/snap", storage: storage)
        let image = try snapshots.loadIfIntact(snapshot, within: memory)?.image
        return image?.hasOnlyUnstartedMembers ?? false
    }
}

extension LogRecord {
    fileprivate var isByEtcdRestore: Bool {
        (try? EntryView(data)).map { $0.kind == .confChange && $0.term == 1 } ?? false
    }
}
