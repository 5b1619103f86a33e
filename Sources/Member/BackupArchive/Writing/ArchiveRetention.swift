import Cluster
import RaftModel
import Storage
import StorageIO

/// `--wal-archive-retention`: removes the files that no recent time of a member's history needs.
/// The folders of other histories stay, unless this one has replaced them.
struct ArchiveRetention<IO: FileStorage> {
    let archive: String
    let owner: WALMetadata
    /// Whether files stay that the operator's command has not sent.
    let keepsUnsent: Bool
    let storage: IO

    /// Returns the number of removed files. Nothing goes before one of the member's own folders
    /// reaches back to the cutoff.
    ///
    /// - Parameter current: the member's folder. A full volume can keep it from beginning one.
    /// - Parameter since: the time of this process's first pass, which no file may have yet.
    func prune(
        before cutoff: Int64, now: Int64, since: Int64, of history: ClusterHistory,
        writing current: String?
    ) throws(BackupError) -> Int {
        let (all, hasUnreadFolder) = try readFolders()
        let tree = HistoryTree(all)
        let newest =
            all.first { $0.folder.name == current }
            ?? all.last { $0.folder.isOf(owner) && $0.history.mayBe(history) }
        guard let newest, let line = tree.history(of: newest) else { return 0 }
        // The current folder may be of another history than the one that was found in its place.
        if hasUnreadFolder, let current, newest.folder.name != current { return 0 }
        let folders = line.folders.filter { $0.folder.isOf(owner) }
        let leap = ClockDoubt.leap(in: folders.flatMap(\.files).map(\.end.time) + [since], now: now)
        let cutoff = max(0, cutoff) - leap
        // An unread folder may show that an ancestor went on, or has another child.
        let isUnsure = hasUnreadFolder || tree.readFailure != nil
        for own in folders.reversed() {
            let isNewest = own.folder.name == newest.folder.name
            if isUnsure, !isNewest, own.kinship(with: newest) != .proven { continue }
            guard let base = base(of: own, cutoff, now: now) else { continue }
            // The last log names the folder's history.
            let label = own.files.last { $0.kind == .log }
            let old = own.files.prefix { $0.end != base.end }.filter { $0 != label }
            let ancestors = isUnsure ? [] : supersededFolders(before: line, tree)
            let others = (predecessors(of: own, in: line) + ancestors).filter {
                $0.folder.name != current && $0.end.time < cutoff && sent($0) == $0.files
                    && $0.isLabelled && !$0.folder.isLocked
            }
            guard !old.isEmpty || !others.isEmpty else { return 0 }
            try own.folder.check(base)
            // The own files go last, because they prove that the others are of this history.
            for other in others {
                try remove(other.files, from: other.folder)
                other.folder.removeRest()
            }
            try remove(old, from: own.folder)
            return others.reduce(old.count) { $0 + $1.files.count }
        }
        return 0
    }

    private func readFolders() throws(BackupError) -> ([FolderContents<IO>], hasUnread: Bool) {
        var (all, hasUnread) = ([FolderContents<IO>](), false)
        for folder in try ArchiveFolder.all(in: archive, storage) {
            do throws(BackupError) {
                // A server has no memory to spare for the snapshots of other folders.
                guard let found = try FolderContents(folder, loadingWithin: nil) else { continue }
                all.append(found)
                if !found.isLabelled, found.files.contains(where: { $0.kind == .log }) {
                    hasUnread = true
                }
            } catch {
                hasUnread = true
            }
        }
        return (all, hasUnread)
    }

    /// Returns the snapshot from which the cutoff is restored.
    private func base(of contents: FolderContents<IO>, _ cutoff: Int64, now: Int64) -> ArchiveFile?
    {
        // A clock that was behind dates a snapshot before the files that precede it.
        sent(contents).prefix { $0.end.time <= cutoff || $0.end.time > now }
            .last { $0.kind == .snapshot && $0.end.time <= cutoff }
    }

    /// Returns the files before the first one that waits for the command.
    private func sent(_ contents: FolderContents<IO>) -> [ArchiveFile] {
        guard keepsUnsent else { return contents.files }
        let (logs, snapshots) = (contents.folder.sent(.log), contents.folder.sent(.snapshot))
        return Array(contents.files.prefix { ($0.kind == .log ? logs : snapshots).covers($0) })
    }

    /// Returns the folders that are known to lead to `own`.
    private func predecessors(
        of own: FolderContents<IO>, in line: ArchivedHistory<IO>
    ) -> [FolderContents<IO>] {
        // A name is no proof, because a copy of a data dir has it, too.
        line.folders.filter {
            $0.folder.name != own.folder.name && $0.end.index <= own.end.index
                && $0.kinship(with: own) == .proven
        }
    }

    /// Returns the folders of the histories that were given up for `line`.
    private func supersededFolders(
        before line: ArchivedHistory<IO>, _ tree: HistoryTree<IO>
    ) -> [FolderContents<IO>] {
        var (found, child) = ([FolderContents<IO>](), line)
        for parent in tree.ancestors(of: line) {
            // A restore with other ids can be a test, whose source is only down for a while.
            let isSuccessor = child.cluster == parent.cluster || child.history.origin == .recovered
            guard isSuccessor, tree.isSuperseded(parent), tree.children(of: parent).count == 1
            else { break }
            found += parent.folders
            child = parent
        }
        return found
    }

    /// Snapshots go first. Readers ignore the logs before a folder's first snapshot, so a power
    /// failure leaves no hole. The last log goes last, because it names the folder's history.
    private func remove(_ old: [ArchiveFile], from folder: ArchiveFolder<IO>) throws(BackupError) {
        let logs = old.filter { $0.kind == .log }
        let steps = [old.filter { $0.kind == .snapshot }[...], logs.dropLast(), logs.suffix(1)]
        for files in steps where !files.isEmpty {
            do throws(StorageError) {
                for file in files { try storage.remove(folder.path(of: file)) }
                try storage.syncDirectory(folder.path)
            } catch {
                // Another member is pruning the same folder.
                if error.isMissing { return }
                throw BackupError("\(error)")
            }
        }
    }
}
