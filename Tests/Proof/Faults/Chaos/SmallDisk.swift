import Foundation
import Synchronization
package import TestSupport

/// A small tmpfs that a test can fill. Only root can mount one.
package final class SmallDisk {
    package let path: String
    private var isMounted = true

    /// Fits the log's first segments, its reserve and some snapshots.
    package static let usualMegabytes = 224

    /// All disks that this process has mounted.
    private static let mounted = Mutex<Set<String>>([])

    private init(_ path: String) {
        self.path = path
        Self.mounted.withLock { _ = $0.insert(path) }
    }

    deinit { unmount() }

    /// Returns nil where mounting is not permitted.
    package static func mount(
        in folder: TemporaryDirectory, megabytes: Int = usualMegabytes
    ) -> SmallDisk? {
        let path = folder.path("small-disk")
        guard getuid() == 0, mkdir(path, 0o700) == 0,
            run("mount", "-t", "tmpfs", "-o", "size=\(megabytes)m,mode=700", "kvd-chaos", path)
        else { return nil }
        return SmallDisk(path)
    }

    func unmount() {
        guard isMounted else { return }
        isMounted = false
        Self.unmount(path)
    }

    /// Unmounts all disks when a signal ends the process.
    static func unmountAll() {
        for path in mounted.withLock({ $0 }) { unmount(path) }
    }

    private static func unmount(_ path: String) {
        // Lazily, as a member may have files open.
        _ = run("umount", "-l", path)
        mounted.withLock { _ = $0.remove(path) }
    }

    /// Copies the files for an analysis after a failure.
    func copy(to folder: String) {
        empty()
        _ = Self.run("cp", "-a", "--sparse=always", "\(path)/.", folder)
    }

    private var ballast: String { "\(path)/ballast" }

    /// Fills the free space.
    package func fill() throws {
        let file = open(ballast, O_WRONLY | O_CREAT | O_APPEND, 0o600)
        guard file >= 0 else { throw ChaosError("cannot open \(ballast): errno \(errno)") }
        defer { close(file) }
        let page = [UInt8](repeating: 1, count: 1 << 16)
        while write(file, page, page.count) > 0 {}
    }

    package func empty() { unlink(ballast) }

    private static func run(_ arguments: String...) -> Bool {
        Invocation(arguments).succeeds()
    }
}
