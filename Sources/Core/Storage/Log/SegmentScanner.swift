import StorageIO

/// Receives the records of a segment.
protocol RecordReplay {
    /// Applies a record whose bytes are intact. Returns an error code if the record does not fit
    /// the log, or nil.
    mutating func apply(_ frame: WALFrame, at offset: Int, number: Int) -> WALError.Code?

    /// First and last index of the entries so far.
    var indices: ClosedRange<UInt64>? { get }

    /// Whether the scan should stop.
    var isDone: Bool { get }

    /// A copy that does not pass records on.
    var silent: Self { get }
}

/// Reads a segment frame by frame, verifies every byte, and feeds a `RecordReplay`.
///
/// It stops at the first error. `SegmentEnd` decides what that means.
struct SegmentScanner {
    enum Stop: Equatable {
        /// The file ends where a frame would begin.
        case end
        /// The replay ended the scan.
        case enough
        case bad(BadRecord)
        /// The bytes are intact, but the record does not fit the log.
        case refused(WALError.Code)
    }

    var window: SegmentWindow
    let sequence: UInt64
    /// Offset of the next frame, or of the bad frame after a stop.
    private(set) var offset = 0
    private(set) var recordCount = 0
    private(set) var rolling: CRC32C
    private(set) var hasMarkers = false
    private(set) var hasPadding = false
    private(set) var endsWithMarker = false
    private(set) var batchCount = 0
    /// End of the old data in a recycled file (`WALMarker.durable`).
    private(set) var oldDataEnd = 0
    /// End of the bytes that are known to be synced. Markers state it, and a segment gets its name
    /// only after its head is synced.
    private(set) var syncedEnd = 0
    /// Whether the crc so far is known. If not, the next crc record supplies it.
    private var knowsCRC: Bool
    /// End of the batch whose marker was verified.
    private var batchEnd = 0
    private var isCovered = false

    init(_ window: SegmentWindow, sequence: UInt64, rolling: CRC32C?) {
        self.window = window
        self.sequence = sequence
        self.rolling = rolling ?? CRC32C()
        knowsCRC = rolling != nil
    }

    mutating func run(_ replay: inout some RecordReplay) throws(StorageError) -> Stop {
        while offset < window.sizeBytes {
            var frame: WALFrame
            switch try readFrame() {
            case .frame(let found): frame = found
            case .zero: return .bad(.zeros)
            case .bad(let reason): return .bad(reason)
            case .short(let size):
                let end = offset + (size ?? WALFormat.lengthBytes)
                return .bad(.cutShort(missingBytes: end - window.sizeBytes))
            }
            if let stop = try check(frame) { return stop }
            // The check of a marker reads its whole batch, which can move the window.
            if frame.type == .crc {
                // The file may have been reused before a second read.
                guard case .frame(let moved) = try readFrame(), moved.type == .crc,
                    moved.crc == frame.crc
                else { return .bad(.marker) }
                frame = moved
            }
            if let code = replay.apply(frame, at: offset, number: recordCount + 1) {
                return .refused(code)
            }
            recordCount += 1
            offset += frame.sizeBytes
            hasPadding = hasPadding || frame.isPadded
            if replay.isDone { return .enough }
        }
        return .end
    }

    private func readFrame() throws(StorageError) -> WALFrame.Outcome {
        let outcome = WALFrame.read(
            try window.bytes(at: offset, wanted: WALFormat.lengthBytes))
        guard case .short(let size?) = outcome, size <= window.sizeBytes - offset else {
            return outcome
        }
        // A length after the last batch can be old data, which must not refuse a start.
        if isInsideBatch || !isCovered { try window.requireRoom(for: size) }
        return WALFrame.read(try window.bytes(at: offset, wanted: size))
    }

