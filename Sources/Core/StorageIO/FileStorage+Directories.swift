import Glibc

extension FileStorage {
    /// Creates a directory with its missing parents, and makes their names durable. Other processes
    /// may create the same ones at the same time.
    ///
    /// Throws `ENOTDIR` if something else has one of the names.
    package func createDirectories(_ path: String) throws(StorageError) {
        if try isDirectory(path) { return }
        let parent = parentPath(of: path)
        if parent != path { try createDirectories(parent) }
        do throws(StorageError) {
            try createDirectory(path)
        } catch {
            // Another process created it after the check above.
            guard error.code == EEXIST, try isDirectory(path) else { throw error }
        }
        // Another process may have created it and not synced its name yet.
        try syncDirectory(parent)
    }

    /// Returns false if nothing is there.
    private func isDirectory(_ path: String) throws(StorageError) -> Bool {
        switch try kind(of: path) {
        case .directory?: return true
        case .some: throw StorageError(.createDirectory, path, code: ENOTDIR)
        case nil: return false
        }
    }
}
