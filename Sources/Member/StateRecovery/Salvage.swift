import Cluster
import Logging
import Platform
import RaftModel
import StateMachine
import Storage
import StorageIO

/// `--rejoin`: replaces a damaged log by one that a member can start from.
///
/// Copies the committed entries between the newest intact snapshot and the first damage into a new
/// log, and keeps the old log beside it. A note in the data dir then keeps the member from voting
/// until it has fetched what it lost (see `Raft+Rejoin`). Its term and vote come from the vote
/// record, because the log may have lost them. Without that record the member cannot rejoin.
///
/// With `--force-new-cluster` the member fetches nothing and owes the others nothing. It keeps all
/// entries before the damage, and needs neither peers nor the vote record.
struct Salvage<IO: FileStorage> {
    private let directory: DataDirectory<IO>
    private let options: Recovery<IO>.Options
    private let metadata: WALMetadata

    static func run(
        _ directory: DataDirectory<IO>, _ options: Recovery<IO>.Options
    ) throws(RecoveryError) {
        try Salvage(directory, options).rebuild()
    }

    /// Returns the members as of the entries that a salvage would keep. Changes no file.
    static func members(
        in directory: DataDirectory<IO>, _ options: Recovery<IO>.Options
    ) throws(RecoveryError) -> KnownMembers {
        let salvage = try Salvage(directory, options)
        let (snapshot, state) = try salvage.newestSnapshot()
        var membership = state.membership
        let (entries, commit) = try salvage.committedEntries(after: snapshot)
        for entry in entries where entry.kind == .confChange && entry.index <= commit {
            _ = try? membership.apply(ConfChange.decode(entry.data))
        }
        return KnownMembers(identity: salvage.metadata, membership: membership)
    }

    private init(
        _ directory: DataDirectory<IO>, _ options: Recovery<IO>.Options
    ) throws(RecoveryError) {
        var found: WALMetadata?
        try Self.scan(directory, within: options.memory) { record in
            if record.type == .metadata, record.isIntact {
                found = try? WALMetadata.decode(record.data)
            }
            return found == nil
        }
        guard let found else {
            throw RecoveryError(
                "etcdserver",
                """
                --rejoin: nothing in \(directory.walPath) identifies the log's member. Remove this \
                member from the cluster and add it again with an empty data dir
                """)
        }
        (self.directory, self.options, metadata) = (directory, options, found)
    }

    /// Whether an earlier start has left the note, but has not replaced the log. That log must not
    /// be loaded: with the note, one that has lost its end would pass for whole.
    static func isInterrupted(_ directory: DataDirectory<IO>) throws(RecoveryError) -> Bool {
        try RecoveryError.disk { () throws(StorageError) in
            guard try directory.has(.rejoining) else { return false }
            return try LogReplacement.isAbandoned(in: directory.walPath, storage: directory.storage)
        }
    }

    private static func scan(
        _ directory: DataDirectory<IO>, from index: UInt64? = nil, endsAtDamage: Bool = false,
        within memory: MemoryCeiling, _ visit: (LogRecord) -> Bool
    ) throws(RecoveryError) {
        do throws(WALError) {
            _ = try LogScan.run(
                directory.walPath, storage: directory.storage, from: index,
                endsAtDamage: endsAtDamage, within: memory, visit)
        } catch {
            if error.isShortage(of: memory) { throw .memoryShortage }
            throw RecoveryError("etcdserver", "--rejoin: \(error)", storage: error.storage)
        }
    }

    private func rebuild() throws(RecoveryError) {
        let (snapshot, state) = try newestSnapshot()
        let (entries, commit) = try committedEntries(after: snapshot)
        try checkPeers(state, entries)
        let promise = try promise()
        let hardState = HardState(
            term: promise.term, vote: promise.vote,
            commit: max(snapshot.index, min(commit, entries.last?.index ?? 0)))
        let (directory, storage) = (directory, directory.storage)
        let tag = "damaged-\(options.unixSeconds)"
        let replacement = LogReplacement(in: directory.walPath, tag: tag, storage: storage)
        try RecoveryError.disk { () throws(StorageError) in
            try replacement.prepare()
            // If the member stops after this, the next start continues even without the flag.
            try directory.leave(.rejoining)
        }
        try replacement.commit(
            metadata, snapshot, hardState, entries, in: directory, options: options.wal)
        let old = replacement.moveOldSegments(to: "\(directory.memberPath)/wal.\(tag)")
        let rest =
            "; the rest comes from the leader, and until then this member does not vote"
        options.logger.notice(
            """
            --rejoin: kept \(entries.count) entries after the snapshot at index \
            \(snapshot.index)\(options.forcesNewCluster ? "" : rest). The damaged log is kept in \
            \(old): remove it when it is no longer needed
            """)
    }

    private func newestSnapshot() throws(RecoveryError) -> (WALSnapshotRecord, MemberState) {
        let (snapshot, loaded) = try Recovery.newestIntactSnapshot(directory, options)
        let state = MemberState(options: options.store)
        try loaded?.restore(into: state, monotonic: options.monotonic, within: options.memory)
        return (snapshot, state)
    }

    /// Returns the committed entries between the snapshot and the first damage, and the highest
    /// commit index there.
    ///
    /// Later entries may have been replaced by lost ones. The leader counts what this member
    /// reports as acknowledged, so it must not report them.
    private func committedEntries(
        after snapshot: WALSnapshotRecord
    ) throws(RecoveryError) -> ([Entry], commit: UInt64) {
        var log = CommittedLog(after: snapshot)
        var fits = true
        try Self.scan(directory, from: snapshot.index, endsAtDamage: true, within: options.memory) {
            record in
            fits = options.memory.admitsCopy(of: record.frameBytes)
            return fits && log.take(record) == nil
        }
        guard fits else { throw .memoryShortage }
        let kept = log.replay.entries.filter { $0.index <= log.commit || options.forcesNewCluster }
        return (kept, log.commit)
    }

    /// Throws if no other member is known, because the lost entries could not be fetched.
    private func checkPeers(_ state: MemberState, _ entries: [Entry]) throws(RecoveryError) {
        guard !options.forcesNewCluster else { return }
        let members = ForcedCluster.members(state.membership.ids, after: entries)
        guard members.allSatisfy({ $0 == metadata.memberID }) else { return }
        throw RecoveryError(
            "etcdserver",
            """
            --rejoin: no intact file in \(directory.memberPath) names another member, so \
            there is no peer to fetch the rest from. Restore this member from a backup (kvd-dump \
            restore), or remove it from its cluster and add it again with an empty data dir. To \
            continue with the writes before the damage, add --force-new-cluster
            """)
    }

    private func promise() throws(RecoveryError) -> (term: UInt64, vote: MemberID) {
        let record = try RecoveryError.disk { () throws(StorageError) in
            try VoteRecord.open(
                directory.votePath, storage: directory.storage, member: metadata.memberID)
        }
        guard let promise = record.recalled else {
            if options.forcesNewCluster { return (1, .none) }
            throw RecoveryError(
                "etcdserver",
                """
                --rejoin: \(directory.votePath) does not record this member's vote, so it could \
                vote twice. Remove it from the cluster and add it again with an empty data dir
                """)
        }
        return promise
    }
}
