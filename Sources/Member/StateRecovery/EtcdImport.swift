import Cluster
package import EtcdFiles
package import Platform
import RaftModel
package import StateMachine
import Storage
import TextFormats
import V3Store
package import StorageIO

/// Decides what becomes of the v3 data that an etcd 3 has left in a data dir, and loads them.
///
///     etcd's database     everything up to its consistent index, C
///     snapshot            the v2 state up to its index, S; it has no v3 state
///     log                 v3 entries in (C, S] are applied here, and later ones by the start
///
/// The log after C also shows whether a kvd has continued the cluster without them: see
/// `EtcdAdoption`. Changes no file and takes no lock.
package struct EtcdImport {
    package enum Fate: Equatable, Sendable {
        /// Neither the database nor the log has v3 data.
        case noData
        case imported
        /// They stay in etcd's files, and are not served.
        case abandoned
    }

    /// The snapshot from which the state is loaded.
    package struct Base {
        package var index: UInt64
        /// Whether a kvd wrote it.
        package var isOwn: Bool

        package init(index: UInt64, isOwn: Bool) { (self.index, self.isOwn) = (index, isOwn) }
    }

    package let fate: Fate
    package let databasePath: String
    /// nil if it is unreadable.
    package let database: EtcdDatabase?
    /// The last entry before the data were abandoned, if they can still be loaded up to it.
    package private(set) var lastIndexWithData: UInt64?
    /// Whether the log has the entry by which the cluster continues the data.
    let isAdopted: Bool
    private let base: Base
    private let walPath: String
    private let missed: [Entry]

    /// False if a snapshot's state shows that the question is settled.
    package static func isOpen(for state: MemberState) -> Bool {
        !state.v3.isOn && state.clusterVersion.map(ClusterVersion.isOfEtcd3) != false
    }

    /// Throws if only a log is there, and its v3 entries need the data dir. A start would skip
    /// them, and serve an empty store with auth off.
    package static func checkLogIsNotAlone(
        memberPath: String, walPath: String, _ storage: some FileStorage,
        within memory: MemoryCeiling
    ) throws(RecoveryError) {
        do throws(StorageError) {
            guard try storage.kind(of: memberPath) == nil else { return }
        } catch {
            // The start reports a dir that it cannot enter.
            if error.isDenied { return }
            throw RecoveryError("etcdmain", "\(error)")
        }
        var sign: EtcdLogSign?
        try LogScan.survey(walPath, storage: storage, decodes: true, within: memory) { record in
            guard record.isIntact, record.type == .entry, let entry = try? Entry.decode(record.data)
            else { return true }
            // A version of 2.x can precede an upgrade to etcd 3.
            if case .v2 = LogCommand(entry.data) { return true }
            sign = EtcdLogSign(entry)
            return sign == nil
        }
        guard sign == .v3Write || sign == .adopted else { return }
        throw RecoveryError(
            "etcdmain",
            """
            the log in \(walPath) is from a cluster of etcd 3, whose v3 data need the missing \
            \(memberPath). Correct --data-dir. If that dir is lost, replace the member, or restore \
            a backup
            """)
    }

    /// Returns nil if `snapPath` has no database. Throws if v3 data may be there and cannot be
    /// read.
    package init?(
        snapPath: String, walPath: String, after base: Base, storage: some FileStorage,
        within memory: MemoryCeiling
    ) throws(RecoveryError) {
        guard let (path, found) = try Self.newestDatabase(in: snapPath, base, storage) else {
            return nil
        }
        (databasePath, database, self.base) = (path, try? found.get(), base)
        let index = database?.consistentIndex ?? 0
        let log = try LogSurvey(walPath, after: index, base: base, storage, memory)
        (missed, isAdopted, self.walPath) = (log.missed, log.decision == .adopted, walPath)
        let hasData = database?.hasV3Data != false || log.hasV3Writes
        // Only a kvd before 0.3 makes a snapshot without the v3 data, and then releases their log.
        if log.decision == .abandoned || (base.isOwn && !log.reachesBase) {
            fate = hasData ? .abandoned : .noData
            if hasData, database != nil, log.isWholeUpToDecision {
                lastIndexWithData = log.decisionIndex - 1
            }
            return
        }
        if case .failure(let error) = found { throw Self.refusal(error, path) }
        guard log.reachesBase || database?.hasV3Data == false else {
            throw Self.refusal(
                "\(path) ends at index \(index), but the log starts only at index \(base.index)",
                path)
        }
        fate = hasData || log.decision == .adopted ? .imported : .noData
    }

    /// Puts the v3 data into `state`, which is that of the snapshot. Blocks.
    ///
    /// - Parameter progress: see `DatabaseContents.init`.
    package func load(
        into state: MemberState, storage: some FileStorage,
        within memory: MemoryCeiling, progress: DatabaseContents.Progress
    ) throws(RecoveryError) {
        let contents: DatabaseContents
        do throws(EtcdDatabaseError) {
            contents = try DatabaseContents(
                databasePath, storage: storage, within: memory, progress: progress)
        } catch {
            throw Self.refusal(error, databasePath)
        }
        // A running etcd may have advanced the database since the first look.
        let index = contents.consistentIndex
        let (keys, doubts) = try rewound(contents, storage, memory)
        for doubt in doubts { state.etcdReplay.note(doubt.kind, at: doubt.index) }
        let view = contents.view(after: base.index, keys: keys)
        let lacking = missed.filter { $0.index > index }
        do { try state.importEtcdData(view, missed: lacking, within: memory) } catch {
            throw .memoryShortage
        }
    }

    private typealias Rewound = (keys: RevisionView, doubts: [EtcdDoubt])

    /// Reads the log before the database's index only if the entries after it leave a doubt.
    private func rewound(
        _ contents: DatabaseContents, _ storage: some FileStorage, _ memory: MemoryCeiling
    ) throws(RecoveryError) -> Rewound {
        func read(from index: UInt64?) throws(RecoveryError) -> Rewound {
            var rewind = EtcdRewind(databaseIndex: contents.consistentIndex)
            try LogScan.survey(
                walPath, storage: storage, from: index, decodes: true, within: memory
            ) { record in
                guard record.isIntact, record.type == .entry,
                    let entry = try? Entry.decode(record.data)
                else { return true }
                return rewind.read(entry)
            }
            return rewind.rewind(contents.keys)
        }
        guard contents.mayBeAheadOfIndex else { return (contents.keys, []) }
        let result = try read(from: contents.consistentIndex)
        return result.doubts.isEmpty ? result : try read(from: nil)
    }

    /// etcd renames a leader's database to `db` only after the log names its snapshot.
    private static func newestDatabase(
        in snapPath: String, _ base: Base, _ storage: some FileStorage
    ) throws(RecoveryError) -> (String, Result<EtcdDatabase, EtcdDatabaseError>)? {
        func read(_ name: String) -> (String, Result<EtcdDatabase, EtcdDatabaseError>) {
            let path = "\(snapPath)/\(name)"
            return (
                path,
                Result { () throws(EtcdDatabaseError) in try EtcdDatabase(path, storage: storage) }
            )
        }
        let names = try RecoveryError.disk { () throws(StorageError) in
            try storage.kind(of: snapPath) == .directory ? try storage.list(snapPath) : []
        }
        // The imported one is needed again if kvd's first snapshot is damaged.
        let sources = [EtcdDatabaseName.current, .imported].map(\.rawValue)
            .filter { !DatabasePlaceholder.exists(at: "\(snapPath)/\($0)", storage) }
        guard let own = sources.first(where: names.contains).map(read) else { return nil }
        let ownIndex = (try? own.1.get().consistentIndex) ?? 0
        let received = names.last { name in
            guard name.hasSuffix(".snap.db"), let index = UInt64(name.dropLast(8), radix: 16) else {
                return false
            }
            return index > ownIndex && index <= base.index
        }
        return received.map(read) ?? own
    }

    private static func refusal(_ error: EtcdDatabaseError, _ path: String) -> RecoveryError {
        switch error {
        case .memoryShortage: .memoryShortage
        case .storage(let cause): refusal("\(error)", path, cause: cause)
        case .damaged, .changing: refusal("\(error)", path)
        }
    }

    private static func refusal(_ problem: String, _ path: String, cause: StorageError? = nil)
        -> RecoveryError
    {
        RecoveryError(
            "etcdserver",
            """
            \(problem.withFullStop) kvd refuses to start without etcd's v3 data. Restore a \
            snapshot with `kvd-dump restore`, or remove this member from its cluster and add it \
            again with an empty data dir. If only the v2 API was in use, move \(path) out of the \
            data dir
            """, storage: cause)
    }
}

