import Glibc
import RaftModel
package import StorageIO

extension WAL {
    /// Locks the log in `directory`, reads it with `LogReader`, and opens it for appending.
    ///
    /// Throws without writing if the log is damaged. Otherwise a torn write at the end is cleared,
    /// and everything that was read becomes durable before this returns. Prepared and recycled
    /// files are removed; a reserve stays.
    public static func recover(
        in directory: String, storage: IO, from snapshot: WALSnapshotRecord = .none,
        expecting expected: WALMetadata? = nil, options: WALOptions = .init(),
        progress: ((_ bytesRead: Int, _ bytesTotal: Int) -> Void)? = nil
    ) throws(WALError) -> (wal: WAL, log: RecoveredLog) {
        let verified = try verify(
            try lock(directory, storage), in: directory, storage: storage, from: snapshot,
            expecting: expected, keepsEntries: true, within: .unlimited, progress: progress)
        return try open(verified, in: directory, storage: storage, options: options)
    }

    /// A log that was read, and that nothing was written to.
    package struct Verified: Sendable {
        /// nil for a data dir without locks, whose log cannot be opened.
        fileprivate let locked: LockedSegment<IO>?
        package let log: RecoveredLog
        fileprivate let tail: LogReader<IO>.Tail
    }

    private static func lock(
        _ directory: String, _ storage: IO
    ) throws(WALError) -> LockedSegment<IO> {
        let locked = try rethrowing(directory) { () throws(StorageError) in
            try LockedSegment.acquire(in: directory, storage: storage)
        }
        guard let locked else { throw WALError(.noLog, file: directory) }
        return locked
    }

    /// The first half of `recover`, which only reads. It uses the lock that `directory` holds.
    /// A server may be writing to a dir that is `unlocked`.
    ///
    /// - Parameter keepsEntries: if false, the log has `storedEntries` in place of `entries`.
    package static func verify(
        in directory: DataDirectory<IO>, from snapshot: WALSnapshotRecord,
        keepsEntries: Bool = true, within memory: MemoryCeiling = .unlimited,
        progress: ((_ bytesRead: Int, _ bytesTotal: Int) -> Void)? = nil
    ) throws(WALError) -> Verified {
        var locked = directory.logLock.segment
        if locked == nil, !directory.locks.isEmpty {
            locked = try lock(directory.walPath, directory.storage)
        }
        return try verify(
            locked, in: directory.walPath, storage: directory.storage, from: snapshot,
            expecting: nil, keepsEntries: keepsEntries, within: memory, progress: progress)
    }

    /// The second half of `recover`.
    package static func open(
        _ verified: Verified, in directory: DataDirectory<IO>, options: WALOptions
    ) throws(WALError) -> (wal: WAL, log: RecoveredLog) {
        let recovered = try open(
            verified, in: directory.walPath, storage: directory.storage, options: options)
        directory.logLock.release()
        return recovered
    }

    /// The caller locks the log before it is read, because a server that is stopping may still
    /// write.
    private static func verify(
        _ locked: LockedSegment<IO>?, in directory: String, storage: IO,
        from snapshot: WALSnapshotRecord, expecting expected: WALMetadata?, keepsEntries: Bool,
        within memory: MemoryCeiling, progress: ((_ bytesRead: Int, _ bytesTotal: Int) -> Void)?
    ) throws(WALError) -> Verified {
        let (log, tail) = try LogReader<IO>.readWithTail(
            directory, storage: storage, from: snapshot, expecting: expected,
            keepsEntries: keepsEntries, isLive: locked == nil, within: memory, progress: progress)
        return Verified(locked: locked, log: log, tail: tail)
    }

