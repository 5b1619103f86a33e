import Foundation
import Synchronization

/// A small file system that a test can fill. Only root can mount one.
package final class SmallDisk {
    package enum Kind: String, CaseIterable, Sendable {
        case tmpfs
        // These are on a loop device.
        case ext4, xfs, btrfs

        /// The kinds for slow tests: tmpfs alone if `KVD_CAMPAIGNS` is `short`, as in CI.
        package static var campaign: [Kind] {
            ProcessInfo.processInfo.environment["KVD_CAMPAIGNS"] == "short" ? [.tmpfs] : mountable
        }

        /// The kinds that this machine can mount.
        package static let mountable = allCases.filter { kind in
            (try? TemporaryDirectory()).flatMap { SmallDisk.mount(kind, in: $0) } != nil
        }
    }

    package let path: String
    private let kind: Kind
    /// The folder must outlive the mount in it.
    private let folder: TemporaryDirectory
    private var isMounted = true

    /// Fits the log's first segments, its reserve and some snapshots.
    package static let usualMegabytes = 224

    /// All disks that this process has mounted.
    private static let mounted = Mutex<Set<String>>([])

    private init(_ path: String, _ kind: Kind, _ folder: TemporaryDirectory) {
        (self.path, self.kind, self.folder) = (path, kind, folder)
        Self.mounted.withLock { _ = $0.insert(path) }
    }

    deinit { unmount() }

    /// Returns a disk with so much free space, or nil if it cannot be mounted.
    package static func mount(
        _ kind: Kind = .tmpfs, in folder: TemporaryDirectory, megabytes: Int = usualMegabytes
    ) -> SmallDisk? {
        let (path, image) = (folder.path("small-disk"), folder.path("small-disk.img"))
        guard getuid() == 0, mkdir(path, 0o700) == 0 else { return nil }
        guard kind != .tmpfs else {
            return run("mount", "-t", "tmpfs", "-o", "size=\(megabytes)m,mode=700", "kvd", path)
                ? SmallDisk(path, kind, folder) : nil
        }
        // XFS needs 300 MB, so a file takes the surplus. ext4 would keep a share for root.
        guard run("truncate", "-s", "\(megabytes + 300)M", image),
            run("mkfs.\(kind)", kind == .ext4 ? "-qm0" : "-q", image),
            run("mount", "-o", "loop", image, path)
        else { return nil }
        let disk = SmallDisk(path, kind, folder)
        let surplus = disk.freeBytes - megabytes << 20
        return run("fallocate", "-l", "\(surplus)", "\(path)/surplus") ? disk : nil
    }

    private var freeBytes: Int {
        var volume = statvfs()
        return statvfs(path, &volume) == 0 ? Int(volume.f_bavail * volume.f_frsize) : 0
    }

    /// Makes a snapshot on btrfs, and otherwise a copy, which shares the blocks on XFS.
    package func shareBlocks(of source: String) throws {
        let command =
            kind == .btrfs
            ? ["btrfs", "subvolume", "snapshot", path] : ["cp", "-r", "--reflink=auto", source]
        _ = try Invocation(command + ["\(path)/copy"]).output()
    }

    package func unmount() {
        guard isMounted else { return }
        isMounted = false
        Self.unmount(path)
    }

    /// Unmounts all disks when a signal ends the process.
    package static func unmountAll() {
        for path in mounted.withLock({ $0 }) { unmount(path) }
    }

    private static func unmount(_ path: String) {
        // Lazily, as a member may have files open.
        _ = run("umount", "-l", path)
        mounted.withLock { _ = $0.remove(path) }
    }

    /// Copies the files for an analysis after a failure.
    package func copy(to folder: String) {
        empty()
        _ = Self.run("cp", "-a", "--sparse=always", "\(path)/.", folder)
    }

    private var ballast: String { "\(path)/ballast" }

    /// Fills the free space.
    package func fill() throws {
        let file = open(ballast, O_WRONLY | O_CREAT | O_APPEND, 0o600)
        guard file >= 0 else { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
        defer { close(file) }
        let page = [UInt8](repeating: 1, count: 1 << 16)
        // A sync frees space that XFS and btrfs have set aside.
        for count in [page.count, 4096, 4096] {
            while write(file, page, count) > 0 {}
            if kind != .tmpfs { _ = Self.run("sync", "-f", path) }
        }
    }

    package func empty() {
        unlink(ballast)
        // btrfs frees blocks with its next commit.
        if kind == .btrfs { _ = Self.run("sync", "-f", path) }
    }

    private static func run(_ arguments: String...) -> Bool {
        Invocation(arguments).succeeds()
    }
}
