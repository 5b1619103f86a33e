internal import Platform

/// How well the values of a load compress, which decides the size of a server's snapshots.
///
/// Values consist of letters and digits, which need no form encoding.
package enum ValueKind: String, CaseIterable, Sendable {
    /// Half of each value is random and depends on the key. The other half is the same everywhere.
    case half
    /// All values are the same text, so many small ones compress to a tenth.
    case repeated

    /// The random and the constant part alternate within this size, so that a compressor with a
    /// small window finds the constant part of a large value.
    private static let periodBytes = 128

    /// Returns the text that all values start from.
    package func filler(count: Int, seed: UInt64) -> [UInt8] {
        let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789".utf8)
        var random = SplitMix64(seed: seed ^ 0x76616C7565)
        let period = self == .half ? min(count, Self.periodBytes) : count
        let bytes = (0..<period).map { _ in alphabet[random.below(alphabet.count)] }
        return (0..<count).map { bytes[$0 % period] }
    }

    /// Writes the random part of the value of `key` over a copy of the filler.
    package func vary(_ value: UnsafeMutableRawBufferPointer, key: Int, seed: UInt64) {
        guard self == .half else { return }
        var random = SplitMix64(seed: seed, purpose: UInt64(key))
        for start in stride(from: 0, to: value.count, by: Self.periodBytes) {
            let end = start + min(Self.periodBytes, value.count - start) / 2
            for offset in stride(from: start, to: end - 7, by: 8) {
                // Each byte becomes one of A to P and a to p.
                let letters = (random.next() & 0x2F2F_2F2F_2F2F_2F2F) + 0x4141_4141_4141_4141
                value.storeBytes(of: letters, toByteOffset: offset, as: UInt64.self)
            }
        }
    }
}
