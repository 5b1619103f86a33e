import StorageIO

extension ArchiveFolder {
    /// Removes the files of the archive that no time since `cutoff` needs. Returns their number.
    ///
    /// Nothing goes before this folder itself reaches back to the cutoff. So a member that was
    /// started empty by mistake leaves the backup of its predecessor alone.
    ///
    /// - Parameter keepsUnsent: whether files stay that the operator's command has not sent.
    package func prune(before cutoff: Int64, keepsUnsent: Bool) throws(DumpError) -> Int {
        let own = try files()
        guard let base = own.last(where: { $0.kind == .snapshot && $0.end.time <= cutoff }) else {
            return 0
        }
        var count = try remove(Array(own.prefix { $0 != base }), keepsUnsent)
        for other in try Self.all(in: parentPath(of: path), storage) where other.name != name {
            // A folder without files may be waiting for its first snapshot.
            guard let files = try? other.files(), !files.isEmpty,
                files.allSatisfy({ $0.end.time < cutoff })
            else { continue }
            let removed = try other.remove(files, keepsUnsent)
            count += removed
            if removed == files.count { other.removeRest() }
        }
        return count
    }

    /// Removes the oldest first, so that an interruption leaves no hole.
    private func remove(_ old: [ArchiveFile], _ keepsUnsent: Bool) throws(DumpError) -> Int {
        let sent = (logs: sentIndex(.log), snapshots: sentIndex(.snapshot))
        let gone = old.prefix {
            !keepsUnsent || $0.end.index <= ($0.kind == .log ? sent.logs : sent.snapshots)
        }
        for file in gone {
            do throws(StorageError) { try storage.remove(path(of: file)) } catch {
                // Another member may prune the same folder.
                guard error.isMissing else { throw DumpError("\(error)") }
            }
        }
        return gone.count
    }

    /// A folder with other files than kvd's stays.
    private func removeRest() {
        for name in (try? storage.list(path)) ?? []
        where name == "LOCK" || name.hasPrefix("sent-") || name.hasSuffix(".tmp") {
            try? storage.remove("\(path)/\(name)")
        }
        try? storage.remove(path)
    }
}
