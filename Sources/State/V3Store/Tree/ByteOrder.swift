/// The order of byte strings, and the eight-byte words that the tree compares instead of keys.
enum ByteOrder {
    /// Returns bytes `offset ..< offset + 8` as a big-endian word, with zeros past the end. Unequal
    /// words have the order of their byte strings.
    @inline(__always)
    static func word(_ bytes: UnsafeRawBufferPointer, at offset: Int) -> UInt64 {
        let rest = bytes.count - offset
        if rest >= 8 {
            return UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
        }
        guard rest > 0 else { return 0 }
        if bytes.count >= 8 {
            let last = bytes.loadUnaligned(fromByteOffset: bytes.count - 8, as: UInt64.self)
            return UInt64(bigEndian: last) << UInt64(64 - 8 * rest)
        }
        var word: UInt64 = 0
        for index in 0..<rest { word |= UInt64(bytes[offset + index]) << UInt64(56 - 8 * index) }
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
        while offset &+ 8 <= shared,
            left.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
                == right.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
        {
            offset &+= 8
        }
        while offset < shared {
            let (leftWord, rightWord) = (word(left, at: offset), word(right, at: offset))
            if leftWord != rightWord { return leftWord < rightWord ? -1 : 1 }
            offset += 8
        }
        return left.count - right.count
    }

    static func compare(_ left: some ContiguousKey, _ right: some ContiguousKey) -> Int {
        left.withKey { left in right.withKey { compare(left, $0) } }
    }

    static func sharedPrefixCount(_ left: some ContiguousKey, _ right: some ContiguousKey) -> Int {
        left.withKey { left in
            right.withKey { right in
                let end = min(left.count, right.count)
                var offset = 0
                while offset < end {
                    let difference = word(left, at: offset) ^ word(right, at: offset)
                    if difference != 0 {
                        return min(end, offset + difference.leadingZeroBitCount / 8)
                    }
                    offset += 8
                }
                return end
            }
        }
    }
}

/// A value that is ordered by a byte string.
protocol ContiguousKey {
    func withKey<R>(_ body: (UnsafeRawBufferPointer) -> R) -> R
}

extension [UInt8]: ContiguousKey {
    @inline(__always)
    func withKey<R>(_ body: (UnsafeRawBufferPointer) -> R) -> R { withUnsafeBytes(body) }
}

extension UnsafeRawBufferPointer: ContiguousKey {
    @inline(__always)
    func withKey<R>(_ body: (UnsafeRawBufferPointer) -> R) -> R { body(self) }
}

extension ArraySlice<UInt8>: ContiguousKey {
    @inline(__always)
    func withKey<R>(_ body: (UnsafeRawBufferPointer) -> R) -> R { withUnsafeBytes(body) }
}

/// The keys from `lower` up to `upper`, without `upper`. A missing bound leaves that side open.
struct Bounds {
    var lower: [UInt8]?
    var upper: [UInt8]?

    static let all = Bounds()

    var isEmpty: Bool {
        guard let lower, let upper else { return false }
        return ByteOrder.compare(lower, upper) >= 0
    }
}
