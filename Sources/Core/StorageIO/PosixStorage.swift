import Glibc

/// The real disk. It has no state, so copies are the same disk.
public struct PosixStorage: FileStorage {
    /// Returns whether a call goes on waiting after this error and time.
    package typealias Patience = @Sendable (StorageError, _ waited: Duration) -> Bool

    private let descriptorWait: Patience?

    public init() { descriptorWait = nil }

    /// - Parameter descriptorWait: is asked while no file descriptor is free, or the kernel has no
    ///   memory for one.
    package init(descriptorWait: @escaping Patience) { self.descriptorWait = descriptorWait }

    public func open(_ path: String, for use: StorageUse) throws(StorageError) -> PosixFile {
        let flags: Int32 =
            switch use {
            case .reading: O_RDONLY
            case .updating: O_RDWR
            case .creating: O_RDWR | O_CREAT | O_EXCL
            case .creatingIfMissing: O_RDWR | O_CREAT
            case .replacing: O_RDWR | O_CREAT | O_TRUNC
            }
        return PosixFile(path: path, descriptor: try openDescriptor(.open, path, flags: flags))
    }

    private func openDescriptor(
        _ operation: StorageOperation, _ path: String, flags: Int32
    ) throws(StorageError) -> Int32 {
        let start = ContinuousClock.now
        while true {
            do throws(StorageError) {
                return try Int32(
                    Posix.call(operation, path) { Int(Glibc.open(path, flags | O_CLOEXEC, 0o600)) })
            } catch {
                guard [EMFILE, ENFILE, ENOMEM].contains(error.code),
                    descriptorWait?(error, .now - start) == true
                else { throw error }
                usleep(1000)
            }
        }
    }

    public func kind(of path: String) throws(StorageError) -> StorageKind? {
        var status = stat()
        do throws(StorageError) {
            try Posix.call(.inspect, path) { Int(stat(path, &status)) }
        } catch  where error.isMissing {
            return nil
        }
        return switch status.st_mode & S_IFMT {
        case S_IFREG: .file
        case S_IFDIR: .directory
        default: .other
        }
    }

    public func list(_ directory: String) throws(StorageError) -> [String] {
        let descriptor = try openDescriptor(.list, directory, flags: O_RDONLY | O_DIRECTORY)
        guard let stream = fdopendir(descriptor) else {
            defer { close(descriptor) }
            throw StorageError(.list, directory, code: errno)
        }
        defer { closedir(stream) }
        var names: [String] = []
        while true {
            // readdir returns nil at the end and after an error. Only errno distinguishes the two.
            errno = 0
            guard let entry = readdir(stream) else { break }
            let name = withUnsafeBytes(of: &entry.pointee.d_name) { raw in
                String(decoding: raw.prefix { $0 != 0 }, as: UTF8.self)
            }
            if name != ".", name != ".." { names.append(name) }
        }
        guard errno == 0 else { throw StorageError(.list, directory, code: errno) }
        return names.sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }

    public func createDirectory(_ path: String) throws(StorageError) {
        try Posix.call(.createDirectory, path) { Int(mkdir(path, 0o700)) }
    }

    public func rename(_ source: String, to target: String) throws(StorageError) {
        try Posix.call(.rename, source) { Int(Glibc.rename(source, target)) }
    }

    public func remove(_ path: String) throws(StorageError) {
        try Posix.call(.remove, path) { Int(Glibc.remove(path)) }
    }

    public func syncDirectory(_ directory: String) throws(StorageError) {
        let descriptor = try openDescriptor(
            .syncDirectory, directory, flags: O_RDONLY | O_DIRECTORY)
        defer { close(descriptor) }
        do throws(StorageError) {
            try Posix.call(.syncDirectory, directory) { Int(fsync(descriptor)) }
        } catch  where error.isUnsupported {
            // Shared folders and some network file systems have no such call.
        }
    }

    /// Returns false if `syncDirectory` has no effect in `directory`.
    package func canSyncDirectory(_ directory: String) -> Bool {
        let descriptor = Glibc.open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { return true }
        defer { close(descriptor) }
        return fsync(descriptor) == 0
            || !StorageError(.syncDirectory, directory, code: errno).isUnsupported
    }

    public func freeBytes(in directory: String) -> Int? {
        var volume = statvfs()
        // Some pseudo file systems report 0 for everything.
        guard statvfs(directory, &volume) == 0, volume.f_blocks > 0 else { return nil }
        let (bytes, isOverflow) = UInt64(volume.f_bavail)
            .multipliedReportingOverflow(by: UInt64(volume.f_frsize))
        return isOverflow ? .max : Int(clamping: bytes)
    }

    public func lock(_ path: String) throws(StorageError) -> PosixFile {
        let file = try open(path, for: .creatingIfMissing)
        try lockUnchanged(file)
        try sign(file)
        return file
    }

    public func bootID() throws(StorageError) -> BootID {
        let path = "/proc/sys/kernel/random/boot_id"
        let file = try open(path, for: .reading)
        // The file reports a size of 0. It has 8-4-4-4-12 hex digits.
        let text = try file.read(count: 64, at: 0)
        let digits = String(decoding: text, as: UTF8.self).filter(\.isHexDigit)
        guard digits.utf8.count == 32, let high = UInt64(digits.prefix(16), radix: 16),
            let low = UInt64(digits.suffix(16), radix: 16)
        else { throw StorageError(.bootID, path, code: EINVAL) }
        return BootID(high: high, low: low)
    }
}

/// Turns results of system calls into errors, and repeats calls after EINTR.
enum Posix {
    @discardableResult
    static func call(
        _ operation: StorageOperation, _ path: String, _ body: () -> Int
    ) throws(StorageError) -> Int {
        while true {
            let result = body()
            if result >= 0 { return result }
            let code = errno
            guard code == EINTR else { throw StorageError(operation, path, code: code) }
        }
    }

    /// Checks a result of CKvd's functions, which return the errno.
    static func check(
        _ operation: StorageOperation, _ path: String, _ code: Int32
    ) throws(StorageError) {
        guard code == 0 else { throw StorageError(operation, path, code: code) }
    }
}
