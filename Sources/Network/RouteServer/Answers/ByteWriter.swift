/// A buffer that is filled, emptied and filled again.
///
/// All requests of an event loop share a few of them, so writing an answer allocates no memory.
/// The text is copied once, into the connection's buffer.
@usableFromInline package struct ByteWriter: ~Copyable {
    @usableFromInline var base: UnsafeMutableRawPointer
    @usableFromInline var capacity: Int
    @usableFromInline package internal(set) var count = 0
    /// The largest content since the last call of `giveBack`.
    @usableFromInline var highest = 0
    private let firstCapacity: Int
    /// When it is emptied, memory above this size is freed.
    @inlinable static var keptCapacityMax: Int { 4 << 20 }

    package init(capacity: Int = 4096) {
        precondition(capacity > 0, "a writer has some capacity")
        (self.capacity, firstCapacity) = (capacity, capacity)
        base = .allocate(byteCount: capacity, alignment: 8)
    }

    deinit { base.deallocate() }

    /// Bytes until it has to grow.
    @inlinable package var room: Int { capacity - count }

    /// Valid until the next change.
    @inlinable package var bytes: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: base, count: count)
    }

    @inlinable package mutating func removeAll() {
        highest = max(highest, count)
        count = 0
        if capacity > Self.keptCapacityMax { regrow(to: Self.keptCapacityMax) }
    }

    /// Empties it, and frees memory that was not needed since the last call. Otherwise one large
    /// answer would keep its memory for ever.
    package mutating func giveBack() {
        removeAll()
        let wanted = max(firstCapacity, highest)
        highest = 0
        if capacity > 2 * wanted { regrow(to: wanted) }
    }

    /// Makes room for `extra` more bytes. Until they are written, the content does not move.
    @inlinable @inline(__always)
    package mutating func reserve(_ extra: Int) {
        if capacity - count < extra { grow(by: extra) }
    }

    @inlinable @inline(__always)
    package mutating func append(_ byte: UInt8) {
        reserve(1)
        (base + count).storeBytes(of: byte, as: UInt8.self)
        count += 1
    }

    @inlinable @inline(__always)
    package mutating func append(_ text: StaticString) {
        reserve(text.utf8CodeUnitCount)
        (base + count).copyMemory(from: text.utf8Start, byteCount: text.utf8CodeUnitCount)
        count += text.utf8CodeUnitCount
    }

    @inlinable @inline(__always)
    package mutating func append(_ bytes: UnsafeRawBufferPointer) {
        guard let start = bytes.baseAddress else { return }
        reserve(bytes.count)
        (base + count).copyMemory(from: start, byteCount: bytes.count)
        count += bytes.count
    }

    @inlinable package mutating func append(_ bytes: [UInt8]) {
        bytes.withUnsafeBytes { append($0) }
    }

    package mutating func append(text: String) {
        var text = text
        text.withUTF8 { append(UnsafeRawBufferPointer($0)) }
    }

    @inlinable @inline(__always)
    package mutating func append(decimal number: UInt64) {
        reserve(20)
        if number < 10 {
            append(UInt8(truncatingIfNeeded: number) + UInt8(ascii: "0"))
            return
        }
        var digits = 1
        var limit: UInt64 = 10
        while digits < 20, number >= limit {
            digits += 1
            limit = digits == 20 ? .max : limit &* 10
        }
        appendDigits(number, count: digits)
    }

    @inlinable package mutating func append(decimal number: Int64) {
        if number < 0 { append(UInt8(ascii: "-")) }
        append(decimal: number.magnitude)
    }

    @inlinable @inline(__always)
    mutating func appendDigits(_ number: UInt64, count digits: Int) {
        var rest = number
        var position = count + digits
        while position > count {
            position -= 1
            let digit = UInt8(truncatingIfNeeded: rest % 10) + UInt8(ascii: "0")
            (base + position).storeBytes(of: digit, as: UInt8.self)
            rest /= 10
        }
        count += digits
    }

    /// Lower case, without leading zeros.
    package mutating func append(hex number: UInt64) {
        var shift = 60
        while shift > 0, number >> UInt64(shift) == 0 { shift -= 4 }
        while shift >= 0 {
            append(Self.hexDigit(UInt8(truncatingIfNeeded: number >> UInt64(shift)) & 15))
            shift -= 4
        }
    }

    @inlinable @inline(__always)
    package static func hexDigit(_ nibble: UInt8) -> UInt8 {
        nibble < 10 ? nibble + UInt8(ascii: "0") : nibble - 10 + UInt8(ascii: "a")
    }

    /// Removes everything from `newCount` on.
    @inlinable package mutating func truncate(to newCount: Int) {
        precondition(newCount <= count, "truncation does not add bytes")
        count = newCount
    }

    @usableFromInline @inline(never)
    mutating func grow(by extra: Int) {
        regrow(to: max(capacity * 2, count + extra))
    }

    @usableFromInline mutating func regrow(to newCapacity: Int) {
        let new = UnsafeMutableRawPointer.allocate(byteCount: newCapacity, alignment: 8)
        new.copyMemory(from: base, byteCount: min(count, newCapacity))
        base.deallocate()
        (base, capacity) = (new, newCapacity)
    }
}
