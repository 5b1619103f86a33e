// Programs that import this module use `SplitMix64` and `MachineClock`, which are in `Platform`.
@_exported public import Platform

/// Access to files. kvd uses `PosixStorage`, tests use `SimulatedStorage`.
///
/// All files that kvd keeps go through these two protocols. So tests can cause every disk fault:
/// lost and torn writes, lost names, damaged bits, full disks, failing calls, power failures in any
/// call.
///
/// Callers may rely on what POSIX and disks guarantee, and on no more:
/// - A write is durable after `sync()` of the file. Until then each 512-byte sector of it can be
///   lost, in any order.
/// - A created, renamed or removed name is durable after `syncDirectory` of its directory. A rename
///   is atomic.
/// - After a failed `sync()` the contents of the file are unknown, and the caller must stop using
///   it. A second `sync()` may report success without writing anything.
/// - Writes survive the death of the process (`kill -9`), but not a power failure.
///
/// There is no buffering here. `Storage` builds whole batches in its own memory and passes a
/// pointer. Only interrupted system calls and short writes are repeated.
public protocol FileStorage: Sendable {
    associatedtype File: StorageFile

    /// Opens a file. New files have mode 0600.
    func open(_ path: String, for use: StorageUse) throws(StorageError) -> File

    /// Returns nil if nothing is there.
    func kind(of path: String) throws(StorageError) -> StorageKind?

    /// Returns the names in `directory`, sorted by bytes, without `.` and `..`.
    func list(_ directory: String) throws(StorageError) -> [String]

    /// Creates one directory with mode 0700. Throws `EEXIST` if the name is taken.
    func createDirectory(_ path: String) throws(StorageError)

    /// Renames `source`, and replaces `target` if it exists.
    func rename(_ source: String, to target: String) throws(StorageError)

    /// Removes a file or an empty directory.
    func remove(_ path: String) throws(StorageError)

    /// Makes the names in `directory` durable. Has no effect if the file system cannot do it.
    func syncDirectory(_ directory: String) throws(StorageError)

    /// Returns how many more bytes files in `directory` may take, or nil if that is unknown.
    func freeBytes(in directory: String) -> Int?

    /// Opens or creates a lock file, locks it, and writes this process's id into it. The lock lasts
    /// as long as the returned file.
    ///
    /// Throws `EWOULDBLOCK` with `lockHolder` if another open file has the lock.
    func lock(_ path: String) throws(StorageError) -> File

    /// The process id that `lock` writes.
    var processID: Int32 { get }

    /// Identifies the time from one boot to the next. The page cache survives for as long as this
    /// stays the same.
    func bootID() throws(StorageError) -> BootID
}

/// An open file. It closes with its last reference.
public protocol StorageFile: AnyObject, Sendable {
    var path: String { get }

    func sizeBytes() throws(StorageError) -> Int

    /// Returns false if the file was renamed, removed or replaced after it was opened.
    func isAtPath() throws(StorageError) -> Bool

    /// Fills `memory` from `offset` on. Returns fewer bytes only at the end of the file.
    func read(into memory: UnsafeMutableRawBufferPointer, at offset: Int) throws(StorageError)
        -> Int

    /// Writes all of `bytes`. After an error a part of them may be in the file.
    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(StorageError)

    /// Extends the file to at least `sizeBytes` with zeros, and reserves the blocks if the file
    /// system can.
    func preallocate(sizeBytes: Int) throws(StorageError)

    /// Cuts the file, or extends it with zeros, to `sizeBytes`.
    func truncate(sizeBytes: Int) throws(StorageError)

    /// Makes all writes and the size durable (fdatasync).
    func sync() throws(StorageError)

    /// Asks the file system to overwrite this empty file in place. It may refuse.
    func disableCopyOnWrite()

    /// Whether a write over the file's blocks needs new blocks, and so can fail on a full disk.
    var copiesOnWrite: Bool { get }

    /// Whether the device has the same bytes in `range` as the page cache. Returns false if that is
    /// unknown. Call `sync()` first.
    func isOnDevice(_ range: Range<Int>) -> Bool

    /// Locks the file like `FileStorage.lock`, for as long as it is open.
    func lockExclusively() throws(StorageError)

    /// Maps the first `sizeBytes` of the file into memory, shared with the file. The file must be
    /// that long.
    func map(sizeBytes: Int) throws(StorageError) -> MappedRegion
}

public enum StorageUse: Sendable {
    case reading
    /// Reading and writing of an existing file.
    case updating
    /// Like `updating`, for a file that must not exist yet.
    case creating
    /// Like `updating`. Creates the file if it is missing.
    case creatingIfMissing
    /// Like `updating`. Empties the file, or creates it if it is missing.
    case replacing
}

public enum StorageKind: Sendable {
    case file
    case directory
    case other
}

/// Identifies the time from one boot of the machine to the next.
public struct BootID: Hashable, Sendable {
    public var high: UInt64
    public var low: UInt64

    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }
}

/// Mapped bytes of a file. The owner makes sure that only one thread writes.
public final class MappedRegion: @unchecked Sendable {
    public let bytes: UnsafeMutableRawBufferPointer
    private let release: (UnsafeMutableRawBufferPointer) -> Void

    init(
        _ bytes: UnsafeMutableRawBufferPointer,
        release: @escaping (UnsafeMutableRawBufferPointer) -> Void
    ) {
        self.bytes = bytes
        self.release = release
    }

    deinit { release(bytes) }
}

extension FileStorage {
    public func freeBytes(in directory: String) -> Int? { nil }
}

extension StorageFile {
    public func isAtPath() throws(StorageError) -> Bool { true }
    public func disableCopyOnWrite() {}
    public var copiesOnWrite: Bool { false }
    public func isOnDevice(_ range: Range<Int>) -> Bool { false }

    /// Returns `count` bytes from `offset` on, fewer only at the end of the file.
    public func read(count: Int, at offset: Int) throws(StorageError) -> [UInt8] {
        precondition(count >= 0 && offset >= 0)
        let memory = UnsafeMutableRawBufferPointer.allocate(byteCount: count, alignment: 16)
        defer { memory.deallocate() }
        let got = try read(into: memory, at: offset)
        return Array(memory[..<got])
    }

    /// Returns the contents of the file.
    public func readAll() throws(StorageError) -> [UInt8] {
        try read(count: try sizeBytes(), at: 0)
    }

    public func write(_ bytes: [UInt8], at offset: Int) throws(StorageError) {
        try bytes.span.bytes.withUnsafeBytes { bytes throws(StorageError) in
            try write(bytes, at: offset)
        }
    }
}
