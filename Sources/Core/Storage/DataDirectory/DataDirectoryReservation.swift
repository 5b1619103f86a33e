package import StorageIO

/// A data dir that is locked and otherwise unchanged. `open` changes it.
///
/// Each server locks a file while it runs. A reservation takes all of these locks:
///
///     member/LOCK            kvd, with flock
///     member/snap/db         etcd 3.x, with flock
///     the newest segment     etcd 2.x with flock, etcd 3.x with an open-file-description lock,
///                            kvd with both
package struct DataDirectoryReservation<IO: FileStorage>: Sendable {
    private let storage: IO
    private let path: String
    private let walPath: String
    /// `member/LOCK` and `member/snap/db`; nil if missing.
    private let lock: IO.File?
    private let database: IO.File?
    private let logLock: LogLock<IO>

    /// Throws `.inUse` if another server uses the dir.
    package init(
        _ path: String, storage: IO, walPath: String? = nil
    ) throws(DataDirectoryError) {
        let kind = try DataDirectoryKind.inspect(path, storage: storage)
        if let code = kind.objection(toProxy: false) { throw DataDirectoryError(code, path: path) }
        (self.storage, self.path) = (storage, path)
        self.walPath = walPath ?? "\(path)/member/wal"
        do throws(StorageError) {
            lock = try Self.open("\(path)/member/LOCK", for: .updating, storage)
            if let lock { try storage.lockUnchanged(lock) }
            let etcds = EtcdDatabaseName.etcdsPath(in: path)
            // No etcd runs on a placeholder, and NFS cannot lock a file that is open for reading.
            let isPlaceholder = DatabasePlaceholder.exists(at: etcds, storage)
            database = isPlaceholder ? nil : try Self.open(etcds, for: .reading, storage)
            try database?.lockExclusively()
            logLock = LogLock(try Self.lockLog(self.walPath, storage))
        } catch {
            throw DataDirectoryError(error, inDataDirectory: path)
        }
    }

    /// Returns nil if there is no file.
    private static func open(
        _ path: String, for use: StorageUse, _ storage: IO
    ) throws(StorageError) -> IO.File? {
        guard try storage.kind(of: path) != nil else { return nil }
        return try storage.open(path, for: use)
    }

    private static func lockLog(
        _ walPath: String, _ storage: IO
    ) throws(StorageError) -> LockedSegment<IO>? {
        guard try storage.kind(of: walPath) == .directory else { return nil }
        return try LockedSegment.acquire(in: walPath, storage: storage)
    }

    /// Creates missing parts, makes them durable, and checks that the dir is writable.
    package func open() throws(DataDirectoryError) -> DataDirectory<IO> {
        do throws(StorageError) {
            for directory in [path, "\(path)/member", walPath, "\(path)/member/snap"] {
                try storage.createDirectories(directory)
            }
            // The lock comes before the first write, even that of a probe.
            let lock = try lockFile()
            if let replacement = try LogReplacement.interrupted(in: walPath, storage: storage) {
                try replacement.finish()
                logLock.release()
            }
            // Another server may have created a log since the reservation.
            if logLock.segment == nil { logLock.hold(try Self.lockLog(walPath, storage)) }
            for directory in [path, "\(path)/member", walPath] {
                try probe(directory)
                try storage.syncDirectory(directory)
            }
            // An earlier run may have renamed a snapshot without syncing the directory. The name
            // must be durable before the log relies on it.
            try storage.syncDirectory("\(path)/member/snap")
            return DataDirectory(
                storage: storage, path: path, walPath: walPath, locks: [lock, database],
                logLock: logLock)
        } catch {
            throw DataDirectoryError(error, inDataDirectory: path)
        }
    }

    private func lockFile() throws(StorageError) -> IO.File {
        guard let lock else { return try storage.lock("\(path)/member/LOCK") }
        try storage.sign(lock)
        return lock
    }

    /// Detects a read-only file system at the start, as etcd does.
    private func probe(_ directory: String) throws(StorageError) {
        let path = "\(directory)/.touch"
        do throws(StorageError) {
            _ = try storage.open(path, for: .replacing)
            try storage.remove(path)
        } catch  where error.isOutOfSpace {
            // A full XFS creates no file, not even an empty one. The member can still serve reads.
        }
    }
}
