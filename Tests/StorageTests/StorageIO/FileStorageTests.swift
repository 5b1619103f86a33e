import Foundation
import StorageIO
import Synchronization
import TestSupport
import Testing

/// The common behaviour of both implementations of `FileStorage`.
@Suite struct FileStorageTests {
    @Test func posixStorageMeetsTheContract() throws {
        let directory = try TemporaryDirectory()
        try exercise(PosixStorage(), in: directory.path)
    }

    @Test func simulatedStorageMeetsTheContract() throws {
        let storage = SimulatedStorage(seed: 1)
        try storage.createDirectory("/d")
        try exercise(storage, in: "/d")
    }

    private func exercise<IO: FileStorage>(_ storage: IO, in root: String) throws {
        try names(storage, root)
        try directories(storage, root)
        try bytes(storage, root)
        try errors(storage, root)
        try mapping(storage, root)
        try overlappingWriters(storage, root)
    }

    private func overlappingWriters<IO: FileStorage>(_ storage: IO, _ root: String) throws {
        let path = "\(root)/backup"
        let earlier = try PendingFile(path, suffix: ".part", storage: storage)
        try earlier.sync()
        let later = try PendingFile(path, suffix: ".part", storage: storage)
        try later.file.write([2], at: 0)
        #expect(throws: StorageError.self) { try earlier.publish() }
        earlier.discard()
        try later.sync()
        try later.publish()
        try earlier.file.write([1, 1], at: 0)
        #expect(throws: StorageError.self) { try earlier.sync() }
        #expect(try storage.open(path, for: .reading).readAll() == [2])

        try PendingFile(path, suffix: ".part", storage: storage).discard()
        #expect(try storage.list(root).filter { $0.hasPrefix("backup") } == ["backup"])
    }

