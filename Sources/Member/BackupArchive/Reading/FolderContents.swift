import Cluster
import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// The files of a folder, and the history that they belong to.
struct FolderContents<IO: FileStorage> {
    enum Kinship {
        /// Both have the same entries at a common index.
        case proven
        /// They have no entry in common, and nothing contradicts one history.
        case plausible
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
        owner =
            folder.owner
            ?? files.reduce(nil) { $0 ?? folder.header($1) }
            .map { WALMetadata(memberID: $0.member, clusterID: $0.cluster) }
            ?? WALMetadata(memberID: .none, clusterID: ClusterID(0))
        for file in files.reversed() where file.kind == .log {
            guard let reader = try? EntryReader(file, in: folder) else { continue }
            (label, isLabelled) = (reader.label, true)
            return
        }
        guard let memory, let snapshot = stretches.last?.snapshots.last else { return }
        let loaded = try? LoadedSnapshot.read(
            folder.path(of: snapshot), storage: folder.storage, within: memory)
        label.history = loaded?.image.history ?? .inherited
    }

    var history: ClusterHistory { label.history }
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
        // One failed read must not hide a difference.
        if let agrees = (try? agrees(with: other)) ?? (try? agrees(with: other)) {
            return agrees ? .proven : .refuted
        }
        let isInOrder = end.index <= other.end.index ? leads(to: other) : other.leads(to: self)
        let hasDeparted = departs(from: other) || other.departs(from: self)
        return isNamedAlike && isInOrder && !hasDeparted ? .plausible : .refuted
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
    private func leads(to other: Self) -> Bool {
        guard let next = other.files.first(where: { $0.end.index >= end.index }),
            end.revision <= next.end.revision, end.storeIndex <= next.end.storeIndex
        else { return false }
        guard let own = files.last.flatMap(folder.header), let later = other.folder.header(next)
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
