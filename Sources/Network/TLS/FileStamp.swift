internal import Glibc

/// Detects that a file has changed, without reading it. Follows symbolic links, because container
/// systems update files by changing a link's target.
struct FileStamp: Equatable, Sendable {
    private var device: UInt64 = 0
    private var inode: UInt64 = 0
    private var size: Int64 = 0
    private var modified = Duration.zero
    /// This time also advances with a `chmod` or `chown` that makes the file readable.
    private var changed = Duration.zero

    /// All fields are zero if the file cannot be accessed.
    init(_ path: String) {
        var status = stat()
        guard stat(path, &status) == 0 else { return }
        device = UInt64(status.st_dev)
        inode = UInt64(status.st_ino)
        size = Int64(status.st_size)
        modified = Duration(status.st_mtim)
        changed = Duration(status.st_ctim)
    }
}