/// Reads the log after etcd's database, up to the entry that decides on its data.
private struct LogSurvey {
    /// `.adopted`, `.abandoned` or nil.
    private(set) var decision: EtcdLogSign?
    private(set) var hasV3Writes = false
    /// The v3 entries between the database and the snapshot.
    private(set) var missed: [Entry] = []
    private(set) var decisionIndex: UInt64 = 0
    private let firstIndex: UInt64
    /// The log has all entries from `firstIndex` up to before this one.
    private var nextIndex: UInt64
    private let base: EtcdImport.Base

    var reachesBase: Bool { nextIndex > base.index }
    var isWholeUpToDecision: Bool { decision != nil && nextIndex > decisionIndex }

    init(
        _ walPath: String, after index: UInt64, base: EtcdImport.Base, _ storage: some FileStorage,
        _ memory: MemoryCeiling
    ) throws(RecoveryError) {
        (firstIndex, nextIndex, self.base) = (index + 1, index + 1, base)
        try LogScan.survey(walPath, storage: storage, from: index, decodes: true, within: memory) {
            take($0)
        }
    }

    /// Returns whether further records can change the result.
    private mutating func take(_ record: LogRecord) -> Bool {
        guard record.isIntact else { return true }
        if record.type == .state, decision != nil {
            return (try? HardState.decode(record.data).commit) ?? 0 < decisionIndex
        }
        guard record.type == .entry, let entry = try? Entry.decode(record.data) else { return true }
        // An entry replaces those from its index on.
        if entry.index <= decisionIndex { (decision, decisionIndex) = (nil, 0) }
        while let last = missed.last, last.index >= entry.index { missed.removeLast() }
        guard entry.index >= firstIndex, decision == nil else { return true }
        if entry.index <= nextIndex {
            nextIndex = entry.index + 1
        } else if base.isOwn, !reachesBase {
            return false
        }
        switch EtcdLogSign(entry) {
        case nil: break
        case .v3Write?:
            hasV3Writes = true
            if entry.index <= base.index { missed.append(entry) }
        case let sign?: (decision, decisionIndex) = (sign, entry.index)
        }
        return true
    }
}
