import Glibc
import StateRecovery
import StorageIO

/// Where a member keeps its log, for a tool that moves the directory `member` aside.
struct LogPlace {
    /// The log's directory, or nil if it is `member/wal` and moves with `member`.
    private(set) var outside: String?
    /// Whether `member/wal` is a link to `outside`.
    private var isLinked = false

    /// Throws if the log would move with `member`, but a new one would not take its place.
    ///
    /// - Parameter wal: the value of `--wal-dir`, or nil.
    init(_ wal: String?, of dataDirectory: String, _ storage: some FileStorage) throws(DumpError) {
        outside = wal
        guard storage is PosixStorage else { return }
        let member = LogSearch.resolved("\(dataDirectory)/member")
        let usual = LogSearch.resolved("\(member)/wal")
        let log = wal.map(LogSearch.resolved) ?? usual
        if log == "\(member)/wal", !Self.isMountPoint(log, in: member, storage) {
            outside = nil
            return
        }
        guard !"\(log)/".hasPrefix("\(member)/") else {
            throw DumpError(
                "the log in \(log) cannot be replaced, because it would move with \(member). Move "
                    + "or mount it elsewhere and give that with --wal-dir, or start kvd with "
                    + "--force-new-cluster.")
        }
        if log == usual { (outside, isLinked) = (log, true) }
    }

    /// Linux compares the mounts of a rename before it looks for the file.
    private static func isMountPoint(_ path: String, in parent: String, _ storage: some FileStorage)
        -> Bool
    {
        do { try storage.rename("\(path)/.none", to: "\(parent)/.none") } catch {
            return error.code == EXDEV
        }
        return false
    }

    /// Gives a new `member` the link that the old one had.
    func restoreLink(in member: String, _ storage: some FileStorage) throws(StorageError) {
        guard isLinked, let outside else { return }
        guard symlink(outside, "\(member)/wal") == 0 else {
            throw StorageError(.write, "\(member)/wal", code: errno)
        }
        try storage.syncDirectory(member)
    }
}
