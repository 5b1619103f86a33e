import Glibc

/// The two steps of `lock`. With them a start can lock an existing file before it changes anything.
extension FileStorage {
    public var processID: Int32 { getpid() }

    /// Locks a file that `lock` made, and does not write to it.
    ///
    /// Throws `EWOULDBLOCK` if another process has the lock. `lockHolder` is the process that the
    /// file names.
    package func lockUnchanged(_ file: File) throws(StorageError) {
        do throws(StorageError) {
            try file.lockExclusively()
        } catch  where error.isLocked {
            var error = error
            let text = String(decoding: try file.readAll().prefix { $0 != 0x0a }, as: UTF8.self)
            error.lockHolder = Int32(text) ?? error.lockHolder
            throw error
        }
    }

    /// Writes this process's id into a locked file, unless the disk is full. Only messages use it.
    package func sign(_ file: File) throws(StorageError) {
        // Truncating first would free the block, and a full disk may not provide another.
        let text = Array("\(processID)\n".utf8)
        do throws(StorageError) {
            try file.write(text, at: 0)
            // A longer id of an earlier holder leaves digits behind this one.
            try file.truncate(sizeBytes: text.count)
        } catch  where error.isOutOfSpace {
            // The id of an earlier holder would name the wrong process.
            try? file.truncate(sizeBytes: 0)
        }
    }
}
