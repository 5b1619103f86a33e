import RaftModel
package import Storage
package import StorageIO
import TextFormats

/// A folder of an archive: `TIME-CLUSTER-MEMBER`. One member writes it, from one history of its
/// log. A restore reads a single folder, so it cannot mix histories.
package struct ArchiveFolder<IO: FileStorage>: Sendable {
    package let name: String
    package let path: String
    let storage: IO

    /// Returns the folders of an archive, oldest first.
    package static func all(in archive: String, _ storage: IO) throws(BackupError) -> [Self] {
        try BackupError.catching { () throws(StorageError) in try storage.list(archive) }
            .filter(isName).map { Self(name: $0, path: "\(archive)/\($0)", storage: storage) }
    }

    static func isName(_ name: String) -> Bool {
        let parts = name.split(separator: "-")
        return parts.count == 3 && parts[0].hasSuffix("Z")
            && parts.dropFirst().allSatisfy { UInt64($0, radix: 16) != nil }
    }

    /// Names a new folder.
    static func new(in archive: String, of owner: WALMetadata, now: Int64, _ storage: IO) -> Self {
        let second = CivilTime(unixSeconds: now / 1_000_000_000).rfc3339.dropLast()
            .filter { $0 != "-" && $0 != ":" }
        let fraction = "\(1000 + now / 1_000_000 % 1000)".suffix(3)
        let name = "\(second).\(fraction)Z-\(owner.clusterID)-\(owner.memberID)"
        return Self(name: name, path: "\(archive)/\(name)", storage: storage)
    }

    package func isOf(_ owner: WALMetadata) -> Bool {
        name.hasSuffix("-\(owner.clusterID)-\(owner.memberID)")
    }

    /// nil if the folder was renamed.
    var owner: WALMetadata? {
        let ids = name.split(separator: "-").dropFirst().compactMap { UInt64($0, radix: 16) }
        guard ids.count == 2 else { return nil }
        return WALMetadata(memberID: MemberID(ids[1]), clusterID: ClusterID(ids[0]))
    }

    /// Unix nanoseconds; nil if the folder was renamed.
    var createdAt: Int64? {
        var text = Array(name.prefix { $0 != "-" })
        guard text.count > 13 else { return nil }
        for position in [13, 11, 6, 4] { text.insert(position > 8 ? ":" : "-", at: position) }
        return CivilTime.unixNanoseconds(rfc3339: String(text))
    }

    var lockPath: String { "\(path)/LOCK" }

    /// Whether a running member has the folder.
    var isLocked: Bool {
        do throws(StorageError) {
            // A read-only mount still shows a lock.
            let writable = try? storage.open(lockPath, for: .updating)
            let file =
                if let writable { writable } else { try storage.open(lockPath, for: .reading) }
            try file.lockExclusively()
            return false
        } catch {
            return error.isLocked
        }
    }

    /// Removes a folder without snapshots and logs. One with other files than kvd's stays.
    func removeRest() {
        for name in (try? storage.list(path)) ?? []
        where name == "LOCK" || name.hasPrefix("sent-") || name.hasSuffix(".tmp") {
            try? storage.remove("\(path)/\(name)")
        }
        try? storage.remove(path)
    }

    package func path(of file: ArchiveFile) -> String { "\(path)/\(file)" }

    /// In the order of the log.
    package func files() throws(BackupError) -> [ArchiveFile] {
        try BackupError.catching { () throws(StorageError) in try storage.list(path) }
            .compactMap(ArchiveFile.init)
    }

    func header(_ file: ArchiveFile) throws(BackupError) -> SnapshotHeader {
        try BackupError.catching { () throws(SnapshotError) in
            try SnapshotReader(path(of: file), storage: storage).header
        }
    }

    /// Compares a file with its checksums, in constant memory.
    func check(_ file: ArchiveFile) throws(BackupError) {
        try BackupError.catching { () throws(SnapshotError) in
            let reader = try SnapshotReader(path(of: file), storage: storage)
            while try reader.next() != nil {}
        }
    }

    // MARK: The operator's command

    /// `INDEX-TIME` of the last file of a kind that `--wal-archive-command` has sent.
    package struct SentMark {
        fileprivate var index: UInt64 = 0
        /// kvd 0.4.0 has noted only the index.
        fileprivate var time = Int64.max

        package func covers(_ file: ArchiveFile) -> Bool {
            (file.end.index, file.end.time) <= (index, time)
        }
    }

    private func sentPath(_ kind: ArchiveFile.Kind) -> String { "\(path)/sent-\(kind.rawValue)" }

    /// A mark that is missing or unreadable covers no file.
    package func sent(_ kind: ArchiveFile.Kind) -> SentMark {
        let bytes = (try? storage.open(sentPath(kind), for: .reading).read(count: 33, at: 0)) ?? []
        let index = UInt64(String(decoding: bytes.prefix(16), as: UTF8.self), radix: 16)
        let time = Int64(String(decoding: bytes.dropFirst(17), as: UTF8.self), radix: 16)
        return SentMark(index: index ?? 0, time: bytes.count == 16 ? .max : time ?? 0)
    }

    /// It needs no sync, because a lost note only sends files again.
    package func noteSent(_ file: ArchiveFile) throws(BackupError) {
        let text = "\(file.end.index.paddedHex)-\(UInt64(file.end.time).paddedHex)"
        try BackupError.catching { () throws(StorageError) in
            try storage.open(sentPath(file.kind), for: .creatingIfMissing)
                .write(Array(text.utf8), at: 0)
        }
    }

    /// Writes a file again if the command has removed it, as `mv` and `gzip` do. Returns whether.
    ///
    /// - Parameter original: the file as it was opened before the command ran.
    package func putBack(_ file: ArchiveFile, from original: IO.File) throws(BackupError) -> Bool {
        guard (try? storage.kind(of: path(of: file))) == nil else { return false }
        var offset = 0
        _ = try write(file) { () throws(BackupError) in
            let piece = try BackupError.catching { () throws(StorageError) in
                try original.read(count: 1 << 20, at: offset)
            }
            offset += piece.count
            return piece.isEmpty ? nil : piece
        }
        return true
    }

    // MARK: Writing

    /// Writes a file, which has a temporary name until it is durable. Returns its size.
    ///
    /// - Parameter next: returns the next bytes, or nil at the end.
    package func write(
        _ file: ArchiveFile, _ next: () throws(BackupError) -> [UInt8]?
    ) throws(BackupError) -> Int {
        let (target, temporary) = (path(of: file), "\(path(of: file)).tmp")
        do throws(BackupError) {
            let output = try BackupError.catching { () throws(StorageError) in
                try storage.open(temporary, for: .replacing)
            }
            var (size, synced) = (0, 0)
            while let piece = try next() {
                try BackupError.catching { () throws(StorageError) in
                    try output.write(piece, at: size)
                    size += piece.count
                    // Small syncs do not delay those of a log on the same disk.
                    guard size - synced >= 1 << 20 else { return }
                    try output.sync()
                    synced = size
                }
            }
            try BackupError.catching { () throws(StorageError) in
                try output.sync()
                try output.endWrites()
                try storage.rename(temporary, to: target)
                try storage.syncDirectory(path)
            }
            return size
        } catch {
            try? storage.remove(temporary)
            throw error
        }
    }
}
