import Platform
import Testing
import V3Model
import V3Store

@testable import V3API

@Suite struct RevisionMarksTests {
    @Test(arguments: [0, 100, 8191, 8192, 30_000] as [Int64])
    func aReaderGetsAllMarkedRevisionsAndFewOthers(length: Int64) {
        var (marks, random) = (RevisionMarks(7...7 + length), SplitMix64(seed: 1))
        let wanted =
            [7 + length] + (0..<20).map { _ in 7 + Int64(random.next() >> 1) % (length + 1) }
        for revision in wanted { marks.mark(revision...revision) }
        let read = sequence(first: marks.next(from: 6)) { marks.next(from: $0 + 1) }
            .prefix { $0 < 9 + length }
        #expect(Set(read).isSuperset(of: wanted + [6, 8 + length]) && read.count < 90)
    }

    @Test func allRevisionsOfAVeryBusyKeyAreVisited() throws {
        let store = RevisionStore()
        for _ in 0..<5000 { _ = try store.apply(.put(PutRequest(key: [1]))) }
        var (spans, budget) = ([ClosedRange<Int64>](), 1)
        _ = store.view.visitChanges(in: KeyRange(key: [1]), from: 9, budget: &budget) {
            spans.append($0)
        }
        #expect(spans.count < 4500 && spans.joined().sorted() == Array(9...store.revision))
    }
}
