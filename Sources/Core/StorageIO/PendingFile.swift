import Glibc

/// A new file that has a temporary name until it is whole, in a directory that has no lock.
///
/// Two processes can write the same file at once, such as a backup job and its slow previous run.
/// Each has its own inode, the later one takes the temporary name, and the earlier one fails. A
/// file lock would not do: some network file systems have none, and on SMB it blocks readers.
package struct PendingFile<IO: FileStorage> {
    /// Its `path` is the temporary name.
    package let file: IO.File
    private let target: String
    private let storage: IO

    package init(_ target: String, suffix: String, storage: IO) throws(StorageError) {
        (self.target, self.storage) = (target, storage)
        let temporary = target + suffix
        if try storage.kind(of: temporary) == .file { try storage.remove(temporary) }
        file = try storage.open(temporary, for: .creating)
    }

    /// Makes the contents durable. Afterwards the caller can verify them at the temporary name.
    package func sync() throws(StorageError) {
        try file.sync()
        // The file stays open, so that no other file gets its inode number.
        try file.endWrites()
        try checkName()
    }

    /// Gives the file its name, and replaces any file of that name. Call `sync()` first.
    package func publish() throws(StorageError) {
        try checkName()
        try storage.rename(file.path, to: target)
        try storage.syncDirectory(parentPath(of: target))
    }

    /// Removes the file, unless it was published. One that cannot be removed keeps its name.
    package func discard() {
        try? file.endWrites()
        if (try? file.isAtPath()) == true { try? storage.remove(file.path) }
    }

    private func checkName() throws(StorageError) {
        if try file.isAtPath() { return }
        var error = StorageError(.rename, file.path, code: EBUSY)
        error.explanation =
            "another process has replaced or removed \(file.path). "
            + "Do not run two commands that write \(target) at the same time."
        throw error
    }
}

extension PosixStorage {
    /// Whether a `PendingFile` may take this name. Its rename would also replace a device, a pipe
    /// or a link like `/dev/stdout`.
    package func isReplaceable(_ path: String) throws(StorageError) -> Bool {
        var start = [CChar](repeating: 0, count: 6)
        let count = max(0, readlink(path, &start, 6))
        let target = start.prefix(count).map { UInt8(bitPattern: $0) }
        guard !["/dev/", "/proc/"].contains(where: { target.starts(with: $0.utf8) }) else {
            return false
        }
        return try kind(of: path) ?? .file == .file
    }
}
