import ProtoWire

/// Writes into reserved memory without bounds checks. The caller makes sure that the bytes fit.
struct ByteCursor {
    private(set) var pointer: UnsafeMutableRawPointer

    @inline(__always)
    init(_ pointer: UnsafeMutableRawPointer) { self.pointer = pointer }

    /// Size of a varint, like `WireSize.varint`, but faster for short ones.
    @inline(__always)
    static func size(_ value: UInt64) -> Int {
        if value < 1 << 7 { return 1 }
        if value < 1 << 14 { return 2 }
        if value < 1 << 21 { return 3 }
        if value < 1 << 28 { return 4 }
        return WireSize.varint(value)
    }

    @inline(__always)
    mutating func byte(_ value: UInt8) {
        pointer.storeBytes(of: value, as: UInt8.self)
        pointer += 1
    }

    @inline(__always)
    mutating func varint(_ value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            byte(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        byte(UInt8(truncatingIfNeeded: rest))
    }

    @inline(__always)
    mutating func bytes(_ source: UnsafeRawBufferPointer) {
        guard let start = source.baseAddress else { return }
        pointer.copyMemory(from: start, byteCount: source.count)
        pointer += source.count
    }

    /// Returns the next `count` bytes, for another writer to fill.
    mutating func next(_ count: Int) -> UnsafeMutableRawBufferPointer {
        defer { pointer += count }
        return UnsafeMutableRawBufferPointer(start: pointer, count: count)
    }

    /// Writes everything in front of a record's data.
    @inline(__always)
    mutating func frameHeader(
        _ type: WALRecordType, crc: UInt32, dataBytes: Int, recordBytes: Int
    ) {
        pointer.storeBytes(of: UInt64(recordBytes).littleEndian, as: UInt64.self)
        pointer += WALFormat.lengthBytes
        byte(0x08)
        byte(type.rawValue)
        byte(0x10)
        varint(UInt64(crc))
        byte(0x1a)
        varint(UInt64(dataBytes))
    }
}
