/// Order and equality of byte strings, and the eight-byte words that the tree compares instead of
/// whole names. Names are arbitrary bytes.
enum Bytes {
    /// Returns bytes `offset ..< offset + 8` as a big-endian word, with zeros past the end. Unequal
    /// words have the order of their byte strings.
    @inline(__always)
    static func word(_ bytes: UnsafeRawBufferPointer, at offset: Int) -> UInt64 {
        let rest = bytes.count - offset
        if rest >= 8 {
            return UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
        }
        return rest > 0 ? shortWord(bytes, at: offset, count: rest) : 0
    }

    /// Returns the last 1 ... 7 bytes.
    @inline(__always)
    private static func shortWord(
        _ bytes: UnsafeRawBufferPointer, at offset: Int, count: Int
    ) -> UInt64 {
        if bytes.count >= 8 {
            // Load the last eight bytes and shift out those before `offset`.
            let last = bytes.loadUnaligned(fromByteOffset: bytes.count - 8, as: UInt64.self)
            return UInt64(bigEndian: last) << UInt64(64 - 8 * count)
        }
        var word: UInt64 = 0
        for position in 0..<count {
            word |= UInt64(bytes[offset + position]) << UInt64(56 - 8 * position)
        }
        return word
    }

    /// Returns a negative number, zero or a positive number if `left` sorts before, with or after
    /// `right`. The bytes before `start` must be equal.
    @inline(__always)
    static func compare(
        _ left: UnsafeRawBufferPointer, _ right: UnsafeRawBufferPointer, from start: Int = 0
    ) -> Int {
        let shared = min(left.count, right.count)
        var offset = start
        while offset < shared {
            let leftWord = word(left, at: offset)
            let rightWord = word(right, at: offset)
            if leftWord != rightWord { return leftWord < rightWord ? -1 : 1 }
            offset += 8
        }
        return left.count - right.count
    }

    @inline(__always)
    static func equal(_ left: UnsafeRawBufferPointer, _ right: UnsafeRawBufferPointer) -> Bool {
        left.count == right.count && compare(left, right) == 0
    }

    /// Returns the position of the first `byte` at or after `start`, or `bytes.count` if there is
    /// none.
    ///
    /// Looks at eight bytes at a time. Only the lowest set bit of `matches` is exact.
    @inline(__always)
    static func firstIndex(
        of byte: UInt8, in bytes: UnsafeRawBufferPointer, from start: Int
    ) -> Int {
        let ones: UInt64 = 0x0101_0101_0101_0101
        let pattern = UInt64(byte) &* ones
        var offset = start
        while offset + 8 <= bytes.count {
            let word = UInt64(
                littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
            let difference = word ^ pattern
            let matches = (difference &- ones) & ~difference & (ones << 7)
            if matches != 0 { return offset + matches.trailingZeroBitCount / 8 }
            offset += 8
        }
        while offset < bytes.count, bytes[offset] != byte { offset += 1 }
        return offset
    }

    /// Returns the length of the common prefix, at most `limit`.
    @inline(__always)
    static func sharedPrefixCount(
        _ left: UnsafeRawBufferPointer, _ right: UnsafeRawBufferPointer, limit: Int = .max
    ) -> Int {
        let end = min(left.count, right.count, limit)
        var offset = 0
        while offset < end {
            let difference = word(left, at: offset) ^ word(right, at: offset)
            if difference != 0 { return min(end, offset + difference.leadingZeroBitCount / 8) }
            offset += 8
        }
        return end
    }
}

extension [UInt8] {
    /// Like `withUnsafeBytes`, with typed errors.
    @inline(__always)
    func withBytes<R, E: Error>(
        _ body: (UnsafeRawBufferPointer) throws(E) -> R
    ) throws(E) -> R {
        try withUnsafeBufferPointer { bytes throws(E) in try body(UnsafeRawBufferPointer(bytes)) }
    }
}
