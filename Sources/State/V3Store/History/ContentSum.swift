internal import V3Model

/// The hash and the size of a set of records. Both are sums, so a change adjusts them in O(1).
///
/// Snapshots contain the hash and members compare it, so it is part of the format. All loads are
/// little-endian, and `fold(a, b)` is the 128-bit product with its halves xored.
///
///     state = k0
///     for each 16 bytes of the encoded KeyValue, the last ones padded with zeros:
///         state = fold(word0 ^ k1, word1 ^ state)
///     hash = mix(mix(state, length), sub)          mix(s, n) = fold(s ^ k2, n ^ k0)
///
/// The KeyValue of a deletion has the key and the deletion's revision.
struct ContentSum: Equatable {
    /// A record counts this much beside its encoding. It is about what etcd's file needs at least,
    /// so data that fits etcd's quota fits the same quota here.
    static let recordOverhead = 32

    private static let k0: UInt64 = 0xa076_1d64_78bd_642f
    private static let k1: UInt64 = 0xe703_7ed1_a0b4_28db
    private static let k2: UInt64 = 0x8ebc_6af0_9c88_c6e3

    var hash: UInt64 = 0
    var bytesCount = 0

    static func of(_ kv: KeyValue, sub: UInt32) -> ContentSum {
        let state = kv.bytes.withUnsafeBytes(absorb)
        return ContentSum(
            hash: mix(mix(state, UInt64(kv.bytes.count)), UInt64(sub)),
            bytesCount: kv.bytes.count + recordOverhead)
    }

    /// Returns a hash of the numbers in their order.
    static func hash(of numbers: some Sequence<UInt64>) -> UInt64 { numbers.reduce(k1, mix) }

    static func += (sum: inout ContentSum, other: ContentSum) {
        sum.hash &+= other.hash
        sum.bytesCount += other.bytesCount
    }

    static func -= (sum: inout ContentSum, other: ContentSum) {
        sum.hash &-= other.hash
        sum.bytesCount -= other.bytesCount
    }

    private static func absorb(_ bytes: UnsafeRawBufferPointer) -> UInt64 {
        var (state, offset) = (k0, 0)
        while offset &+ 16 <= bytes.count {
            let words = bytes.loadUnaligned(fromByteOffset: offset, as: (UInt64, UInt64).self)
            state = fold(UInt64(littleEndian: words.0) ^ k1, UInt64(littleEndian: words.1) ^ state)
            offset &+= 16
        }
        guard offset < bytes.count else { return state }
        let first = ByteOrder.word(bytes, at: offset).byteSwapped
        return fold(first ^ k1, ByteOrder.word(bytes, at: offset + 8).byteSwapped ^ state)
    }

    private static func mix(_ state: UInt64, _ number: UInt64) -> UInt64 {
        fold(state ^ k2, number ^ k0)
    }

    @inline(__always)
    private static func fold(_ a: UInt64, _ b: UInt64) -> UInt64 {
        let product = a.multipliedFullWidth(by: b)
        return product.high ^ product.low
    }
}
