import Platform
import Testing
import V3Model

@testable import V3API

@Suite struct RangeIndexTests {
    @Test(arguments: [1, 2, 3] as [UInt64])
    func findsExactlyTheRangesThatContainAKey(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        func key() -> [UInt8] { (0...random.below(3)).map { _ in random.pick([0, 1, 2, 255]) } }
        let index = RangeIndex<UInt64>()
        var model: [(serial: UInt64, range: KeyRange)] = []
        for serial: UInt64 in 0..<600 {
            let range = KeyRange(key: key(), end: random.coin() ? key() : [])
            let span = KeySpan(key: range.key, end: range.end)
            #expect(span.isEmpty == range.isEmpty)
            index.insert(serial, for: span, serial: serial)
            model.append((serial, range))
            if random.chance(percent: 70) {
                let gone = model.remove(at: random.below(model.count))
                index.remove(KeySpan(key: gone.range.key, end: gone.range.end), serial: gone.serial)
            }
            let wanted = key()
            var found: [UInt64] = []
            wanted.withUnsafeBytes { index.forEach(containing: $0) { found.append($0) } }
            #expect(found.sorted() == model.filter { $0.range.contains(wanted) }.map(\.serial))
        }
        #expect(index.elements.sorted() == model.map(\.serial))
    }
}
