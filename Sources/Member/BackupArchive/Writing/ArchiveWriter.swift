import Cluster
import RaftModel
import Storage
import StorageIO

/// Copies a member's committed entries from its log into its folder of an archive. It blocks, and
/// is used by one thread.
final class ArchiveWriter<IO: FileStorage> {
    enum Outcome: Equatable {
        case wrote(ArchiveFile)
        case unchanged
        /// The archive has no state that the log continues. `begin` has to write one.
        case needsSnapshot(reason: String?)
    }

    private let archive: String
    private let walPath: String
    private let owner: WALMetadata
    private let storage: IO
    /// Whether a command sends the files away.
    private let isSent: Bool
    private var continuesFolder = true
    private var hasCreatedArchive = false
    private(set) var folder: ArchiveFolder<IO>?
    /// Keeps a copy of this member out of the folder.
    private var lock: IO.File?
    /// The file that the next one continues.
    private var last: ArchiveFile?
    /// The folder's history and departure, and whether a file since `begin` has them.
    private var label = ArchiveLabel()
    private var isLabelled = false
    /// The last two logs in a row without entries, and the checksum that they share.
    private var idle: (files: [ArchiveFile], checksum: UInt64)?
    /// The first folder that has vanished and not returned, and its last entry.
    private(set) var vanished: (name: String, index: UInt64)?
    private var cursor: LogCursor<IO>?
    /// The time and the size of the newest snapshot, and the size of the entries after it.
    private var snapshot = (time: Int64(0), fileBytes: 0, logBytes: 0)

    init(_ archive: String, walPath: String, of owner: WALMetadata, isSent: Bool, _ storage: IO) {
        (self.archive, self.walPath, self.owner) = (archive, walPath, owner)
        (self.isSent, self.storage) = (isSent, storage)
    }

    /// Archives the entries and times up to the mark.
    func append(through mark: ArchiveMark) throws(BackupError) -> Outcome {
        if let folder, let last, (try? storage.kind(of: folder.path(of: last))) == nil {
            // The volume was unmounted or emptied.
            vanished = vanished ?? (folder.name, last.end.index)
            close()
        }
        if let folder, last == nil, (try? storage.kind(of: folder.path)) == nil { close() }
        if folder != nil, !label.history.mayBe(mark.history) { abandonFolder() }
        let gap = folder == nil ? try open(for: mark) : nil
        guard let folder, let last else { return .needsSnapshot(reason: gap) }
        label.history = mark.history
        label.stamps = mark.stamps.filter { $0.index >= last.end.index }
        guard mark.point.index > last.end.index else {
            return try appendLabel(at: mark, after: last, in: folder)
        }
        let file = ArchiveFile(end: mark.point, firstIndex: last.end.index + 1)
        var reader = cursor.take() ?? LogCursor(walPath, storage: storage)
        let wanted = log(upTo: mark).request(from: last.end.index + 1, bytesMax: .max)
        let encoder = EntryEncoder(mark.header, label)
        if let gap = try Self.copy(wanted, from: &reader, through: encoder, to: file, in: folder) {
            if case .shortage = gap.error { throw BackupError("\(gap.error)") }
            self.last = nil
            return .needsSnapshot(reason: "entry \(gap.index) cannot be archived: \(gap.error)")
        }
        cursor = reader
        (self.last, isLabelled, idle) = (file, true, nil)
        snapshot.logBytes += encoder.entryBytes
        return .wrote(file)
    }

    /// Writes a log without entries, which names a snapshot's history or records an idle time.
    private func appendLabel(
        at mark: ArchiveMark, after last: ArchiveFile, in folder: ArchiveFolder<IO>
    ) throws(BackupError) -> Outcome {
        var (end, label) = (last.end, label)
        end.time = max(end.time, label.stamps.last?.time ?? 0)
        guard mark.point.index == end.index, !isLabelled || end != last.end else {
            return .unchanged
        }
        label.entryChecksum = idle?.checksum ?? log(upTo: mark).checksum(at: end.index)
        let file = ArchiveFile(end: end, firstIndex: end.index + 1)
        var bytes: [UInt8]? = try EntryEncoder(mark.header, label).piece(isLast: true)
        _ = try folder.write(file) { bytes.take() }
        // The first and the newest file say all about an idle time.
        var files = idle?.files ?? []
        if files.count == 2, let old = files.popLast(), !isSent || folder.sent(.log).covers(old) {
            try? storage.remove(folder.path(of: old))
        }
        (self.last, isLabelled, idle) = (file, true, (files + [file], label.entryChecksum))
        return .wrote(file)
    }

    /// Returns the entry that the log cannot supply, or nil if the file is written.
    private static func copy(
        _ wanted: LogCursor<IO>.Request, from reader: inout LogCursor<IO>,
        through encoder: EntryEncoder, to file: ArchiveFile, in folder: ArchiveFolder<IO>
    ) throws(BackupError) -> (index: UInt64, error: LogCursorError)? {
        var pass: LogCursor<IO>.Pass
        do { pass = try reader.pass(wanted) } catch { return (wanted.indices.lowerBound, error) }
        var gap: LogCursorError?
        do throws(BackupError) {
            _ = try folder.write(file) { () throws(BackupError) in
                guard !pass.isAtEnd else { return nil }
                do throws(LogCursorError) { try reader.advance(&pass, encoder.add) } catch {
                    gap = error
                    throw BackupError("\(error)")
                }
                return try encoder.piece(isLast: pass.isAtEnd)
            }
        } catch {
            guard let gap else { throw error }
            return (pass.next, gap)
        }
        return nil
    }

