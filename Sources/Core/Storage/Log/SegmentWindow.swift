import CKvd
import Glibc
import StorageIO

/// Reads a segment through a buffer that moves along it.
///
/// The buffer grows to the largest record or batch. Each call invalidates the bytes of the last
/// one.
final class SegmentWindow {
    private static let chunkBytes = 1 << 20

    let file: any StorageFile
    let sizeBytes: Int
    /// If false, the buffer grows only for a record, and a larger batch is read twice. A running
    /// member reads that way, because it may be at its memory limit.
    private let holdsBatches: Bool
    private let ceiling: MemoryCeiling
    /// Receives the number of bytes of each read.
    private let progress: ((Int) -> Void)?
    private var memory = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    private var start = 0
    private var count = 0

    init(
        _ file: any StorageFile, holdsBatches: Bool = true,
        within ceiling: MemoryCeiling = .unlimited, progress: ((Int) -> Void)? = nil
    ) throws(StorageError) {
        self.file = file
        self.holdsBatches = holdsBatches
        self.ceiling = ceiling
        self.progress = progress
        sizeBytes = try file.sizeBytes()
        try resize(to: min(Self.chunkBytes, max(sizeBytes, WALFormat.pageBytes)))
    }

    deinit { free(memory.baseAddress) }

    /// Grows in place if it can, because a freed block stays resident.
    private func resize(to bytes: Int) throws(StorageError) {
        guard let base = realloc(memory.baseAddress, bytes) else {
            throw StorageError(.read, file.path, code: ENOMEM)
        }
        memory = UnsafeMutableRawBufferPointer(start: base, count: bytes)
    }

    private static func capacity(for bytes: Int) -> Int { bytes + bytes / 8 }

    /// Throws `ENOMEM` if a record of `bytes` would exceed the ceiling.
    func requireRoom(for bytes: Int) throws(StorageError) {
        guard bytes > memory.count else { return }
        do { try ceiling.requireStep(Self.capacity(for: bytes) - memory.count) } catch {
            throw StorageError(.read, file.path, code: ENOMEM)
        }
    }

    /// Returns the buffered bytes from `offset` on: at least `wanted`, fewer only at the end.
    func bytes(at offset: Int, wanted: Int) throws(StorageError) -> UnsafeRawBufferPointer {
        precondition(offset >= 0 && offset <= sizeBytes && wanted >= 0)
        let needed = min(wanted, sizeBytes - offset)
        if offset < start || offset + needed > start + count {
            try move(to: offset, needed: needed)
        }
        return UnsafeRawBufferPointer(rebasing: memory[(offset - start)..<count])
    }

    /// Returns the crc of a batch within the file, without the bytes of `marker` near its start.
    func crc(ofBatch batch: Range<Int>, without marker: Range<Int>) throws(StorageError) -> UInt32 {
        var (crc, from) = (CRC32C(), marker.upperBound)
        let isHeld = batch.count <= memory.count || (holdsBatches && ceiling.canSpare(batch.count))
        let head = try bytes(at: batch.lowerBound, wanted: isHeld ? batch.count : memory.count)
        crc.update(
            UnsafeRawBufferPointer(rebasing: head[..<(marker.lowerBound - batch.lowerBound)]))
        while from < batch.upperBound {
            let piece = try bytes(at: from, wanted: 1).prefix(batch.upperBound - from)
            crc.update(UnsafeRawBufferPointer(rebasing: piece))
            from += piece.count
        }
        return crc.value
    }

    private func move(to offset: Int, needed: Int) throws(StorageError) {
        // Bytes that were read already stay in the buffer.
        let kept = offset >= start && offset < start + count ? start + count - offset : 0
        if needed > memory.count { try resize(to: Self.capacity(for: needed)) }
        if kept > 0 {
            let source = memory[(offset - start)..<count]
            UnsafeMutableRawBufferPointer(rebasing: memory[..<kept])
                .copyMemory(from: UnsafeRawBufferPointer(rebasing: source))
        }
        let space = UnsafeMutableRawBufferPointer(
            rebasing: memory[kept..<min(memory.count, sizeBytes - offset)])
        start = offset
        count = kept
        let read = try file.read(into: space, at: offset + kept)
        count += read
        progress?(read)
        // The log is locked, so only a faulty disk gives fewer bytes.
        guard count >= needed else { throw StorageError(.read, file.path, code: EIO) }
    }

    // MARK: After the end of the log

    /// Examines the bytes from `offset` on, where reading stopped.
    func examineTail(at offset: Int, sequence: UInt64) throws(StorageError) -> SegmentTail {
        var tail = SegmentTail(dataEnd: offset)
        var from = offset
        while from < sizeBytes {
            // The pieces overlap, because a marker may lie across their border.
            let piece = try bytes(at: from, wanted: min(Self.chunkBytes, sizeBytes - from))
            let used = kvd_count_without_trailing_zeros(piece.baseAddress, piece.count)
            if used > 0 { tail.dataEnd = max(tail.dataEnd, from + used) }
            markers(in: piece, at: from, sequenceMin: sequence) { marker in
                if marker.sequence > sequence {
                    tail.isReused = true
                } else if Int(clamping: marker.offset) == offset {
                    tail.isBegun = true
                } else if Int(clamping: marker.offset) > offset {
                    if !tail.hasMarker { tail.nextMarker = Int(clamping: marker.offset) }
                    tail.hasMarker = true
                    tail.durable = max(tail.durable, Int(clamping: marker.durable))
                }
            }
            guard from + piece.count < sizeBytes else { break }
            from += piece.count - WALMarker.sizeBytes
        }
        return tail
    }

    private func markers(
        in piece: UnsafeRawBufferPointer, at start: Int, sequenceMin: UInt64,
        _ body: (WALMarker) -> Void
    ) {
        var from = 0
        while true {
            let hit = WALMarker.magic.withUnsafeBytes {
                kvd_find(piece.baseAddress, piece.count, from, $0.baseAddress, $0.count)
            }
            guard hit + WALMarker.sizeBytes <= piece.count else { return }
            let data = UnsafeRawBufferPointer(
                rebasing: piece[hit..<(hit + WALMarker.sizeBytes)])
            if let marker = WALMarker.decode(data), marker.sequence >= sequenceMin {
                // The length word and the record's header lie between the frame's start and the
                // marker.
                let header = start + hit - Int(clamping: marker.offset)
                if (14...18).contains(header) { body(marker) }
            }
            from = hit + 1
        }
    }
}

/// Describes the bytes after the offset where reading stopped.
struct SegmentTail: Equatable {
    /// End of the last byte that is not zero; the stop itself if there is none.
    var dataEnd: Int
    /// Whether an intact marker of this segment begins at the stop.
    var isBegun = false
    /// Whether an intact marker follows at a later offset.
    var hasMarker = false
    /// Offset of the first later marker.
    var nextMarker = 0
    /// The largest `durable` of the later markers.
    var durable = 0
    /// Whether a marker of a later segment follows: the file was recycled while a copier read it.
    var isReused = false
}
