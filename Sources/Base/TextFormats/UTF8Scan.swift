/// Finds character boundaries in bytes that may not be UTF-8, by the rules of Go's decoder.
@usableFromInline enum UTF8Scan {
    /// Returns the length of the well-formed UTF-8 sequence of two to four bytes at `offset`, or 0
    /// if there is none. Overlong forms, surrogates and code points above U+10FFFF are not
    /// well-formed.
    @inlinable
    static func scalarLength(_ text: UnsafeRawBufferPointer, at offset: Int) -> Int {
        let first = text[offset]
        let length: Int
        var second: ClosedRange<UInt8> = 0x80...0xBF
        switch first {
        case 0xC2...0xDF: length = 2
        case 0xE0: (length, second) = (3, 0xA0...0xBF)
        case 0xED: (length, second) = (3, 0x80...0x9F)
        case 0xE1...0xEF: length = 3
        case 0xF0: (length, second) = (4, 0x90...0xBF)
        case 0xF4: (length, second) = (4, 0x80...0x8F)
        case 0xF1...0xF3: length = 4
        default: return 0
        }
        guard offset + length <= text.count, second.contains(text[offset + 1]) else { return 0 }
        for position in offset + 2..<offset + length where text[position] & 0xC0 != 0x80 {
            return 0
        }
        return length
    }
}
