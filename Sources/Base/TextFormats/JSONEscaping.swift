/// A buffer that `JSONEscaping` writes to.
@usableFromInline package protocol JSONBuffer: ~Copyable {
    mutating func append(_ byte: UInt8)
    mutating func append(_ text: StaticString)
    mutating func append(_ bytes: UnsafeRawBufferPointer)
}

/// Escapes JSON strings exactly like Go's encoder.
///
/// `<` `>` `&`, U+2028 and U+2029 become `\u…`. `"` and `\` get a backslash. Newline, return and
/// tab have their short forms, and other bytes below 0x20 become `\u00xx`. Each byte that is not
/// part of valid UTF-8 becomes `\ufffd`. Everything else is copied. Source:
/// `reference/client-api.md` §1.
///
/// Every key and value of a response passes through here. All functions are inlinable, so that they
/// are specialized for the caller's buffer.
@usableFromInline package enum JSONEscaping {
    /// Writes `text` without quotes. It may be written in parts if they are split at ASCII
    /// characters.
    @inlinable @inline(__always)
    package static func write(
        _ text: UnsafeRawBufferPointer, to buffer: inout some JSONBuffer & ~Copyable
    ) {
        guard text.baseAddress != nil else { return }
        var start = 0
        while true {
            let stop = plainPrefixCount(text, from: start)
            buffer.append(UnsafeRawBufferPointer(rebasing: text[start..<stop]))
            guard stop < text.count else { return }
            start = stop + writeCharacter(text, at: stop, to: &buffer)
        }
    }

    /// Writes the character at `offset`, which may need escaping, and returns its length in bytes.
    @inlinable @inline(never)
    static func writeCharacter(
        _ text: UnsafeRawBufferPointer, at offset: Int,
        to buffer: inout some JSONBuffer & ~Copyable
    ) -> Int {
        let byte = text[offset]
        switch byte {
        case UInt8(ascii: "\""): buffer.append("\\\"")
        case UInt8(ascii: "\\"): buffer.append("\\\\")
        case UInt8(ascii: "\n"): buffer.append("\\n")
        case UInt8(ascii: "\r"): buffer.append("\\r")
        case UInt8(ascii: "\t"): buffer.append("\\t")
        case 0..<0x80:
            buffer.append("\\u00")
            buffer.append(hexDigit(byte >> 4))
            buffer.append(hexDigit(byte & 15))
        default: return writeMultibyte(text, at: offset, to: &buffer)
        }
        return 1
    }

    @inlinable
    static func writeMultibyte(
        _ text: UnsafeRawBufferPointer, at offset: Int,
        to buffer: inout some JSONBuffer & ~Copyable
    ) -> Int {
        let length = UTF8Scan.scalarLength(text, at: offset)
        guard length > 0 else {
            buffer.append("\\ufffd")
            return 1
        }
        let scalar = UnsafeRawBufferPointer(rebasing: text[offset..<offset + length])
        if length == 3, scalar[0] == 0xE2, scalar[1] == 0x80, scalar[2] & 0xFE == 0xA8 {
            buffer.append(scalar[2] == 0xA8 ? "\\u2028" : "\\u2029")
        } else {
            buffer.append(scalar)
        }
        return length
    }

    @inlinable @inline(__always)
    static func hexDigit(_ nibble: UInt8) -> UInt8 {
        nibble < 10 ? nibble + UInt8(ascii: "0") : nibble - 10 + UInt8(ascii: "a")
    }

    /// Returns the offset of the first byte from `start` on that may need escaping, or the end.
    @inlinable @inline(__always)
    static func plainPrefixCount(_ text: UnsafeRawBufferPointer, from start: Int) -> Int {
        var offset = start
        while offset + 8 <= text.count {
            let word = text.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
            let marks = suspects(UInt64(littleEndian: word))
            if marks != 0 { return offset + marks.trailingZeroBitCount / 8 }
            offset += 8
        }
        while offset < text.count, !isSuspect(text[offset]) { offset += 1 }
        return offset
    }

    /// Marks the top bit of each byte that may need escaping. The lowest mark is exact. Higher
    /// marks may be false, because a borrow can reach them.
    @inlinable @inline(__always)
    static func suspects(_ word: UInt64) -> UInt64 {
        let ones: UInt64 = 0x0101_0101_0101_0101
        let tops: UInt64 = 0x8080_8080_8080_8080
        let below32 = (word &- ones &* 0x20) & ~word
        let quote = zeroes(word ^ ones &* 0x22)
        let backslash = zeroes(word ^ ones &* 0x5C)
        let ampersand = zeroes(word ^ ones &* 0x26)
        // `<` (0x3C) and `>` (0x3E) differ in one bit.
        let angle = zeroes((word & ~(ones &* 0x02)) ^ ones &* 0x3C)
        return (below32 | quote | backslash | ampersand | angle | word) & tops
    }

    @inlinable @inline(__always)
    static func zeroes(_ word: UInt64) -> UInt64 {
        (word &- 0x0101_0101_0101_0101) & ~word
    }

    @inlinable @inline(__always)
    static func isSuspect(_ byte: UInt8) -> Bool {
        byte < 0x20 || byte >= 0x80 || byte == 0x22 || byte == 0x5C || byte == 0x26
            || byte & ~0x02 == 0x3C
    }
}
