import Platform
import RaftModel
import Testing

@testable import Raft

@Suite struct EntryChunksTests {
    private static func entries(_ range: Range<UInt64>) -> [Entry] {
        range.map { index in
            Entry(
                kind: index % 97 == 0 ? .confChange : .normal, term: index / 1000, index: index,
                data: Array(
                    repeating: UInt8(truncatingIfNeeded: index),
                    count: index % 50 == 0 ? 1030 : Int(index % 5)))
        }
    }

    /// After random operations, the contents equal those of an array.
    @Test(arguments: 0..<40 as Range<UInt64>)
    func behavesLikeAnArray(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var chunks = EntryChunks()
        var model: [Entry] = []
        var next: UInt64 = 1
        for _ in 0..<300 {
            switch random.next() % 10 {
            case 0...3:
                let new = Self.entries(next..<next + random.next() % 700)
                next += UInt64(new.count)
                chunks.append(new)
                model += new
            case 4, 5:
                let dropped = Int(random.next() % UInt64(model.count + 1))
                chunks.removeFirst(dropped)
                model.removeFirst(dropped)
            case 6:
                let kept = Int(random.next() % UInt64(model.count + 1))
                chunks.removeAll(from: kept)
                model.removeSubrange(kept...)
                next = model.last.map { $0.index + 1 } ?? next
            default: chunks.release(chunks: Int(random.next() % 3))
            }
            #expect(chunks.count == model.count)
            guard !model.isEmpty else { continue }
            let place = Int(random.next() % UInt64(model.count))
            #expect(chunks[place] == model[place])
            let end = place + Int(random.next() % UInt64(model.count - place + 1))
            #expect(chunks.array(place..<end) == Array(model[place..<end]))
            #expect(chunks.bytes(place..<end) == model[place..<end].reduce(0) { $0 + $1.costBytes })
        }
        #expect(chunks.array(0..<model.count) == model)
    }

    @Test func droppedEntriesOfAChunkThatStaysAreFreed() {
        let data = [UInt8](repeating: 1, count: 1000)
        var chunks = EntryChunks((1...100).map { Entry(index: $0, data: data) })
        chunks.removeFirst(40)
        chunks.removeFirst(58)
        #expect(chunks.heldDataBytes == 2000)
    }

    /// Dropped chunks are freed by `release` only, so that no single call frees them all.
    @Test func dropsWithoutFreeing() {
        let size = EntryChunks.chunkEntries
        var chunks = EntryChunks(Self.entries(1..<UInt64(size * 10 + 1)))
        chunks.removeFirst(size * 4 + 1)
        #expect(chunks.droppedCount == 4 && chunks.count == size * 6 - 1)
        chunks.release(chunks: 3)
        #expect(chunks.droppedCount == 1)
        chunks.removeAll()
        #expect(chunks.droppedCount == 7 && chunks.count == 0)
        chunks.release(chunks: 100)
        #expect(chunks.droppedCount == 0)
    }
}
