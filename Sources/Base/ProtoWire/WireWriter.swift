/// Writes protobuf fields into memory that was measured beforehand.
///
/// The writer does not own the memory, which must stay valid and unshared while the writer is in
/// use. Writing past the end means that `encodedSize` was wrong, and traps.
public struct WireWriter {
    @usableFromInline let start: UnsafeMutableRawPointer
    @usableFromInline let end: UnsafeMutableRawPointer
    /// Always in `start...end`.
    @usableFromInline var cursor: UnsafeMutableRawPointer

    /// Bytes written so far.
    @inlinable
    public var count: Int { cursor - start }

    @inlinable
    public init(_ memory: UnsafeMutableRawBufferPointer) {
        // An empty buffer has no address. The placeholder is never written to.
        start = memory.baseAddress ?? UnsafeMutableRawPointer(bitPattern: 1).unsafelyUnwrapped
        end = start + memory.count
        cursor = start
    }

    /// Claims the next `size` bytes.
    @inlinable @inline(__always)
    mutating func claim(_ size: Int) -> UnsafeMutableRawPointer {
        precondition(size <= end - cursor, "encodedSize was too small")
        let destination = cursor
        cursor = destination + size
        return destination
    }

    @inlinable @inline(__always)
    public mutating func varint(_ value: UInt64) {
        if value < 0x80 {
            claim(1).storeBytes(of: UInt8(truncatingIfNeeded: value), as: UInt8.self)
        } else {
            longVarint(value)
        }
    }

    @usableFromInline @inline(never)
    mutating func longVarint(_ value: UInt64) {
        let size = WireSize.varint(value)
        let destination = claim(size)
        var rest = value
        for i in 0..<(size - 1) {
            destination.storeBytes(
                of: UInt8(truncatingIfNeeded: rest) | 0x80, toByteOffset: i, as: UInt8.self)
            rest >>= 7
        }
        destination.storeBytes(
            of: UInt8(truncatingIfNeeded: rest), toByteOffset: size - 1, as: UInt8.self)
    }

    @inlinable @inline(__always)
    public mutating func varintField(_ field: Int, _ value: UInt64) {
        tagged(UInt64(field) << 3, value)
    }

    /// Writes a tag and the number after it. Nearly always both take one byte, and one store writes
    /// them.
    @inlinable @inline(__always)
    mutating func tagged(_ tag: UInt64, _ value: UInt64) {
        if tag < 0x80, value < 0x80 {
            let both = UInt16(truncatingIfNeeded: tag | value << 8)
            claim(2).storeBytes(of: both.littleEndian, as: UInt16.self)
        } else {
            varint(tag)
            varint(value)
        }
    }

    @inlinable @inline(__always)
    public mutating func boolField(_ field: Int, _ value: Bool) {
        varintField(field, value ? 1 : 0)
    }

    /// Writes the tag and length of a field. The caller writes its `count` bytes next.
    @inlinable @inline(__always)
    public mutating func bytesFieldHeader(_ field: Int, count: Int) {
        tagged(UInt64(field) << 3 | 2, UInt64(count))
    }

    @inlinable
    public mutating func bytesField(_ field: Int, _ bytes: UnsafeRawBufferPointer) {
        bytesFieldHeader(field, count: bytes.count)
        raw(bytes)
    }

    @inlinable
    public mutating func bytesField(_ field: Int, _ bytes: [UInt8]) {
        bytes.withUnsafeBytes { bytesField(field, $0) }
    }

    /// Writes bytes without tag and length.
    @inlinable
    public mutating func raw(_ bytes: UnsafeRawBufferPointer) {
        let destination = claim(bytes.count)
        guard let source = bytes.baseAddress else { return }
        destination.copyMemory(from: source, byteCount: bytes.count)
    }

    /// Writes a fixed-size integer, most significant byte first: the frame length of peer streams.
    @inlinable
    public mutating func bigEndian(_ value: UInt64) {
        claim(8).storeBytes(of: value.bigEndian, as: UInt64.self)
    }

    /// Writes a fixed-size integer, least significant byte first: the frame length of the WAL.
    @inlinable
    public mutating func littleEndian(_ value: UInt64) {
        claim(8).storeBytes(of: value.littleEndian, as: UInt64.self)
    }
}

extension [UInt8] {
    /// Makes an array of the `size` bytes that `write` writes.
    ///
    /// - Parameter spareBytes: room for the array to grow in place.
    @inlinable @inline(__always)
    package init(size: Int, spareBytes: Int = 0, write: (inout WireWriter) -> Void) {
        self.init(unsafeUninitializedCapacity: size + spareBytes) { memory, count in
            var writer = WireWriter(UnsafeMutableRawBufferPointer(memory))
            write(&writer)
            precondition(writer.count == size, "encodedSize was wrong")
            count = size
        }
    }
}