    private mutating func check(_ frame: WALFrame) throws(StorageError) -> Stop? {
        guard offset > 0 || frame.type == .crc else { return .bad(.head) }
        let isInBatch = offset < batchEnd
        guard !isInBatch || offset + frame.sizeBytes <= batchEnd else { return .bad(.shape) }
        endsWithMarker = false
        if frame.type == .crc {
            guard !knowsCRC || frame.crc == rolling.value else {
                return .bad(.crc(expected: rolling.value, found: frame.crc))
            }
            rolling = CRC32C(frame.crc)
            knowsCRC = true
            guard frame.data.isEmpty else { return try checkMarker(frame, isInBatch) }
            return isCovered ? .bad(.outsideBatch) : nil
        }
        guard isInBatch || !isCovered else { return .bad(.outsideBatch) }
        // A bad record may be read again, so it must not change the state.
        var next = rolling
        next.update(frame.data)
        guard frame.crc == next.value else {
            return .bad(.crc(expected: next.value, found: frame.crc))
        }
        rolling = next
        return nil
    }

    private mutating func checkMarker(
        _ frame: WALFrame, _ isInBatch: Bool
    ) throws(StorageError) -> Stop? {
        guard let marker = WALMarker.decode(frame.data), !isInBatch,
            marker.sequence == sequence, marker.offset == UInt64(offset)
        else { return .bad(.marker) }
        let rest = window.sizeBytes - offset - frame.sizeBytes
        guard marker.bytes <= UInt64(rest) else {
            return .bad(.cutShort(missingBytes: Int(clamping: marker.bytes) - rest))
        }
        let end = offset + frame.sizeBytes + Int(marker.bytes)
        let markerEnd = offset + frame.sizeBytes
        // Reading the whole batch may move the window, which invalidates `frame`.
        let isEmpty = marker.bytes == 0
        let crc = try window.crc(
            ofBatch: offset..<end, without: markerEnd - WALMarker.sizeBytes..<markerEnd)
        guard crc == marker.batchCRC else {
            return .bad(.batch(expectedCRC: marker.batchCRC, foundCRC: crc))
        }
        batchEnd = end
        if offset == 0 {
            isCovered = true
            oldDataEnd = Int(clamping: marker.durable)
            syncedEnd = end
        } else {
            syncedEnd = max(syncedEnd, Int(clamping: marker.durable))
        }
        hasMarkers = true
        batchCount += 1
        endsWithMarker = isEmpty
        return nil
    }

    var writer: RecoveryReport.Writer { hasMarkers ? .kvd : hasPadding ? .etcd3 : .etcd2 }

    /// Whether reading stopped inside a batch that is intact as a whole.
    var isInsideBatch: Bool { offset < batchEnd }

    // MARK: After damage

    /// The crc so far; nil if it is unknown after damage.
    var knownCRC: CRC32C? { knowsCRC ? rolling : nil }

    /// Whether reading stopped at a damaged marker of this log. Its record has the right crc, which
    /// old data have only by accident.
    func isAtBrokenMarker() throws(StorageError) -> Bool {
        guard case .frame(let frame) = try readFrame(), frame.type == .crc else { return false }
        return frame.crc == rolling.value && frame.data.count == WALMarker.sizeBytes
            && WALMarker.decode(frame.data) == nil
    }

    /// Whether the bytes at the stop are those of a log that ends there.
    ///
    /// A write fills its last page with zeros, and a copier reads whole sectors. Damage rarely
    /// begins exactly at the start of a batch and leaves only zeros.
    func isAtUnwrittenBatch(_ tail: SegmentTail) throws(StorageError) -> Bool {
        guard hasMarkers, !isInsideBatch else { return false }
        let sectorRest = WALFormat.sectorBytes - offset % WALFormat.sectorBytes
        let rest = try window.bytes(at: offset, wanted: sectorRest).prefix(sectorRest)
        if rest.allSatisfy({ $0 == 0 }) { return true }
        // In a recycled file, old data follow a batch that ends with its page.
        guard offset.isMultiple(of: WALFormat.pageBytes), offset < oldDataEnd, !tail.isBegun,
            !tail.isReused
        else { return false }
        return try !isAtBrokenMarker()
    }

    /// Continues at `offset`, with an unknown crc.
    mutating func skip(to offset: Int) {
        self.offset = offset
        knowsCRC = false
        batchEnd = 0
    }

