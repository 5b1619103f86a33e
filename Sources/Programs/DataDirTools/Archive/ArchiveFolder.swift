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
    package static func all(in archive: String, _ storage: IO) throws(DumpError) -> [Self] {
        try DumpError.catching { () throws(StorageError) in try storage.list(archive) }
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
        let fraction = ByteText.padded("\(now / 1_000_000 % 1000)", 3, with: "0")
        let name = "\(second).\(fraction)Z-\(owner.clusterID)-\(owner.memberID)"
        return Self(name: name, path: "\(archive)/\(name)", storage: storage)
    }

    package func isOf(_ owner: WALMetadata) -> Bool {
        name.hasSuffix("-\(owner.clusterID)-\(owner.memberID)")
    }

    /// nil if the folder was renamed.
    var cluster: Substring? { Self.isName(name) ? name.split(separator: "-")[1] : nil }

    package func path(of file: ArchiveFile) -> String { "\(path)/\(file)" }

    /// In the order of the log.
    package func files() throws(DumpError) -> [ArchiveFile] {
        try DumpError.catching { () throws(StorageError) in try storage.list(path) }
            .compactMap(ArchiveFile.init)
    }

    // MARK: The operator's command

    private func sentPath(_ kind: ArchiveFile.Kind) -> String { "\(path)/sent-\(kind.rawValue)" }

    /// Returns the index of the last file of this kind that `--wal-archive-command` has sent, or 0.
    package func sentIndex(_ kind: ArchiveFile.Kind) -> UInt64 {
        let digits = try? storage.open(sentPath(kind), for: .reading).read(count: 16, at: 0)
        return digits.flatMap { UInt64(String(decoding: $0, as: UTF8.self), radix: 16) } ?? 0
    }

    /// It needs no sync, because a lost note only sends files again.
    package func noteSent(_ file: ArchiveFile) throws(DumpError) {
        try DumpError.catching { () throws(StorageError) in
            try storage.open(sentPath(file.kind), for: .creatingIfMissing)
                .write(Array(ByteText.hex(file.end.index, digits: 16).utf8), at: 0)
        }
    }

    // MARK: Writing

    /// Writes a file, which has a temporary name until it is durable. Returns its size.
    ///
    /// - Parameter next: returns the next bytes, or nil at the end.
    package func write(
        _ file: ArchiveFile, _ next: () throws(DumpError) -> [UInt8]?
    ) throws(DumpError) -> Int {
        let (target, temporary) = (path(of: file), "\(path(of: file)).tmp")
        do throws(DumpError) {
            let output = try DumpError.catching { () throws(StorageError) in
                try storage.open(temporary, for: .replacing)
            }
            var (size, synced) = (0, 0)
            while let piece = try next() {
                try DumpError.catching { () throws(StorageError) in
                    try output.write(piece, at: size)
                    size += piece.count
                    // Small syncs do not delay those of a log on the same disk.
                    guard size - synced >= 1 << 20 else { return }
                    try output.sync()
                    synced = size
                }
            }
            try DumpError.catching { () throws(StorageError) in
                try output.sync()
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
