package import StorageIO

extension SnapshotDirectory {
    /// Copies the snapshot from which the archived log can be replayed, unless the archive has it.
    /// The log of a restored or imported member does not begin with the empty state, and the
    /// snapshots in the data dir get purged. Returns the new file's path, or nil.
    ///
    /// - Parameter index: the log continues from this snapshot after a gap. nil copies the oldest
    ///   one, unless the archive has any.
    package func archive(at index: UInt64?, to archivePath: String) throws(StorageError) -> String?
    {
        try storage.createDirectories(archivePath)
        let archive = SnapshotDirectory(archivePath, storage: storage)
        func isWanted(_ name: SnapshotName) -> Bool {
            name.format == .kvd && name.index == index ?? name.index
        }
        guard try !archive.list().contains(where: isWanted),
            let name = try list().last(where: isWanted)
        else { return nil }
        let (target, temporary) = (archive.path(of: name), "\(archive.path(of: name)).tmp")
        do throws(StorageError) {
            try copy(path(of: name), to: temporary)
            try storage.rename(temporary, to: target)
        } catch {
            try? storage.remove(temporary)
            throw error
        }
        try storage.syncDirectory(archivePath)
        return target
    }

    /// Syncs in small steps, so that the log's own syncs are not delayed.
    private func copy(_ sourcePath: String, to targetPath: String) throws(StorageError) {
        let source = try storage.open(sourcePath, for: .reading)
        let target = try storage.open(targetPath, for: .replacing)
        let (sizeBytes, pieceBytes) = (try source.sizeBytes(), 1 << 20)
        for offset in stride(from: 0, to: sizeBytes, by: pieceBytes) {
            let piece = try source.read(count: min(pieceBytes, sizeBytes - offset), at: offset)
            try target.write(piece, at: offset)
            try target.sync()
        }
    }
}
