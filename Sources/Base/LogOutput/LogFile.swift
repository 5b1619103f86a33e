internal import Glibc
internal import Platform
internal import Synchronization

/// A file that log lines are appended to, with or without rotation. Thread-safe.
///
/// The thread that writes a line also renames a full file. A thread of its own compresses and
/// deletes the older ones.
package final class LogFile: Sendable {
    private let path: String
    private let rotation: Rotation?
    private let descriptor: Mutex<Int32>

    private final class Rotation: Sendable {
        let bytesMax: Int
        let backups: LogBackups
        let worker = SerialWorker(named: "kvd-log-files", .background)
        private let isQueued = Atomic(false)

        init(_ settings: LogRotation, path: String) {
            bytesMax = settings.bytesMax
            backups = LogBackups(of: path, settings)
        }

        /// Has the backups tidied. At most one such job waits.
        func tidy() {
            guard !isQueued.exchange(true, ordering: .sequentiallyConsistent) else { return }
            worker.submit { [self] in
                isQueued.store(false, ordering: .sequentiallyConsistent)
                backups.tidy(now: LogLine.now())
            }
        }
    }

    /// Opens or creates the file. With rotation it also creates missing directories, as etcd does.
    package init(path: String, rotation settings: LogRotation?) throws(LogFileError) {
        if settings != nil { Self.makeDirectories(above: path) }
        let opened = Self.open(path, mode: settings == nil ? 0o644 : 0o600)
        guard opened >= 0 else { throw LogFileError(path: path, code: errno) }
        self.path = path
        descriptor = Mutex(opened)
        rotation = settings.map { Rotation($0, path: path) }
        rotation?.tidy()
    }

    deinit {
        rotation?.worker.stop()
        descriptor.withLock { _ = close($0) }
    }

    /// Throws if `init` would. Changes no file.
    package static func check(path: String, isRotated: Bool) throws(LogFileError) {
        var file = stat()
        if stat(path, &file) == 0 {
            guard file.st_mode & S_IFMT != S_IFDIR else {
                throw LogFileError(path: path, code: EISDIR)
            }
            guard access(path, W_OK) == 0 else { throw LogFileError(path: path, code: errno) }
            return
        }
        guard errno == ENOENT else { throw LogFileError(path: path, code: errno) }
        let above = directories(above: path)
        let nearest = isRotated ? above.last { access($0, F_OK) == 0 } : above.last
        guard access(nearest ?? ".", W_OK | X_OK) == 0 else {
            throw LogFileError(path: path, code: errno)
        }
    }

    func write(_ line: [UInt8]) {
        descriptor.withLock { descriptor in
            if let rotation { rotateIfFull(&descriptor, adding: line.count, rotation) }
            LogStream(descriptor: descriptor).write(line)
        }
    }

    /// If a step fails, the lines go on into the open file, and the next line tries again.
    private func rotateIfFull(_ descriptor: inout Int32, adding count: Int, _ rotation: Rotation) {
        // The size is not cached, because another program may truncate the file.
        var file = stat()
        guard fstat(descriptor, &file) == 0, file.st_mode & S_IFMT == S_IFREG, file.st_size > 0,
            Int(file.st_size) + count > rotation.bytesMax
        else { return }
        let backup = rotation.backups.unusedPath(at: LogLine.now())
        guard rename(path, backup) == 0 || errno == ENOENT else { return }
        let next = Self.open(path, mode: file.st_mode & 0o777)
        guard next >= 0 else {
            rename(backup, path)
            return
        }
        close(descriptor)
        descriptor = next
        rotation.tidy()
    }

    /// O_NONBLOCK keeps a named pipe without a reader from blocking the server.
    private static func open(_ path: String, mode: mode_t) -> Int32 {
        let flags = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK
        return openat(AT_FDCWD, path, flags, mode)
    }

    /// Returns `/`, `/a/` and `/a/b/` for `/a/b/c`.
    private static func directories(above path: String) -> [String] {
        path.indices.filter { path[$0] == "/" }.map { String(path[...$0]) }
    }

    /// A failure shows when the file is opened.
    private static func makeDirectories(above path: String) {
        for directory in directories(above: path) { mkdir(directory, 0o755) }
    }
}

/// A log file cannot be opened.
package struct LogFileError: Error, Equatable, CustomStringConvertible {
    let path: String
    let code: Int32

    package var description: String {
        "cannot write the log to \(path): \(String(cString: strerror(code)))"
    }

    package var advice: String {
        code == ENOENT
            ? "Create its directory, or name another file in log-outputs."
            : "Name a file in log-outputs that the user of kvd may write, or stderr."
    }
}
