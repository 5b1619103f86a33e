import CKvd
import ProtoWire
import RaftModel
import StorageIO

/// Encodes a batch in memory that is reused for the next one.
///
/// Each entry is encoded once, directly into the buffer that is written. The rolling crc continues
/// over batches and segments.
struct BatchBuffer: ~Copyable {
    private static let firstBytes = 1 << 18
    /// A larger buffer is released after its batch.
    private static let keptBytesMax = 8 << 20
    /// From this size on, one crc pass serves both crcs. Below it, two passes are faster.
    private static let sharedCRCBytesMin = 8 << 10

    private var memory: UnsafeMutableRawBufferPointer
    private(set) var count = 0
    /// etcd's crc, over the data of the records.
    private(set) var rolling: CRC32C
    /// The marker's crc, over the frames. It does not include the bytes from `covered` on yet.
    private var batch = CRC32C()
    private var covered = 0
    private var marker: WALMarker?
    /// Offset of the marker's 48 bytes.
    private var markerStart = 0

    init(rolling: CRC32C) {
        memory = Self.allocate(Self.firstBytes)
        self.rolling = rolling
    }

    deinit { memory.deallocate() }

    var isEmpty: Bool { count == 0 }

    var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: memory[..<count]) }

    /// Starts a batch that goes to `marker.offset` in the segment.
    mutating func begin(_ marker: WALMarker) {
        precondition(isEmpty, "the last batch was not written")
        let crc = rolling.value
        let record =
            2 + WireSize.varintField(2, UInt64(crc))
            + WireSize.bytesField(3, count: WALMarker.sizeBytes)
        let size = WALFormat.lengthBytes + record
        reserve(size)
        let start = memory.baseAddress.unsafelyUnwrapped  // never empty
        var cursor = ByteCursor(start)
        cursor.frameHeader(.crc, crc: crc, dataBytes: WALMarker.sizeBytes, recordBytes: record)
        markerStart = cursor.pointer - start
        precondition(markerStart + WALMarker.sizeBytes == size)
        count = size
        self.marker = marker
        batch = CRC32C()
        batch.update(UnsafeRawBufferPointer(rebasing: memory[..<markerStart]))
        covered = size
    }

    /// Adds entries. This repeats `Entry.encode`, because it is the hot path.
    mutating func add(_ entries: [Entry]) {
        // A span does not retain the data of each element, as an array's iterator does.
        let entries = entries.span
        var prefix = EntryPrefix(.normal, term: 0)
        for i in entries.indices {
            let (kind, term, index) = (entries[i].kind, entries[i].term, entries[i].index)
            if term <= EntryPrefix.termMax, index <= EntryPrefix.indexMax,
                EntryPrefix.dataBytes.contains(entries[i].data.count)
            {
                if term != prefix.term || kind != prefix.kind {
                    prefix = EntryPrefix(kind, term: term)
                }
                let head = prefix.head(index: index, dataBytes: entries[i].data.count)
                let slot = reserveRecord(for: head, dataBytes: head.count &+ entries[i].data.count)
                let before = rolling
                let bytes = entries[i].data.span.bytes
                let crc = bytes.withUnsafeBytes { Self.put(head, $0, at: slot.data, before) }
                finish(slot, crc)
            } else {
                addSlowly(kind, term: term, index: index, entries[i].data)
            }
        }
    }

    /// The location of a record's frame, and the sizes that are known before its crc.
    private struct RecordSlot {
        var frame: UnsafeMutableRawPointer
        /// Bytes of the header without the crc.
        var fixed: Int
        var dataBytes: Int
        /// The crc takes five bytes in 15 of 16 cases.
        var data: UnsafeMutableRawPointer { frame + (fixed &+ 5) }
    }

    /// Makes room for a record.
    @inline(__always)
    private mutating func reserveRecord(dataBytes: Int) -> RecordSlot {
        precondition(marker != nil && dataBytes > 0 && dataBytes <= WALFormat.recordBytesMax)
        let fixed = WALFormat.lengthBytes &+ 4 &+ ByteCursor.size(UInt64(dataBytes))
        reserve(fixed &+ 5 &+ dataBytes)
        return RecordSlot(
            frame: memory.baseAddress.unsafelyUnwrapped + count, fixed: fixed, dataBytes: dataBytes)
    }

    /// Makes room for an entry that `EntryPrefix` encodes. Its size takes at most two bytes.
    @inline(__always)
    private mutating func reserveRecord(for head: EntryPrefix.Head, dataBytes: Int) -> RecordSlot {
        precondition(marker != nil)
        let fixed = WALFormat.lengthBytes &+ (dataBytes < 1 << 7 ? 5 : 6)
        reserve(fixed &+ 5 &+ dataBytes &+ EntryPrefix.slackBytes)
        return RecordSlot(
            frame: memory.baseAddress.unsafelyUnwrapped + count, fixed: fixed, dataBytes: dataBytes)
    }

    /// Encodes an entry as two words and its data. The crc reads the words from registers and the
    /// data from their source, because loading just-stored bytes in other widths is slow.
    @inline(__always)
    private static func put(
        _ head: EntryPrefix.Head, _ source: UnsafeRawBufferPointer,
        at data: UnsafeMutableRawPointer, _ before: CRC32C
    ) -> CRC32C {
        // The stores write whole words. The data overwrite the excess.
        data.storeBytes(of: head.low.littleEndian, as: UInt64.self)
        (data + 8).storeBytes(of: head.high.littleEndian, as: UInt64.self)
        let bytes = source.baseAddress.unsafelyUnwrapped  // not empty
        (data + head.count).copyMemory(from: bytes, byteCount: source.count)
        return CRC32C(
            kvd_crc32c_headed(before.value, head.low, head.high, head.count, bytes, source.count))
    }

    @inline(never)
    private mutating func addSlowly(
        _ kind: Entry.Kind, term: UInt64, index: UInt64, _ bytes: [UInt8]
    ) {
        var dataBytes = 4 &+ ByteCursor.size(term) &+ ByteCursor.size(index)
        if !bytes.isEmpty { dataBytes += 1 + ByteCursor.size(UInt64(bytes.count)) + bytes.count }
        add(.entry, dataBytes: dataBytes) { cursor in
            cursor.byte(0x08)
            cursor.byte(kind.rawValue)
            cursor.byte(0x10)
            cursor.varint(term)
            cursor.byte(0x18)
            cursor.varint(index)
            guard !bytes.isEmpty else { return }
            cursor.byte(0x22)
            cursor.varint(UInt64(bytes.count))
            bytes.withUnsafeBytes { cursor.bytes($0) }
        }
    }

    mutating func add(_ state: HardState) {
        let size = state.encodedSize
        add(.state, dataBytes: size) { cursor in
            var writer = WireWriter(cursor.next(size))
            state.encode(into: &writer)
        }
    }

    mutating func add(_ type: WALRecordType, _ data: [UInt8]) {
        add(type, dataBytes: data.count) { cursor in data.withUnsafeBytes { cursor.bytes($0) } }
    }

    @inline(__always)
    private mutating func add(
        _ type: WALRecordType, dataBytes: Int, encode: (inout ByteCursor) -> Void
    ) {
        let slot = reserveRecord(dataBytes: dataBytes)
        var end = ByteCursor(slot.data)
        encode(&end)
        precondition(end.pointer == slot.data + dataBytes, "a wrong encodedSize")
        var crc = rolling
        crc.update(UnsafeRawBufferPointer(start: slot.data, count: dataBytes))
        finish(type, at: slot, crc: crc)
    }

    /// Writes the header of an entry that `EntryPrefix` encodes.
    @inline(__always)
    private mutating func finish(_ slot: RecordSlot, _ crc: CRC32C) {
        guard crc.value >= 1 << 28 else { return finish(.entry, at: slot, crc: crc) }
        rolling = crc
        var header = ByteCursor(slot.frame)
        header.usualFrameHeader(
            .entry, crc: UInt64(crc.value), dataBytes: UInt64(truncatingIfNeeded: slot.dataBytes),
            recordBytes: slot.fixed &+ 5 &- WALFormat.lengthBytes &+ slot.dataBytes)
        assert(header.pointer == slot.data)
        count = count &+ slot.fixed &+ 5 &+ slot.dataBytes
    }

    /// Writes the header of a record whose data are in place. If the crc takes fewer than five
    /// bytes, the data move.
    @inline(never)
    private mutating func finish(_ type: WALRecordType, at slot: RecordSlot, crc: CRC32C) {
        let dataBytes = slot.dataBytes
        let before = rolling
        rolling = crc
        let crcBytes = ByteCursor.size(UInt64(crc.value))
        let headerBytes = slot.fixed &+ crcBytes
        if crcBytes < 5 {
            (slot.frame + headerBytes).copyMemory(from: slot.data, byteCount: dataBytes)
        }
        var header = ByteCursor(slot.frame)
        header.frameHeader(
            type, crc: crc.value, dataBytes: dataBytes,
            recordBytes: headerBytes &- WALFormat.lengthBytes &+ dataBytes)
        precondition(header.pointer == slot.frame + headerBytes)
        let start = count &+ headerBytes
        if dataBytes >= Self.sharedCRCBytesMin {
            cover(upTo: start)
            batch.update(count: dataBytes, likeFrom: before, to: crc)
            covered = start &+ dataBytes
        }
        count = start &+ dataBytes
    }

    private mutating func cover(upTo end: Int) {
        batch.update(UnsafeRawBufferPointer(rebasing: memory[covered..<end]))
        covered = end
    }

    /// Completes the marker. Nothing can be added afterwards.
    mutating func seal() {
        guard var marker else { preconditionFailure("no batch was begun") }
        cover(upTo: count)
        let markerEnd = markerStart + WALMarker.sizeBytes
        marker.bytes = UInt64(count - markerEnd)
        marker.batchCRC = batch.value
        marker.encode(
            into: UnsafeMutableRawBufferPointer(rebasing: memory[markerStart..<markerEnd]))
        self.marker = nil
    }

    /// The batch with zeros up to the end of its last page, if it is written at `offset`.
    mutating func paddedBytes(writtenAt offset: Int) -> UnsafeRawBufferPointer {
        let over = (offset + count) % WALFormat.pageBytes
        let padding = over == 0 ? 0 : WALFormat.pageBytes - over
        reserve(padding)
        let zeros = UnsafeMutableRawBufferPointer(rebasing: memory[count..<(count + padding)])
        zeros.initializeMemory(as: UInt8.self, repeating: 0)
        return UnsafeRawBufferPointer(rebasing: memory[..<(count + padding)])
    }

    /// Drops the batch and keeps the rolling crc.
    mutating func clear() {
        precondition(marker == nil, "an unsealed batch is lost")
        count = 0
        if memory.count > Self.keptBytesMax {
            memory.deallocate()
            memory = Self.allocate(Self.firstBytes)
        }
    }

    private mutating func reserve(_ more: Int) {
        guard count + more > memory.count else { return }
        grow(to: count + more)
    }

    @inline(never)
    private mutating func grow(to size: Int) {
        let larger = Self.allocate(max(size, memory.count * 2))
        larger.copyMemory(from: bytes)
        memory.deallocate()
        memory = larger
    }

    private static func allocate(_ size: Int) -> UnsafeMutableRawBufferPointer {
        .allocate(byteCount: size, alignment: WALFormat.pageBytes)
    }
}
