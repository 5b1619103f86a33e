import Glibc
public import StorageIO

/// A job that prepares the next segment. It can run on any thread, and its result goes back to
/// `WAL`.
public struct SegmentPreparation<IO: FileStorage>: Sendable {
    enum Source: Sendable {
        /// A new file with reserved blocks, filled with zeros if wanted.
        case fresh(writesZeros: Bool)
        /// A released segment, whose contents stay.
        case recycled
        /// A new file whose blocks can be freed piece by piece.
        case reserve
    }

    let storage: IO
    /// `<number>.tmp` or `<number>.recycled.tmp` in the log's directory. A restart removes such
    /// files.
    let path: String
    let size: SegmentSize
    let source: Source

    /// Returns a durable file that is not part of the log yet. It is smaller than a full segment if
    /// the disk has little free space.
    public func run() throws(StorageError) -> PreparedSegment<IO> {
        do throws(StorageError) {
            switch source {
            case .recycled: return try reuse()
            case .reserve: return try make(writesZeros: false)
            case .fresh(let writesZeros): return try make(writesZeros: writesZeros)
            }
        } catch {
            // Frees the space of the partial file.
            try? storage.remove(path)
            throw error
        }
    }

    private func make(writesZeros: Bool) throws(StorageError) -> PreparedSegment<IO> {
        guard let sizeBytes = size.bytes(free: freeBytes) else {
            throw StorageError(.preallocate, path, code: ENOSPC)
        }
        let file = try storage.open(path, for: .replacing)
        file.disableCopyOnWrite()
        if case .reserve = source {
            try file.preallocateInPieces(from: 0, to: sizeBytes)
        } else {
            try file.preallocate(sizeBytes: sizeBytes)
        }
        // Under copy-on-write, zeros would use up the reserved blocks and speed up no sync.
        if writesZeros, !file.copiesOnWrite { try fillWithZeros(file, sizeBytes: sizeBytes) }
        try file.sync()
        return PreparedSegment(file: file, path: path, sizeBytes: sizeBytes, oldDataEnd: 0)
    }

    /// Linux caches a file in pieces of the size in which it was written, and a later write and its
    /// sync each walk a whole piece. So the writes are small. Frequent syncs keep them from
    /// delaying the log's own syncs.
    private func fillWithZeros(_ file: IO.File, sizeBytes: Int) throws(StorageError) {
        let zeros = [UInt8](repeating: 0, count: min(sizeBytes, 16 << 10))
        for end in stride(from: zeros.count, through: sizeBytes, by: zeros.count) {
            try file.write(zeros, at: end - zeros.count)
            if end.isMultiple(of: 512 << 10) { try file.sync() }
        }
    }

    private func reuse() throws(StorageError) -> PreparedSegment<IO> {
        let file = try storage.open(path, for: .updating)
        // A copy of the data dir may have come to share the blocks since their release.
        guard !file.copiesOnWrite else { return try make(writesZeros: false) }
        let oldBytes = try file.sizeBytes()
        var sizeBytes = size.fullBytes
        if oldBytes > sizeBytes {
            try file.truncate(sizeBytes: sizeBytes)
        } else if oldBytes < sizeBytes {
            sizeBytes = size.extended(oldBytes, used: 0, free: freeBytes)
            if oldBytes < sizeBytes { try file.preallocate(sizeBytes: sizeBytes) }
        }
        try file.sync()
        return PreparedSegment(
            file: file, path: path, sizeBytes: sizeBytes, oldDataEnd: min(oldBytes, sizeBytes))
    }

    private var freeBytes: Int? { storage.freeBytes(in: parentPath(of: path)) }
}

/// A file that can become the next segment.
public struct PreparedSegment<IO: FileStorage>: Sendable {
    let file: IO.File
    let path: String
    let sizeBytes: Int
    /// End of the file's old data. Zeros follow.
    let oldDataEnd: Int
}

enum PreparationState<IO: FileStorage> {
    case none
    case underWay
    case done(PreparedSegment<IO>)
}
