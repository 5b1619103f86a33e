import RaftModel

/// The first bytes of an encoded entry, as words:
///
///     08 kind 10 term 18 | index 22 length | data        term and length of 1 or 2 bytes,
///     `word`, the same for                               index of 1 to 5
///     many entries
///
/// Entries with larger numbers or without data are encoded byte by byte.
struct EntryPrefix {
    static let termMax: UInt64 = (1 << 14) - 1
    static let indexMax: UInt64 = (1 << 35) - 1
    static let dataBytes = 1..<(8 << 10)
    /// A store of a whole word may write up to this many excess bytes.
    static let slackBytes = 8

    let kind: Entry.Kind
    let term: UInt64
    let word: UInt64
    /// Used bytes of `word`.
    let count: Int

    init(_ kind: Entry.Kind, term: UInt64) {
        precondition(term <= Self.termMax)
        (self.kind, self.term) = (kind, term)
        let (number, numberBytes) = Self.varint(term)
        word =
            0x10_0008 | UInt64(kind.rawValue) << 8 | number << 24
            | 0x18 << UInt64(24 + 8 * numberBytes)
        count = 4 + numberBytes
    }

    /// Everything in front of an entry's data: 8 to 14 bytes in two words.
    struct Head {
        var low: UInt64
        var high: UInt64
        var count: Int
    }

    @inline(__always)
    func head(index: UInt64, dataBytes: Int) -> Head {
        let (number, numberBytes) = Self.varint(index)
        let isLong = dataBytes >= 1 << 7
        let length = UInt64(truncatingIfNeeded: dataBytes)
        let rest = 0x22 | (isLong ? ByteCursor.twoBytes(length) : length) &<< 8
        let second = number | rest &<< UInt64(8 &* numberBytes)
        let bits = UInt64(8 &* count)
        return Head(
            low: word | second &<< bits, high: second &>> (64 &- bits),
            count: count &+ numberBytes &+ (isLong ? 3 : 2))
    }

    /// Returns the varint of a value of at most 35 bits.
    @inline(__always)
    private static func varint(_ value: UInt64) -> (word: UInt64, count: Int) {
        let count = ByteCursor.size(value)
        let more = 0x8080_8080 & ((1 &<< UInt64(8 &* (count &- 1))) &- 1)
        return (ByteCursor.spread(value) | (value &>> 28) &<< 32 | more, count)
    }
}
