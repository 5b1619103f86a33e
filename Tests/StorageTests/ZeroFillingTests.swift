import RaftModel
import StorageIO
import Testing

@testable import Storage

@Suite struct ZeroFillingTests {
    /// Returns for each of the first five prepared segments whether it was filled with zeros.
    private func fillings(entriesInBatch: UInt64) throws -> [Bool] {
        let wal = try LogFixture(segmentBytes: 8192).create()
        var fillings: [Bool] = []
        while fillings.count < 5 {
            let indices = wal.lastIndex + 1...wal.lastIndex + entriesInBatch
            try wal.append(hardState: nil, entries: LogFixture.entries(indices, term: 1))
            try wal.sync()
            guard let job = wal.nextPreparation() else { continue }
            if case .fresh(let writesZeros) = job.source { fillings.append(writesZeros) }
            wal.prepared(try job.run(), by: job)
        }
        return fillings
    }

    @Test func loneWritesAlwaysGetZeros() throws {
        #expect(try fillings(entriesInBatch: 1) == [true, true, true, true, true])
    }

    @Test func largeBatchesGetZerosOnlyInTheFirstSegment() throws {
        #expect(try fillings(entriesInBatch: 20) == [false, false, false, false, false])
    }

    @Test func loneLargeWritesGetNone() {
        var sizes = BatchSizes()
        sizes.add(entryCount: 1)
        sizes.addBatch(bytes: 16 << 10)
        #expect(!sizes.areSmall)
    }

    /// A restart may find its segment more than half full.
    @Test func aLogWithoutBatchesGetsZeros() {
        #expect(BatchSizes().areSmall)
    }
}