    private static func open(
        _ verified: Verified, in directory: String, storage: IO, options: WALOptions
    ) throws(WALError) -> (wal: WAL, log: RecoveredLog) {
        guard let locked = verified.locked else { preconditionFailure("a writer has the lock") }
        let (log, tail) = (verified.log, verified.tail)
        let path = "\(directory)/\(tail.position.segment)"
        let file = locked.file
        var uncleared: Range<Int>?
        let (hasReserve, sizeBytes) = try rethrowing(path) { () throws(StorageError) in
            // A server that ignores the locks has written to the log.
            guard locked.name == tail.position.segment else {
                throw StorageError(.lock, path, code: EWOULDBLOCK)
            }
            try rewrite(tail.syncedBytes..<tail.position.endBytes, of: file)
            let junk = tail.position.endBytes..<tail.junkEndBytes
            do throws(StorageError) { try clear(junk, of: file) } catch  where error.isOutOfSpace {
                uncleared = junk
            }
            // The cleanup precedes the extension, because it frees space.
            let hasReserve = try removeTemporaries(
                directory, storage, log.report.ignoredNames, options)
            try extend(
                file, used: tail.position.endBytes, free: storage.freeBytes(in: directory), options)
            try file.sync()
            // The segment's name may not be durable yet.
            try storage.syncDirectory(directory)
            return (hasReserve, try file.sizeBytes())
        }
        let wal = WAL(
            storage: storage, directory: directory, options: options, metadata: log.metadata,
            file: file, position: tail.position, closed: tail.closed,
            lastIndex: max(log.lastIndex, log.snapshots.map(\.index).max() ?? 0),
            hardState: log.hardState)
        wal.setCapacity(sizeBytes)
        wal.uncleared = uncleared
        if hasReserve { wal.reserve = .ready }
        return (wal, log)
    }

    /// Writes bytes again that are in the file already. After a failed sync the page cache marks
    /// them as clean, so a sync alone would do nothing. The log would then have a gap after a power
    /// failure.
    private static func rewrite(_ range: Range<Int>, of file: IO.File) throws(StorageError) {
        var offset = range.lowerBound
        while offset < range.upperBound {
            let piece = try file.read(count: min(1 << 20, range.upperBound - offset), at: offset)
            do throws(StorageError) {
                try file.write(piece, at: offset)
            } catch  where error.isOutOfSpace {
                // Under copy-on-write a full disk takes no write. The bytes need none if they have
                // reached the device.
                try file.sync()
                guard file.isOnDevice(range) else { throw error }
                return
            }
            offset += piece.count
        }
    }

    /// Clears old bytes, so that a longer log does not include them.
    private static func clear(_ range: Range<Int>, of file: IO.File) throws(StorageError) {
        // Zeros keep the blocks allocated, but take too long for the rest of a recycled file.
        guard range.count <= 1 << 20 else {
            return try file.truncate(sizeBytes: range.lowerBound)
        }
        guard !range.isEmpty else { return }
        try file.write([UInt8](repeating: 0, count: range.count), at: range.lowerBound)
    }

    /// Clears `uncleared`, durably.
    func clearLate(_ range: Range<Int>) throws(WALError) {
        let file = try file.get()
        try attempt(waitingForSpace: true) { () throws(StorageError) in
            try Self.clear(range, of: file)
            try file.sync()
        }
        uncleared = nil
    }

    private static func extend(
        _ file: IO.File, used: Int, free: Int?, _ options: WALOptions
    ) throws(StorageError) {
        let oldBytes = try file.sizeBytes()
        let newBytes = SegmentSize.segment(options.segmentBytes)
            .extended(oldBytes, used: used, free: free)
        guard oldBytes < newBytes else { return }
        do throws(StorageError) {
            try file.preallocate(sizeBytes: newBytes)
        } catch  where error.isOutOfSpace {
            // The segment counts as full, and the next one gets a size that fits.
        }
    }

    /// Removes files that an earlier run has prepared. Returns whether a reserve exists.
    private static func removeTemporaries(
        _ directory: String, _ storage: IO, _ names: [String], _ options: WALOptions
    ) throws(StorageError) -> Bool {
        var hasReserve = false
        for name in names where name.hasTemporarySuffix {
            let path = "\(directory)/\(name)"
            if name == reserveName, options.keepsReserve {
                let file = try storage.open(path, for: .reading)
                hasReserve = try isWorthKeeping(
                    file, free: storage.freeBytes(in: directory), options)
                if hasReserve { continue }
            }
            try storage.remove(path)
        }
        return hasReserve
    }

    /// A reserve that has lent most of its space, or that is copied on write, stays only if a
    /// better one may not fit.
    private static func isWorthKeeping(
        _ reserve: IO.File, free: Int?, _ options: WALOptions
    ) throws(StorageError) -> Bool {
        let (size, bytes) = (SegmentSize.reserve(options.segmentBytes), try reserve.sizeBytes())
        guard bytes >= size.leastBytes else { return false }
        let newBytes = size.bytes(free: free) ?? 0
        return newBytes <= (reserve.copiesOnWrite ? bytes / 2 : bytes * 2)
    }
}

extension String {
    var hasTemporarySuffix: Bool { utf8.suffix(4).elementsEqual(".tmp".utf8) }
}
