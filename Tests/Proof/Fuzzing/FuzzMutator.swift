import Platform
import StorageIO

/// Creates inputs by mutating samples, or at random.
package struct FuzzMutator: Sendable {
    private var random: SplitMix64
    private let samples: [[UInt8]]
    private let tokens: [[UInt8]]
    private let repair: (@Sendable (inout [UInt8]) -> Void)?
    private let bytesMax: Int

    /// Boundary values.
    private static let numbers: [UInt64] = [
        0, 1, 2, 0x7f, 0x80, 0xff, 0x100, 0x7fff, 0x8000, 0xffff, 0x7fff_ffff, 0x8000_0000,
        0xffff_ffff, 0x1_0000_0000, 0x7fff_ffff_ffff_ffff, 0x8000_0000_0000_0000, .max,
    ]
    private static let decimals = [
        "", "0", "-1", "00", "1e9", "0.5", "255", "4294967296", "9223372036854775807",
        "-9223372036854775808", "9223372036854775808", "18446744073709551615",
        "18446744073709551616", "99999999999999999999999999999999",
    ].map { Array($0.utf8) }

    package init(_ target: FuzzTarget, samples: [[UInt8]], seed: UInt64) {
        random = SplitMix64(seed: seed)
        (tokens, repair, bytesMax) = (target.tokens, target.repair, target.inputBytesMax)
        let largest = target.inputBytesMax
        self.samples = samples.isEmpty ? [[]] : samples.map { Array($0.prefix(largest)) }
    }

    package mutating func next() -> [UInt8] {
        var bytes: [UInt8]
        if random.chance(percent: 6) {
            bytes = noise(random.below(64))
        } else {
            bytes = sample()
            change(&bytes)
        }
        finish(&bytes)
        return bytes
    }

    /// Mutates an input from another source.
    package mutating func mutate(_ bytes: inout [UInt8]) {
        change(&bytes)
        finish(&bytes)
    }

    /// Truncates the input to its limit. In half of all cases, corrects checksums and lengths.
    package mutating func finish(_ bytes: inout [UInt8]) {
        cut(&bytes)
        guard let repair, random.coin() else { return }
        repair(&bytes)
        cut(&bytes)
    }

    private func cut(_ bytes: inout [UInt8]) {
        if bytes.count > bytesMax { bytes.removeLast(bytes.count - bytesMax) }
    }

    private mutating func change(_ bytes: inout [UInt8]) {
        // Usually makes one change, because a parser stops at the first error.
        for _ in 0...(random.coin() ? 0 : random.below(5)) { changeOnce(&bytes) }
    }

    private mutating func changeOnce(_ bytes: inout [UInt8]) {
        guard !bytes.isEmpty else {
            bytes = noise(1 + random.below(16))
            return
        }
        let index = random.below(bytes.count)
        switch random.below(16) {
        case 0: bytes[index] ^= 1 << UInt8(random.below(8))
        case 1: bytes[index] = UInt8(truncatingIfNeeded: random.next())
        case 2: bytes[index] &+= random.coin() ? 1 : 255
        case 3: bytes.removeLast(bytes.count - index)
        case 4: bytes.insert(contentsOf: noise(1 + random.below(12)), at: index)
        case 5: bytes.insert(contentsOf: varint(), at: index)
        case 6: bytes.removeSubrange(piece(of: bytes, at: index))
        case 7: graft(&bytes, at: index)
        case 8: splice(&bytes, at: index)
        case 9, 10: putToken(&bytes, at: index)
        case 11: multiply(&bytes, at: index)
        case 12, 13: putNumber(&bytes, at: index)
        case 14: putDecimal(&bytes, at: index)
        default: swapPieces(&bytes, at: index)
        }
    }

    // MARK: Mutations

    private mutating func sample() -> [UInt8] { samples[random.below(samples.count)] }

    private mutating func noise(_ count: Int) -> [UInt8] {
        // Small numbers resemble tags and lengths more often than uniformly random bytes.
        let mask: UInt8 = random.coin() ? 0xff : 0x1f
        return (0..<count).map { _ in UInt8(truncatingIfNeeded: random.next()) & mask }
    }

    private mutating func piece(of bytes: [UInt8], at index: Int) -> Range<Int> {
        let longest = random.coin() ? 8 : bytes.count
        return index..<min(bytes.count, index + 1 + random.below(longest))
    }

    /// Returns a very large varint.
    private mutating func varint() -> [UInt8] {
        var bytes = [UInt8](repeating: 0xff, count: random.below(11))
        bytes.append(random.coin() ? 0x01 : 0x7f)
        return bytes
    }

    /// Overwrites a part with a part of another sample.
    private mutating func graft(_ bytes: inout [UInt8], at index: Int) {
        let other = sample()
        guard !other.isEmpty else { return }
        let from = piece(of: other, at: random.below(other.count))
        let end = min(bytes.count, index + from.count)
        bytes.replaceSubrange(index..<end, with: other[from])
    }

    /// Replaces the end by that of another sample.
    private mutating func splice(_ bytes: inout [UInt8], at index: Int) {
        let other = sample()
        bytes.removeLast(bytes.count - index)
        bytes += other[(other.isEmpty ? 0 : random.below(other.count))...]
    }

    private mutating func putToken(_ bytes: inout [UInt8], at index: Int) {
        guard !tokens.isEmpty else { return splice(&bytes, at: index) }
        let token = tokens[random.below(tokens.count)]
        let end = random.coin() ? index : min(bytes.count, index + token.count)
        bytes.replaceSubrange(index..<end, with: token)
    }

    /// Repeats a part, which tests nesting and counts.
    private mutating func multiply(_ bytes: inout [UInt8], at index: Int) {
        let copied = Array(bytes[piece(of: bytes, at: index)])
        let most = max(1, (bytesMax - bytes.count) / copied.count)
        let times = random.chance(percent: 10) ? most : min(most, 1 + random.below(8))
        for _ in 0..<times { bytes.insert(contentsOf: copied, at: index) }
    }

    /// Changes an integer of 2, 4 or 8 bytes, in either byte order.
    private mutating func putNumber(_ bytes: inout [UInt8], at index: Int) {
        let width = 1 << (1 + random.below(3))
        guard index + width <= bytes.count else { return }
        var number: UInt64 = 0
        let isLittle = random.coin()
        for offset in 0..<width {
            let position = index + (isLittle ? width - 1 - offset : offset)
            number = number << 8 | UInt64(bytes[position])
        }
        switch random.below(3) {
        case 0: number = Self.numbers[random.below(Self.numbers.count)]
        case 1: number &+= UInt64(1 + random.below(9))
        default: number &-= UInt64(1 + random.below(9))
        }
        for offset in 0..<width {
            let position = index + (isLittle ? offset : width - 1 - offset)
            bytes[position] = UInt8(truncatingIfNeeded: number >> UInt64(8 * offset))
        }
    }

    /// Replaces a decimal number.
    private mutating func putDecimal(_ bytes: inout [UInt8], at index: Int) {
        func isDigit(_ byte: UInt8) -> Bool { byte >= 0x30 && byte <= 0x39 }
        guard let start = bytes[index...].firstIndex(where: isDigit) else { return }
        let end = bytes[start...].firstIndex { !isDigit($0) } ?? bytes.count
        let number = Self.decimals[random.below(Self.decimals.count)]
        bytes.replaceSubrange(start..<end, with: number)
    }

    private mutating func swapPieces(_ bytes: inout [UInt8], at index: Int) {
        let moved = piece(of: bytes, at: index)
        let copy = Array(bytes[moved])
        bytes.removeSubrange(moved)
        bytes.insert(contentsOf: copy, at: random.below(bytes.count + 1))
    }
}
