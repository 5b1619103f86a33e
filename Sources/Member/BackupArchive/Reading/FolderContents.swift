import Cluster
import Platform
import RaftModel
import StateMachine
import Storage
import StorageIO

/// The files of a folder, and the history that they belong to.
struct FolderContents<IO: FileStorage> {
    enum Kinship: Hashable {
        /// Both have the same entries at a common index.
        case proven
        /// They have no entry in common, and nothing contradicts one history.
        case plausible
        /// Like `plausible`, but a read error may hide a contradiction.
        case unread(String)
        case refuted
    }

    let folder: ArchiveFolder<IO>
    /// There is at least one.
    let files: [ArchiveFile]
    let stretches: [ArchiveStretch<IO>]
    /// The logs that follow a missing file.
    let strays: [ArchiveFile]
    /// The last point of any file, also if it cannot be restored.
    let end: ArchivePoint
    let owner: WALMetadata
    private(set) var label = ArchiveLabel()
    /// False if no log can be read. `history` is then unknown, unless a snapshot was loaded.
    private(set) var isLabelled = false
    private var reads = RepeatedReads()

    /// The clocks of two members may differ by so many nanoseconds.
    private static var skewMax: Int64 { 2_000_000_000 }

    /// Returns nil for a folder without files.
    ///
    /// - Parameter memory: for loading a snapshot for its history if there is no label. With nil,
    ///   none is loaded.
    init?(_ folder: ArchiveFolder<IO>, loadingWithin memory: MemoryCeiling?) throws(BackupError) {
        let files = try folder.files()
        guard var end = files.last?.end else { return nil }
        end.time = files.reduce(0) { max($0, $1.end.time) }
        (self.folder, self.files, self.end) = (folder, files, end)
        (stretches, strays) = ArchiveStretch.all(of: files, in: folder)
        var reads = RepeatedReads()
        owner =
            folder.owner
            ?? files.reduce(nil) { $0 ?? reads.header(of: $1, in: folder) }
            .map { WALMetadata(memberID: $0.member, clusterID: $0.cluster) }
            ?? WALMetadata(memberID: .none, clusterID: ClusterID(0))
        self.reads = reads
        for file in files.reversed() where file.kind == .log {
            guard let reader = self.reads.open(file, in: folder) else { continue }
            (label, isLabelled) = (reader.label, true)
            return
        }
        guard let memory, let snapshot = stretches.last?.snapshots.last else { return }
        label.history = self.reads.history(of: snapshot, in: folder, within: memory) ?? .inherited
    }

    var history: ClusterHistory { label.history }
    /// A read error that may have hidden the label.
    var readFailure: String? { reads.failure }
    /// The retention does not change it.
    var beganAt: Int64 { folder.createdAt ?? files[0].end.time }

    // MARK: Comparing

    /// A name does not settle it: a data dir that is replaced by an earlier copy keeps its name.
    func kinship(with other: Self) -> Kinship {
        let isNamedAlike = history.mayBe(other.history)
        // An earlier kvd writes no label, whatever its cluster's history is.
        guard owner.clusterID == other.owner.clusterID,
            isNamedAlike || history == .inherited || other.history == .inherited
        else { return .refuted }
        var reads = reads
        if let agrees = reads.attempt({ () throws(BackupError) in try agrees(with: other) }) {
            return agrees ? .proven : .refuted
        }
        let isInOrder =
            end.index <= other.end.index ? leads(to: other, &reads) : other.leads(to: self, &reads)
        let hasDeparted = departs(from: other) || other.departs(from: self)
        guard isNamedAlike, isInOrder, !hasDeparted else { return .refuted }
        return (reads.failure ?? other.readFailure).map(Kinship.unread) ?? .plausible
    }

    private func departs(from other: Self) -> Bool {
        owner.memberID == other.owner.memberID && label.departedIndex == other.end.index
            && beganAt > other.beganAt
    }

    /// Compares the last two logs that overlap. Returns nil if they share no entry with data.
    private func agrees(with other: Self) throws(BackupError) -> Bool? {
        var (ours, theirs) = (files.filter(\.hasEntries), other.files.filter(\.hasEntries))
        while let own = ours.last, let file = theirs.last {
            let (ownFirst, otherFirst) = (own.firstIndex ?? 0, file.firstIndex ?? 0)
            if max(ownFirst, otherFirst) <= min(own.end.index, file.end.index) {
                var reader = try EntryReader(own, in: folder)
                var counterpart = try EntryReader(file, in: other.folder)
                if let agrees = try reader.agrees(with: &counterpart) { return agrees }
            }
            if ownFirst >= otherFirst { ours.removeLast() } else { theirs.removeLast() }
        }
        return nil
    }

    /// Within one history, terms, revisions and times never fall as the index rises.
    private func leads(to other: Self, _ reads: inout RepeatedReads) -> Bool {
        guard let next = other.files.first(where: { $0.end.index >= end.index }),
            end.revision <= next.end.revision, end.storeIndex <= next.end.storeIndex
        else { return false }
        guard let last = files.last, let own = reads.header(of: last, in: folder),
            let later = reads.header(of: next, in: other.folder)
        else { return true }
        guard own.index < later.index else { return own.contentHash == later.contentHash }
        // Beside etcd, where histories have no names, the cluster's time stands still.
        let isEarlier =
            history.name == nil
            ? end.time - Self.skewMax <= max(later.createdAt, next.end.time)
            : own.clusterTime <= later.clusterTime
        return own.term <= later.term && isEarlier
    }
}
