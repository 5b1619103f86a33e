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

    /// Like `frameHeader`, for a crc of five bytes and a length of one or two. Stores whole words:
    ///
    ///     record's length, 8 | 08 type 10 | crc, 5 bytes | 1a | length, 1 or 2 bytes
    @inline(__always)
    mutating func usualFrameHeader(
        _ type: WALRecordType, crc: UInt64, dataBytes: UInt64, recordBytes: Int
    ) {
        pointer.storeBytes(of: UInt64(recordBytes).littleEndian, as: UInt64.self)
        pointer += WALFormat.lengthBytes
        // The crc overwrites the fourth byte.
        let fields = 0x10_0008 | UInt32(type.rawValue) << 8
        pointer.storeBytes(of: fields.littleEndian, as: UInt32.self)
        let low = Self.spread(crc) | 0x8080_8080
        let high = crc >> 28 | 0x1a << 8
        if dataBytes >= 1 << 7 {
            let word = low | high << 32 | Self.twoBytes(dataBytes) << 48
            (pointer + 3).storeBytes(of: word.littleEndian, as: UInt64.self)
            pointer += 11
        } else {
            let end = UInt16(truncatingIfNeeded: high)
            (pointer + 3).storeBytes(
                of: UInt32(truncatingIfNeeded: low).littleEndian, as: UInt32.self)
            (pointer + 7).storeBytes(of: end.littleEndian, as: UInt16.self)
            (pointer + 9).storeBytes(of: UInt8(truncatingIfNeeded: dataBytes), as: UInt8.self)
            pointer += 10
        }
    }

    /// Returns the two-byte varint of `value`, which must have 8 to 14 bits.
    @inline(__always)
    static func twoBytes(_ value: UInt64) -> UInt64 { value & 0x7f | 0x80 | (value &>> 7) &<< 8 }

    /// Spreads the lower 28 bits over four bytes, seven in each.
    @inline(__always)
    static func spread(_ value: UInt64) -> UInt64 {
        value & 0x7f | (value & 0x3f80) << 1 | (value & 0x1f_c000) << 2 | (value & 0xfe0_0000) << 3
    }
}
