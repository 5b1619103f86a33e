import CKvd
import Glibc

/// A file on the real disk. Thread-safe, because pread and pwrite use no file position.
public final class PosixFile: StorageFile {
    public let path: String
    let descriptor: Int32

    init(path: String, descriptor: Int32) {
        precondition(descriptor >= 0)
        self.path = path
        self.descriptor = descriptor
    }

    // Errors of close() are ignored, because `sync()` reports every failed write.
    deinit { close(descriptor) }

    public func sizeBytes() throws(StorageError) -> Int {
        var status = stat()
        try Posix.call(.inspect, path) { Int(fstat(descriptor, &status)) }
        return Int(status.st_size)
    }

    public func isAtPath() throws(StorageError) -> Bool {
        var (opened, named) = (stat(), stat())
        do throws(StorageError) {
            try Posix.call(.inspect, path) { Int(fstat(descriptor, &opened)) }
            try Posix.call(.inspect, path) { Int(stat(path, &named)) }
        } catch  where error.isMissing {
            return false
        }
        return opened.st_dev == named.st_dev && opened.st_ino == named.st_ino
    }

    public func read(
        into memory: UnsafeMutableRawBufferPointer, at offset: Int
    ) throws(StorageError) -> Int {
        precondition(offset >= 0)
        var done = 0
        while done < memory.count {
            let rest = UnsafeMutableRawBufferPointer(rebasing: memory[done...])
            let count = try Posix.call(.read, path) {
                pread(descriptor, rest.baseAddress, rest.count, offset + done)
            }
            if count == 0 { break }
            done += count
        }
        return done
    }

    public func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(StorageError) {
        precondition(offset >= 0)
        var done = 0
        while done < bytes.count {
            let rest = UnsafeRawBufferPointer(rebasing: bytes[done...])
            let count = try Posix.call(.write, path) {
                pwrite(descriptor, rest.baseAddress, rest.count, offset + done)
            }
            // Without this check a write of zero bytes would repeat for ever.
            guard count > 0 else { throw StorageError(.write, path, code: EIO) }
            done += count
        }
    }

    public func preallocate(sizeBytes: Int) throws(StorageError) {
        precondition(sizeBytes > 0)
        try Posix.check(.preallocate, path, kvd_preallocate(descriptor, Int64(sizeBytes)))
    }

    public func truncate(sizeBytes: Int) throws(StorageError) {
        precondition(sizeBytes >= 0)
        try Posix.call(.truncate, path) { Int(ftruncate(descriptor, sizeBytes)) }
    }

    /// The log uses neither O_DIRECT nor io_uring. With the first, each new commit index would wait
    /// for the device. The second passes each sync to a kernel thread, which is no faster.
    public func sync() throws(StorageError) {
        try Posix.call(.sync, path) { Int(fdatasync(descriptor)) }
    }

    fileprivate func closeCopy() throws(StorageError) {
        let copy = try Posix.call(.sync, path) { Int(fcntl(descriptor, F_DUPFD_CLOEXEC, 0)) }
        // Linux frees the descriptor even after EINTR, so the call must not be repeated.
        guard close(Int32(copy)) == 0 else { throw StorageError(.sync, path, code: errno) }
    }

    public func disableCopyOnWrite() { kvd_disable_copy_on_write(descriptor) }

    public var copiesOnWrite: Bool { kvd_copies_on_write(descriptor) }

    public func isOnDevice(_ range: Range<Int>) -> Bool {
        let direct = open(path, O_RDONLY | O_CLOEXEC | kvd_open_direct)
        guard direct >= 0 else { return false }
        defer { close(direct) }
        // A direct read must be aligned to the block size, which is at most this.
        let step = 64 << 10
        let memory = UnsafeMutableRawBufferPointer.allocate(byteCount: step, alignment: step)
        defer { memory.deallocate() }
        let starts = stride(from: range.lowerBound / step * step, to: range.upperBound, by: step)
        return starts.allSatisfy { start in
            let count = min(step, range.upperBound - start)
            guard let cached = try? read(count: count, at: start), cached.count == count,
                pread(direct, memory.baseAddress, step, start) >= count
            else { return false }
            return memory[..<count].elementsEqual(cached)
        }
    }

    public func lockExclusively() throws(StorageError) {
        do throws(StorageError) {
            try Posix.check(.lock, path, kvd_lock_exclusive(descriptor))
        } catch  where error.isLocked {
            var error = error
            error.lockHolder = LockHolder.find(descriptor)
            throw error
        }
    }

    public func map(sizeBytes: Int) throws(StorageError) -> MappedRegion {
        // A store past the end of a mapped file kills the process with SIGBUS.
        guard try self.sizeBytes() >= sizeBytes, sizeBytes > 0 else {
            throw StorageError(.map, path, code: EINVAL)
        }
        let address = mmap(nil, sizeBytes, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0)
        guard let address, address != MAP_FAILED else {
            throw StorageError(.map, path, code: errno)
        }
        let bytes = UnsafeMutableRawBufferPointer(start: address, count: sizeBytes)
        return MappedRegion(bytes) { munmap($0.baseAddress, $0.count) }
    }
}

extension StorageFile {
    /// Lets the file system see a `close`, and keeps the file open. A mounted bucket finishes its
    /// upload and reports a failure only then, and may have no file to read before.
    package func endWrites() throws(StorageError) { try (self as? PosixFile)?.closeCopy() }
}
