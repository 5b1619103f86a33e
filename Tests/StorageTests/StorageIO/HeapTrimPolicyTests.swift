import Platform
import StorageIO
import Testing

@Suite struct HeapTrimPolicyTests {
    private static let mebibyte = 1 << 20

    /// Returns the policy's decisions for these amounts of free memory, in mebibytes.
    private func decisions(free: [Double], used: Int) -> [Bool] {
        var policy = HeapTrimPolicy()
        return free.map { free in
            let heap = Heap(
                freeBytes: Int(free * Double(Self.mebibyte)), usedBytes: used * Self.mebibyte)
            let isTrimmed = policy.shouldTrim(heap)
            if isTrimmed { policy.trimmed(heap) }
            return isTrimmed
        }
    }

    @Test func trimsTwoMebibytesOfThirty() {
        #expect(decisions(free: [1, 3, 3], used: 27) == [false, false, true])
        #expect(decisions(free: [1, 1.5, 1.5], used: 27) == [false, false, false])
    }

    @Test func largeHeapsNeedMoreGrowth() {
        #expect(decisions(free: [1, 30, 30], used: 4000) == [false, false, false])
        #expect(decisions(free: [1, 300, 300], used: 4000) == [false, false, true])
    }

    @Test func ignoresMemoryInUse() {
        #expect(
            decisions(free: [1, 20, 10, 20, 10, 20], used: 27)
                == [false, false, false, false, false, false])
    }

    /// malloc also counts returned memory as free.
    @Test func trimsOnlyNewFreeMemory() {
        #expect(
            decisions(free: [1, 10, 10, 10, 10], used: 27) == [false, false, true, false, false])
        // Memory that was used and freed again can be returned.
        #expect(
            decisions(free: [1, 10, 10, 2, 10, 10], used: 27)
                == [false, false, true, false, false, true])
    }
}
