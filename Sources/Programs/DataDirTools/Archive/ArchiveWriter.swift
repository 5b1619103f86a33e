import RaftModel
package import StateMachine
import StateRecovery
package import Storage
package import StorageIO

/// An applied and durable state, up to which the log is to be archived.
package struct ArchiveMark: Sendable {
    package let point: ArchivePoint
    package let header: SnapshotHeader

    /// - Parameter now: the wall clock in Unix nanoseconds.
    package init(_ state: MemberState, of owner: WALMetadata, now: Int64) {
        point = ArchivePoint(state)
        header = SnapshotHeader(
            state.image(), member: owner.memberID, cluster: owner.clusterID, createdAt: now)
    }

    /// The name of this state's snapshot. It is not known to be the state of any earlier time.
    package var snapshotFile: ArchiveFile {
        var end = point
        end.time = max(end.time, header.createdAt)
        return ArchiveFile(end: end)
    }
}

/// Copies a member's committed entries from its log into its folder of an archive. It blocks, and
/// is used by one thread.
package final class ArchiveWriter<IO: FileStorage> {
    package enum Outcome: Equatable {
        case wrote(ArchiveFile)
        case unchanged
        /// The archive has no state that the log continues. `begin` has to write one.
        case needsSnapshot(reason: String?)
    }

    /// A restart continues a folder if so many of its last entries are those of the log.
    package static var comparedCount: UInt64 { 16 }

    private let archive: String
    private let walPath: String
    private let owner: WALMetadata
    private let storage: IO
    private var continuesFolder: Bool
    private var hasCreatedArchive = false
    package private(set) var folder: ArchiveFolder<IO>?
    /// Keeps a copy of this member out of the folder.
    private var lock: IO.File?
    /// The file that the next one continues.
    private var last: ArchiveFile?
    private var cursor: LogCursor<IO>?
    /// The time and the size of the newest snapshot, and the size of the entries after it.
    private var snapshot = (time: Int64(0), fileBytes: 0, logBytes: 0)

    /// - Parameter continuesFolder: false if the log may have left the history of the last run.
    package init(
        _ archive: String, walPath: String, of owner: WALMetadata, continuesFolder: Bool,
        storage: IO
    ) {
        (self.archive, self.walPath, self.owner) = (archive, walPath, owner)
        (self.continuesFolder, self.storage) = (continuesFolder, storage)
    }

    /// Archives the entries up to the mark.
    package func append(through mark: ArchiveMark) throws(DumpError) -> Outcome {
        if let folder, let last, try storage.lookUp(folder.path(of: last)) == nil {
            // The volume was unmounted or emptied.
            close()
        }
        if folder == nil { try open(for: mark) }
        guard let folder, let last else { return .needsSnapshot(reason: nil) }
        guard mark.point.index > last.end.index else { return .unchanged }
        let file = ArchiveFile(end: mark.point, firstIndex: last.end.index + 1)
        var reader = cursor.take() ?? LogCursor(walPath, storage: storage)
        let wanted = request(from: last.end.index + 1, mark, bytesMax: .max)
        let encoder = EntryEncoder(mark.header)
        if let gap = try Self.copy(wanted, from: &reader, through: encoder, to: file, in: folder) {
            self.last = nil
            return .needsSnapshot(reason: "entry \(gap.index) cannot be archived: \(gap.error)")
        }
        cursor = reader
        self.last = file
        snapshot.logBytes += encoder.entryBytes
        return .wrote(file)
    }

    /// Returns the entry that the log cannot supply, or nil if the file is written.
    private static func copy(
        _ wanted: LogCursor<IO>.Request, from reader: inout LogCursor<IO>,
        through encoder: EntryEncoder, to file: ArchiveFile, in folder: ArchiveFolder<IO>
    ) throws(DumpError) -> (index: UInt64, error: LogCursorError)? {
        var pass: LogCursor<IO>.Pass
        do { pass = try reader.pass(wanted) } catch { return (wanted.indices.lowerBound, error) }
        var gap: LogCursorError?
        do throws(DumpError) {
            _ = try folder.write(file) { () throws(DumpError) in
                guard !pass.isAtEnd else { return nil }
                do throws(LogCursorError) { try reader.advance(&pass, encoder.add) } catch {
                    gap = error
                    throw DumpError("\(error)")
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
    package func begin(
        at mark: ArchiveMark, _ pieces: () throws(DumpError) -> [UInt8]?
    ) throws(DumpError) -> ArchiveFile {
        let folder = if let folder { folder } else { try createFolder(now: mark.header.createdAt) }
        let file = mark.snapshotFile
        noteSnapshot(file, bytes: try folder.write(file, pieces))
        last = file
        return file
    }

    /// Records a snapshot that was written into `folder`.
    package func noteSnapshot(_ file: ArchiveFile, bytes: Int) {
        snapshot = (file.end.time, bytes, 0)
    }

    /// Whether a new snapshot is due, which keeps a restore short and lets old files go.
    package func wantsSnapshot(now: Int64, ageMax: Int64) -> Bool {
        last == nil || now - snapshot.time >= ageMax
            || snapshot.logBytes >= max(256 << 20, 8 * snapshot.fileBytes)
    }

    /// Leaves the folder, because the member's state has been replaced by one that does not
    /// continue it.
    package func abandonFolder() {
        close()
        continuesFolder = false
    }

    private func close() { (folder, lock, last, cursor) = (nil, nil, nil, nil) }

    private func request(
        from first: UInt64, _ mark: ArchiveMark, bytesMax: Int
    ) -> LogCursor<IO>.Request {
        .init(first...mark.point.index, lastTerm: mark.header.term, bytesMax: bytesMax)
    }

    // MARK: Folders

    /// Continues this member's newest folder if its log does.
    private func open(for mark: ArchiveMark) throws(DumpError) {
        // A directory that vanishes later may be on a volume that comes back.
        if !hasCreatedArchive {
            try DumpError.catching { () throws(StorageError) in
                try storage.createDirectories(archive)
            }
            hasCreatedArchive = true
        }
        let folders = try ArchiveFolder.all(in: archive, storage)
        guard continuesFolder, let newest = folders.last(where: { $0.isOf(owner) }) else { return }
        let files = try newest.files()
        guard let stretch = ArchiveStretch.all(of: files, in: newest).stretches.last,
            let file = stretch.logs.last, file.end.index == files.last?.end.index,
            logContinues(file, in: newest, upTo: mark), take(newest)
        else { return }
        for name in (try? storage.list(newest.path)) ?? [] where name.hasSuffix(".tmp") {
            try? storage.remove("\(newest.path)/\(name)")
        }
        last = file
        for file in stretch.snapshots.suffix(1) {
            let bytes = try? storage.open(newest.path(of: file), for: .reading).sizeBytes()
            noteSnapshot(file, bytes: bytes ?? 0)
        }
    }

    /// Entries have the ids and times of their requests, so those of another history differ.
    private func logContinues(
        _ file: ArchiveFile, in folder: ArchiveFolder<IO>, upTo mark: ArchiveMark
    ) -> Bool {
        guard file.end.index <= mark.point.index else { return false }
        do {
            var archived = try EntryReader(file, in: folder)
            var log = LogCursor(walPath, storage: storage)
            var own: ArraySlice<Entry> = []
            while let entry = try archived.next() {
                guard entry.index + Self.comparedCount > file.end.index else { continue }
                if own.isEmpty {
                    let wanted = request(from: entry.index, mark, bytesMax: 1 << 20)
                    own = try log.read(wanted).entries[...]
                }
                guard own.popFirst() == entry else { return false }
            }
            return true
        } catch {
            return false
        }
    }

    private func createFolder(now: Int64) throws(DumpError) -> ArchiveFolder<IO> {
        let new = ArchiveFolder.new(in: archive, of: owner, now: now, storage)
        try DumpError.catching { () throws(StorageError) in
            try storage.createDirectory(new.path)
            try storage.syncDirectory(archive)
        }
        guard take(new) else { throw DumpError("\(new.path): another process writes there.") }
        continuesFolder = true
        return new
    }

    /// Returns false if another process has the folder. A file system may have no locks.
    private func take(_ wanted: ArchiveFolder<IO>) -> Bool {
        do throws(StorageError) { lock = try storage.lock("\(wanted.path)/LOCK") } catch {
            if error.isLocked { return false }
        }
        folder = wanted
        return true
    }
}
