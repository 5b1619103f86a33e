import ProtoWire
import RaftModel
import StateMachine
import Testing
import V3Model

@Suite struct MemoryEstimateTests {
    private var estimate = MemoryEstimate()

    private mutating func add(_ command: V3Command) {
        estimate.add(Entry(index: 1, data: V3Entry(command).encoded()), skipsThrough: 0)
    }

    private mutating func put(_ key: String, bytes: Int, lease: Int64 = 0) {
        let value = [UInt8](repeating: 1, count: bytes)
        add(.put(PutRequest(key: Array(key.utf8), value: value, lease: lease)))
    }

    @Test mutating func aCompactionInTheLogBoundsThePeak() {
        for revision in 2...Int64(100) {
            put("k", bytes: 100_000)
            if revision % 10 == 0 { add(.compaction(CompactionRequest(revision: revision - 5))) }
        }
        #expect(estimate.peakBytes / 100_000 == 16)
        #expect(estimate.compactedBytes / 100_000 == 1)
    }

    @Test mutating func countsWhatShortEntriesAdd() {
        put("k", bytes: 1_000_000)
        for _ in 0..<9 { add(.put(PutRequest(key: Array("k".utf8), ignoreValue: true))) }
        #expect(estimate.peakBytes / 1_000_000 == 10)
        for number in 0..<200 {
            let path = "/1/\(number / 2)" + String(repeating: "/d", count: 1000) + "/\(number)"
            let put = Request(method: .put, path: Array(path.utf8))
            estimate.add(Entry(index: 1, data: put.encoded()), skipsThrough: 0)
        }
        #expect(estimate.peakBytes / 1_000_000 == 32)
    }

    /// The tolerance is more than eight standard deviations of the sample.
    @Test mutating func followsDeletionsAmongMoreKeysThanItKeeps() {
        for number in 0..<30_000 {
            put("\(number % 3)/\(number)", bytes: 2000, lease: number % 3 == 2 ? 7 : 0)
        }
        put("large", bytes: 10_000_000)
        add(.deleteRange(DeleteRangeRequest(key: Array("1/".utf8), rangeEnd: Array("10".utf8))))
        add(.leaseRevoke(LeaseRevokeRequest(id: 7)))
        #expect((70...80).contains(estimate.peakBytes / 1_000_000))
        #expect((26...36).contains(estimate.compactedBytes / 1_000_000))
    }
}
