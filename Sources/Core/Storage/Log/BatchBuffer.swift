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

    mutating func add(_ entries: [Entry]) {
        // A span does not retain the data of each element, as an array's iterator does.
        let entries = entries.span
        for i in entries.indices {
            add(entries[i].kind, term: entries[i].term, index: entries[i].index, entries[i].data)
        }
    }

    /// This repeats `Entry.encode`, because it is the hot path.
    @inline(__always)
    private mutating func add(_ kind: Entry.Kind, term: UInt64, index: UInt64, _ bytes: [UInt8]) {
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

    /// The header has the crc of the data. So the data are encoded first, behind room for a crc of
    /// five bytes, as 15 of 16 are. They move if it takes fewer.
    @inline(__always)
    private mutating func add(
        _ type: WALRecordType, dataBytes: Int, encode: (inout ByteCursor) -> Void
    ) {
        precondition(marker != nil && dataBytes > 0 && dataBytes <= WALFormat.recordBytesMax)
        let fixedBytes = WALFormat.lengthBytes &+ 4 &+ ByteCursor.size(UInt64(dataBytes))
        reserve(fixedBytes &+ 5 &+ dataBytes)
        let frame = memory.baseAddress.unsafelyUnwrapped + count  // never empty
        let data = frame + (fixedBytes &+ 5)
        var end = ByteCursor(data)
        encode(&end)
        precondition(end.pointer == data + dataBytes, "a wrong encodedSize")
        let before = rolling
        rolling.update(UnsafeRawBufferPointer(start: data, count: dataBytes))
        let crc = rolling
        let crcBytes = ByteCursor.size(UInt64(crc.value))
        let headerBytes = fixedBytes &+ crcBytes
        if crcBytes < 5 { (frame + headerBytes).copyMemory(from: data, byteCount: dataBytes) }
        var header = ByteCursor(frame)
        header.frameHeader(
            type, crc: crc.value, dataBytes: dataBytes,
            recordBytes: headerBytes &- WALFormat.lengthBytes &+ dataBytes)
        precondition(header.pointer == frame + headerBytes)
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
