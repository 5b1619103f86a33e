public import StorageIO

/// A member's data dir, locked for as long as this value lives. `DataDirectoryReservation` lists
/// the locks.
///
///     DATADIR/                0700
///       member/               0700
///         LOCK                locked with flock; has the holder's process id
///         mark                the applied index, a lower bound (`CommitMark`)
///         vote                `VoteRecord`
///         kvds                `KnownKvdPeers`
///         wal/                0700  <sequence>-<firstIndex>.wal, *.tmp
///         snap/               0700
///       proxy/                of a proxy; never together with `member/`
///
/// Source: `docs/reference/disk-format.md` §1. kvd adds LOCK, mark, vote and kvds.
public struct DataDirectory<IO: FileStorage>: Sendable {
    public let storage: IO
    public let path: String
    /// `member/wal`, or the directory of `--wal-dir`.
    public let walPath: String
    /// These files stay open only to hold their locks.
    let locks: [IO.File?]
    let logLock: LogLock<IO>

    public var memberPath: String { "\(path)/member" }
    public var snapPath: String { "\(path)/member/snap" }
    public var markPath: String { "\(path)/member/mark" }
    public var votePath: String { "\(path)/member/vote" }

    /// Locks the dir, creates missing parts, and checks that it is writable. Changes nothing if
    /// another server uses it.
    ///
    /// The log's own lock is free on return, so that `WAL.recover` can take it.
    public static func open(
        _ path: String, storage: IO, walPath: String? = nil
    ) throws(DataDirectoryError) -> DataDirectory {
        let directory = try DataDirectoryReservation(path, storage: storage, walPath: walPath)
            .open()
        directory.logLock.release()
        return directory
    }

    /// Returns the dir without its locks, for a caller that only reads.
    package static func unlocked(_ path: String, storage: IO, walPath: String) -> DataDirectory {
        DataDirectory(
            storage: storage, path: path, walPath: walPath, locks: [], logLock: LogLock(nil))
    }

    /// Whether the log's directory has any file other than prepared segments and the file system's
    /// own.
    public func hasWAL() throws(DataDirectoryError) -> Bool {
        do throws(StorageError) {
            return try Self.hasWAL(walPath, storage)
        } catch {
            throw DataDirectoryError(.storage(error), path: path)
        }
    }

    private static func hasWAL(_ walPath: String, _ storage: IO) throws(StorageError) -> Bool {
        try storage.list(walPath).contains {
            !$0.hasTemporarySuffix && !FileSystemNames.contains($0)
        }
    }

    /// Releases the log's lock, so that its files can be moved.
    package func releaseLog() { logLock.release() }

    /// Like `hasWAL`, without opening the dir. Returns false if it cannot be read.
    public static func holdsWAL(_ path: String, storage: IO, walPath: String? = nil) -> Bool {
        (try? findsWAL(path, storage: storage, walPath: walPath)) ?? false
    }

    /// Like `holdsWAL`, but throws if the dir cannot be read.
    package static func findsWAL(_ path: String, storage: IO, walPath: String?) throws(StorageError)
        -> Bool
    {
        let walPath = walPath ?? "\(path)/member/wal"
        guard try storage.kind(of: walPath) == .directory else { return false }
        return try hasWAL(walPath, storage)
    }

    /// Returns names that neither kvd nor etcd uses, for a warning. `fixtures` has the certificates
    /// of `--auto-tls`.
    public func unknownNames() throws(DataDirectoryError) -> [String] {
        do throws(StorageError) {
            return try storage.list(path).filter {
                !["member", "proxy", "fixtures"].contains($0) && !FileSystemNames.contains($0)
            }
        } catch {
            throw DataDirectoryError(.storage(error), path: path)
        }
    }
}

/// The kind of a data dir, by the names in it.
public enum DataDirectoryKind: Sendable {
    /// The directory is missing, or has no known name.
    case empty
    case member
    case proxy
    case memberAndProxy
    case tooOld
    /// The layout of etcd 0.4.
    case farTooOld

    /// Returns the kind of the directory at `path`, without changing it.
    public static func inspect(
        _ path: String, storage: some FileStorage
    ) throws(DataDirectoryError) -> DataDirectoryKind {
        let kind: StorageKind?
        let names: [String]
        let hasOldLog: Bool
        do throws(StorageError) {
            kind = try storage.kind(of: path)
            names = kind == .directory ? try storage.list(path) : []
            let isOld = names.contains("snap") && names.contains("wal")
            hasOldLog = isOld ? try !storage.list("\(path)/wal").isEmpty : false
        } catch {
            throw DataDirectoryError(.storage(error), path: path)
        }
        guard kind == nil || kind == .directory else {
            throw DataDirectoryError(.notADirectory, path: path)
        }
        return switch (names.contains("member"), names.contains("proxy")) {
        case (true, true): .memberAndProxy
        case (true, false): .member
        case (false, true): .proxy
        case (false, false):
            hasOldLog ? .tooOld : Self.isVersion04(names) ? .farTooOld : .empty
        }
    }

    /// Returns why a member or a proxy cannot use a dir of this kind, or nil if it can.
    package func objection(toProxy isProxy: Bool) -> DataDirectoryError.Code? {
        switch self {
        case .empty: nil
        case .memberAndProxy: .memberAndProxy
        case .member: isProxy ? .isMember : nil
        case .proxy: isProxy ? nil : .isProxy
        case .tooOld: isProxy ? .isMember : .tooOld
        case .farTooOld: isProxy ? .isMember : .farTooOld
        }
    }

    /// etcd 0.4 has `conf` and `log`, or `standby_info`, at the top.
    private static func isVersion04(_ names: [String]) -> Bool {
        names.contains("standby_info") || (names.contains("conf") && names.contains("log"))
    }
}