    /// Skips a record, intact or not, and passes it to `replay`. Returns false if no record ends
    /// before `end`.
    mutating func stepOver(
        _ replay: inout ScanReplay, before end: Int
    ) throws(StorageError) -> Bool {
        guard case .frame(let frame) = try readFrame(), frame.sizeBytes <= end - offset else {
            return false
        }
        var isIntact = false
        if frame.type == .crc {
            isIntact = frame.crc == rolling.value && frame.data.isEmpty
        } else {
            rolling.update(frame.data)
            isIntact = frame.crc == rolling.value
        }
        rolling = CRC32C(frame.crc)
        recordCount += 1
        replay.pass(frame, at: offset, number: recordCount, isIntact: isIntact)
        offset += frame.sizeBytes
        return true
    }

    /// Whether two consecutive intact records follow anywhere. Then a log without markers does not
    /// end here.
    func intactRecordsFollow() throws(StorageError) -> Bool {
        let rest = try window.bytes(at: offset, wanted: window.sizeBytes - offset)
        var start = 1
        while start + WALFormat.lengthBytes + 4 < rest.count {
            defer { start += 1 }
            guard rest[start + WALFormat.lengthBytes] == 0x08 else { continue }
            let here = UnsafeRawBufferPointer(rebasing: rest[start...])
            guard case .frame(let first) = WALFrame.read(here) else { continue }
            let behind = UnsafeRawBufferPointer(rebasing: here[first.sizeBytes...])
            guard case .frame(let second) = WALFrame.read(behind), second.type != .crc,
                !second.data.isEmpty
            else { continue }
            var crc = CRC32C(first.crc)
            crc.update(second.data)
            if crc.value == second.crc { return true }
        }
        return false
    }

    /// Whether the bad record has a whole sector of zeros. etcd 3.x treats that as a torn write.
    func hasZeroSector() throws(StorageError) -> Bool {
        let bytes = try window.bytes(at: offset, wanted: WALFormat.lengthBytes)
        guard bytes.count >= WALFormat.lengthBytes else { return true }
        let word = UInt64(littleEndian: bytes.loadUnaligned(as: UInt64.self))
        let size = Int(clamping: word & (1 << 56 - 1)) + WALFormat.lengthBytes
        let record = try window.bytes(at: offset, wanted: min(size, window.sizeBytes - offset))
        let end = min(size, record.count)
        let sector = WALFormat.sectorBytes
        var start = 0
        while start < end {
            let sectorEnd = min(end, (offset + start) / sector * sector + sector - offset)
            if record[start..<sectorEnd].allSatisfy({ $0 == 0 }) { return true }
            start = sectorEnd
        }
        return false
    }

    /// Finds the first bad record of a batch that does not match its marker. Returns nil if each
    /// record is intact by itself. `replay` receives the records before it.
    func firstBadRecordOfBatch(_ replay: inout some RecordReplay) throws(StorageError) -> (
        offset: Int, recordNumber: Int, reason: BadRecord
    )? {
        var walk = self
        guard case .frame(let frame) = try walk.readFrame(),
            let marker = WALMarker.decode(frame.data)
        else { return nil }
        let end = offset + frame.sizeBytes + Int(clamping: marker.bytes)
        walk.offset += frame.sizeBytes
        walk.recordCount += 1
        walk.isCovered = false
        while walk.offset < end {
            let position = (walk.offset, walk.recordCount + 1)
            switch try walk.readFrame() {
            case .frame(let frame):
                if case .bad(let reason)? = try walk.check(frame) {
                    return (position.0, position.1, reason)
                }
                guard replay.apply(frame, at: position.0, number: position.1) == nil else {
                    return nil
                }
                walk.offset += frame.sizeBytes
                walk.recordCount += 1
            case .bad(let reason): return (position.0, position.1, reason)
            case .zero: return (position.0, position.1, .zeros)
            case .short: return (position.0, position.1, .shape)
            }
        }
        return nil
    }
}