    /// Writes the snapshot from which the following entries are archived.
    func begin(
        at mark: ArchiveMark, _ pieces: () throws(BackupError) -> [UInt8]?
    ) throws(BackupError) -> ArchiveFile {
        let folder = if let folder { folder } else { try createFolder(now: mark.header.createdAt) }
        let file = mark.snapshotFile
        label.history = mark.history
        noteSnapshot(file, bytes: try folder.write(file, pieces))
        (last, isLabelled, idle) = (file, false, nil)
        return file
    }

    /// Records a snapshot that was written into `folder`.
    func noteSnapshot(_ file: ArchiveFile, bytes: Int) {
        snapshot = (file.end.time, bytes, 0)
    }

    /// Whether a new snapshot is due, which keeps a restore short and lets old files go.
    func wantsSnapshot(now: Int64, ageMax: Int64) -> Bool {
        last == nil || abs(now - snapshot.time) >= ageMax
            || snapshot.logBytes >= max(256 << 20, 8 * snapshot.fileBytes)
    }

    /// Leaves the folder, because the member's state has been replaced by one that does not
    /// continue it.
    func abandonFolder() {
        close()
        (continuesFolder, vanished, label) = (false, nil, ArchiveLabel())
    }

    private func close() { (folder, lock, last, cursor, idle) = (nil, nil, nil, nil, nil) }

    private func log(upTo mark: ArchiveMark) -> LogComparison<IO> {
        LogComparison(walPath: walPath, mark: mark, storage: storage)
    }

    // MARK: Folders

    /// Continues this member's newest folder if its log does. Returns why entries stay unarchived.
    private func open(for mark: ArchiveMark) throws(BackupError) -> String? {
        // A directory that vanishes later may be on a volume that comes back.
        if !hasCreatedArchive {
            try BackupError.catching { () throws(StorageError) in
                try storage.createDirectories(archive)
            }
            hasCreatedArchive = true
        }
        let folders = try ArchiveFolder.all(in: archive, storage)
            .filter { $0.isOf(owner) }
        // A failed first snapshot leaves a folder without files, and can leave a large part.
        let unused = Set(folders.filter { (try? $0.files()) == [] && !$0.isLocked }.map(\.name))
        for folder in folders where unused.contains(folder.name) { folder.removeRest() }
        var gap: String?
        for folder in folders.reversed() where continuesFolder && !unused.contains(folder.name) {
            guard let contents = try FolderContents(folder, loadingWithin: nil) else { continue }
            guard contents.history.mayBe(mark.history) else {
                if contents.readFailure != nil { gap = gap ?? Self.gap(after: contents, mark) }
                continue
            }
            // One failed read must not leave the entries since the folder's end unarchived.
            let log = log(upTo: mark)
            let continues = log.continues(contents) ?? log.continues(contents)
            label.departedIndex =
                continues == false ? contents.end.index : contents.label.departedIndex
            if continues == true { try resume(contents) }
            return gap ?? (continues == nil ? Self.gap(after: contents, mark) : nil)
        }
        return gap
    }

    private static func gap(after contents: FolderContents<IO>, _ mark: ArchiveMark) -> String? {
        guard contents.end.index < mark.point.index else { return nil }
        return "the entries after \(contents.end.index) cannot be archived: the log lacks the "
            + "last entries of \(contents.folder.path), or they cannot be read"
    }

    /// After a missing file, the log is archived again from there.
    private func resume(_ contents: FolderContents<IO>) throws(BackupError) {
        let folder = contents.folder
        // A process that was killed may not have made the name of its last file durable.
        try BackupError.catching { () throws(StorageError) in
            try storage.syncDirectory(folder.path)
        }
        guard let stretch = contents.stretches.last, take(folder) else { return }
        for name in (try? storage.list(folder.path)) ?? [] where name.hasSuffix(".tmp") {
            try? storage.remove("\(folder.path)/\(name)")
        }
        (last, isLabelled) = (stretch.files.last, true)
        if vanished?.name == folder.name { vanished = nil }
        for file in stretch.snapshots.suffix(1) {
            let bytes = try? storage.open(folder.path(of: file), for: .reading).sizeBytes()
            noteSnapshot(file, bytes: bytes ?? 0)
        }
    }

    private func createFolder(now: Int64) throws(BackupError) -> ArchiveFolder<IO> {
        let new = ArchiveFolder.new(in: archive, of: owner, now: now, storage)
        try BackupError.catching { () throws(StorageError) in
            try storage.createDirectory(new.path)
            try storage.syncDirectory(archive)
        }
        guard take(new) else { throw BackupError("\(new.path): another process writes there.") }
        continuesFolder = true
        return new
    }

    /// Returns false if another process has the folder. A file system may have no locks.
    private func take(_ wanted: ArchiveFolder<IO>) -> Bool {
        do throws(StorageError) { lock = try storage.lock(wanted.lockPath) } catch {
            if error.isLocked { return false }
        }
        folder = wanted
        return true
    }
}