    private func directories<IO: FileStorage>(_ storage: IO, _ root: String) throws {
        for path in ["\(root)/deep", "\(root)/deep/deeper/deepest", "\(root)/deep"] {
            try storage.createDirectories(path)
            #expect(try storage.kind(of: path) == .directory)
        }
        _ = try storage.open("\(root)/deep/file", for: .creating)
        #expect(throws: StorageError(.createDirectory, "\(root)/deep/file", code: ENOTDIR)) {
            try storage.createDirectories("\(root)/deep/file")
        }
    }

    private func names<IO: FileStorage>(_ storage: IO, _ root: String) throws {
        #expect(try storage.list(root) == [])
        try storage.createDirectory("\(root)/sub")
        for name in ["b", "a", "B"] { _ = try storage.open("\(root)/\(name)", for: .creating) }
        #expect(try storage.list(root) == ["B", "a", "b", "sub"])
        #expect(try storage.kind(of: "\(root)/sub") == .directory)
        #expect(try storage.kind(of: "\(root)/a") == .file)
        #expect(try storage.kind(of: "\(root)/nothing") == nil)
        try storage.rename("\(root)/a", to: "\(root)/b")
        try storage.remove("\(root)/B")
        try storage.syncDirectory(root)
        #expect(try storage.list(root) == ["b", "sub"])
    }

    private func bytes<IO: FileStorage>(_ storage: IO, _ root: String) throws {
        let file = try storage.open("\(root)/bytes", for: .replacing)
        try file.write([1, 2, 3], at: 0)
        try file.write([9], at: 5)
        #expect(try file.readAll() == [1, 2, 3, 0, 0, 9])
        #expect(try file.read(count: 10, at: 4) == [0, 9])
        #expect(try file.read(count: 10, at: 100) == [])
        try file.truncate(sizeBytes: 2)
        try file.preallocate(sizeBytes: 4)
        try file.sync()
        #expect(try file.readAll() == [1, 2, 0, 0])
        try file.preallocate(sizeBytes: 1)
        #expect(try file.sizeBytes() == 4)
        let again = try storage.open("\(root)/bytes", for: .creatingIfMissing)
        #expect(try again.sizeBytes() == 4)
        let emptied = try storage.open("\(root)/bytes", for: .replacing)
        #expect(try emptied.sizeBytes() == 0)
    }

    private func errors<IO: FileStorage>(_ storage: IO, _ root: String) throws {
        #expect(throws: StorageError(.open, "\(root)/none", code: ENOENT)) {
            try storage.open("\(root)/none", for: .reading)
        }
        #expect(throws: StorageError(.open, "\(root)/bytes", code: EEXIST)) {
            try storage.open("\(root)/bytes", for: .creating)
        }
        #expect(throws: StorageError(.createDirectory, "\(root)/sub", code: EEXIST)) {
            try storage.createDirectory("\(root)/sub")
        }
        #expect(throws: StorageError(.list, "\(root)/none", code: ENOENT)) {
            try storage.list("\(root)/none")
        }
        #expect(throws: StorageError(.remove, "\(root)/none", code: ENOENT)) {
            try storage.remove("\(root)/none")
        }
        let empty = try storage.open("\(root)/empty", for: .creating)
        #expect(throws: StorageError(.map, "\(root)/empty", code: EINVAL)) {
            try empty.map(sizeBytes: 4096)
        }
    }

    private func mapping<IO: FileStorage>(_ storage: IO, _ root: String) throws {
        let file = try storage.open("\(root)/mapped", for: .creating)
        try file.truncate(sizeBytes: 4096)
        let region = try file.map(sizeBytes: 4096)
        region.bytes[7] = 42
        #expect(try file.read(count: 2, at: 6) == [0, 42])
        #expect(try storage.bootID() == storage.bootID())
    }

    @Test func createsDirectoriesConcurrently() throws {
        let directory = try TemporaryDirectory()
        let storage = PosixStorage()
        for round in 0..<50 {
            let path = "\(directory.path)/\(round)/a/b/c"
            let failures = Mutex<[StorageError]>([])
            DispatchQueue.concurrentPerform(iterations: 8) { _ in
                do throws(StorageError) {
                    try storage.createDirectories(path)
                } catch {
                    failures.withLock { $0.append(error) }
                }
            }
            #expect(failures.withLock { $0 } == [])
            #expect(try storage.kind(of: path) == .directory)
        }
    }

    @Test func lockNamesItsHolder() throws {
        let directory = try TemporaryDirectory()
        let path = "\(directory.path)/LOCK"
        let storage = PosixStorage()
        var held: PosixFile? = try storage.lock(path)
        #expect(try held?.readAll() == Array("\(getpid())\n".utf8))
        let error = #expect(throws: StorageError.self) { try storage.lock(path) }
        #expect(error?.lockHolder == getpid())
        #expect(error?.description.contains("process \(getpid()) is using it") == true)
        held = nil
        // Another test may have forked a process that still has this descriptor.
        let deadline = ContinuousClock.now + .seconds(60)
        while ContinuousClock.now < deadline, (try? storage.lock(path)) == nil { usleep(1000) }
        #expect(throws: Never.self) { _ = try storage.lock(path) }
    }

    /// flock(1) holds the lock until its standard input ends.
    @Test func detectsTheLockOfAnotherProcess() throws {
        let directory = try TemporaryDirectory()
        let path = "\(directory.path)/LOCK"
        let (input, output) = (Pipe(), Pipe())
        let process = try Invocation([
            "flock", path, "/bin/sh", "-c", "echo $$ > \(path); echo ready; read line",
        ]).start(
            input: .descriptor(input.fileHandleForReading.fileDescriptor),
            output: .descriptor(output.fileHandleForWriting.fileDescriptor))
        try output.fileHandleForWriting.close()
        #expect(output.fileHandleForReading.availableData == Data("ready\n".utf8))
        let error = #expect(throws: StorageError.self) { try PosixStorage().lock(path) }
        #expect(error?.isLocked == true)
        #expect(error?.lockHolder != nil && error?.lockHolder != getpid())
        try input.fileHandleForWriting.close()
        #expect(process.wait(atMost: .seconds(60)) != nil)
        #expect(throws: Never.self) { _ = try PosixStorage().lock(path) }
    }

    /// etcd 2.x and etcd 3.x use different kinds of locks.
    @Test(arguments: [true, false]) func bothKindsOfLocksAreSeen(isOfOpenFile: Bool) throws {
        let directory = try TemporaryDirectory()
        let path = "\(directory.path)/segment"
        let storage = PosixStorage()
        _ = try storage.open(path, for: .creating)
        let descriptor = Glibc.open(path, O_RDWR | O_CLOEXEC)
        try #require(descriptor >= 0)
        if isOfOpenFile {
            var whole = flock()
            whole.l_type = Int16(F_WRLCK)
            // F_OFD_SETLK
            try #require(fcntl(descriptor, 37, &whole) == 0)
        } else {
            try #require(flock(descriptor, LOCK_EX) == 0)
        }
        let file = try storage.open(path, for: .updating)
        let error = #expect(throws: StorageError.self) { try file.lockExclusively() }
        #expect(error?.isLocked == true)
        #expect(error?.lockHolder == getpid())
        close(descriptor)
        // The lock of the other kind was released. Another test may have forked a process that
        // still has this descriptor.
        let other = try storage.open(path, for: .updating)
        let deadline = ContinuousClock.now + .seconds(60)
        while ContinuousClock.now < deadline, (try? other.lockExclusively()) == nil { usleep(1000) }
        #expect(throws: StorageError.self) { try file.lockExclusively() }
        withExtendedLifetime(other) {}
    }

    /// A lock through a read-only file keeps writers out.
    @Test func locksAReadOnlyFile() throws {
        let directory = try TemporaryDirectory()
        let path = "\(directory.path)/db"
        let storage = PosixStorage()
        _ = try storage.open(path, for: .creating)
        let file = try storage.open(path, for: .reading)
        try file.lockExclusively()
        let other = try storage.open(path, for: .updating)
        #expect(throws: StorageError.self) { try other.lockExclusively() }
        withExtendedLifetime(file) {}
    }

    @Test func everyErrnoHasASentenceAndAdvice() {
        for code: Int32 in 1...133 {
            for operation in StorageOperation.allCases {
                let error = StorageError(operation, "/p/f", code: code)
                #expect(error.description.hasPrefix("cannot \(operation.rawValue) /p/f: "))
                #expect(!error.advice.isEmpty && error.advice.hasSuffix("."))
            }
        }
        let full = StorageError(.write, "/p/f", code: ENOSPC)
        #expect(
            full.description == "cannot write /p/f: No space left on device (ENOSPC). "
                + "Free space on that file system, or move the data dir to a bigger one.")
        #expect(full.isOutOfSpace)
        #expect(StorageError(.open, "/p/f", code: ENOSPC).advice.contains("inodes"))
    }

    /// The kernel returns EINVAL there, as for shared folders.
    @Test func toleratesDirectoriesWithoutSync() throws {
        let storage = PosixStorage()
        try storage.syncDirectory("/proc")
        #expect(!storage.canSyncDirectory("/proc"))
        let directory = try TemporaryDirectory()
        #expect(storage.canSyncDirectory(directory.path))
    }

    @Test func reportsFreeSpace() throws {
        let directory = try TemporaryDirectory()
        #expect(try #require(PosixStorage().freeBytes(in: directory.path)) > 0)
        #expect(PosixStorage().freeBytes(in: "\(directory.path)/none") == nil)
        // /proc has no size.
        #expect(PosixStorage().freeBytes(in: "/proc") == nil)
        let storage = SimulatedStorage(seed: 1)
        #expect(storage.freeBytes(in: "/") == nil)
        storage.capacityBytes = 100
        try storage.open("/a", for: .creating).write([1, 2, 3], at: 0)
        #expect(storage.freeBytes(in: "/") == 97)
    }
}
