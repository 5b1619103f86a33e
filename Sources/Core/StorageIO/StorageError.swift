import CKvd
import Glibc

/// The kinds of calls to the disk.
public enum StorageOperation: String, Sendable, CaseIterable {
    case open
    case inspect
    case list
    case createDirectory = "create directory"
    case rename
    case remove
    case syncDirectory = "sync directory"
    case lock
    case read
    case write
    case preallocate
    case truncate
    case sync
    case map
    case bootID = "read the boot id from"
}

/// A call to the disk that failed.
public struct StorageError: Error, Equatable, Sendable, CustomStringConvertible {
    public var operation: StorageOperation
    public var path: String
    /// The errno.
    public var code: Int32
    /// The process that holds the lock, if a lock was the reason and the holder is known.
    public var lockHolder: Int32?
    /// The whole text of the error, if the file's contents caused it and not the call.
    public var explanation: String?

    public init(
        _ operation: StorageOperation, _ path: String, code: Int32, lockHolder: Int32? = nil
    ) {
        self.operation = operation
        self.path = path
        self.code = code
        self.lockHolder = lockHolder
    }

    public var isOutOfSpace: Bool { code == ENOSPC || code == EDQUOT }
    public var isLocked: Bool { operation == .lock && code == EWOULDBLOCK }
    public var isMissing: Bool { code == ENOENT }
    /// Whether permissions, or a file in a directory's place, block the path.
    package var isDenied: Bool { code == EACCES || code == EPERM || code == ENOTDIR }
    /// Whether the process or the system lacks descriptors or memory.
    package var isShortage: Bool { code == EMFILE || code == ENFILE || code == ENOMEM }
    /// Whether the file system does not support the call.
    var isUnsupported: Bool { code == EINVAL || code == ENOTSUP || code == ENOSYS }

    public var description: String {
        explanation ?? "cannot \(operation.rawValue) \(path): \(problem). \(advice)"
    }

    /// The errno's sentence and its C name.
    public var problem: String {
        if isLocked {
            guard let lockHolder else { return "another process is using it" }
            return "process \(lockHolder) is using it"
        }
        let name = kvd_errno_name(code).map { String(cString: $0) } ?? "errno \(code)"
        let text = kvd_errno_text(code).map { String(cString: $0) } ?? "unknown error"
        return "\(text) (\(name))"
    }

    /// Advice for the operator, as one imperative sentence.
    public var advice: String {
        switch code {
        case _ where isLocked:
            "Stop that process, or give this one a separate data dir."
        case ENOLCK where operation == .lock, _ where operation == .lock && isUnsupported:
            "Mount the file system with locks (NFS 3 needs rpc.statd), or use a local disk."
        case _ where isOutOfSpace && (operation == .open || operation == .createDirectory):
            "Free space or inodes (df -i) on that file system, or move the data dir."
        case ENOSPC, EDQUOT:
            "Free space on that file system, or move the data dir to a bigger one."
        case EACCES, EPERM:
            "Run kvd as its owner, or give kvd's user read and write access."
        case EROFS:
            "Mount the file system writable, or choose another data dir."
        case ENOENT:
            "Check the path, and restore what is missing if it was moved or deleted."
        case ENOTDIR, EISDIR, EEXIST, ENOTEMPTY, ELOOP, ENAMETOOLONG:
            "Check what is at that path, and move it or choose another path."
        case EMFILE, ENFILE:
            "Raise the limit of open files (ulimit -n) and start kvd again."
        case ENOMEM:
            "Free memory on this machine, or allow kvd more."
        case EFBIG:
            "Raise the file size limit (ulimit -f), or choose another file system."
        case EIO, EUCLEAN, ENXIO, ENODEV, ESTALE:
            "Check the disk and the kernel's log, then restart kvd: it recovers, or reports "
                + "what was lost."
        default:
            "Check the disk and its mount, then restart kvd."
        }
    }
}
