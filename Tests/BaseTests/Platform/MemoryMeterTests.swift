import Platform
import Testing

@Suite struct MemoryMeterTests {
    /// A process with a limit of 1000 bytes. A count of its heap takes one nanosecond.
    private final class Process: MemorySource {
        var nanoseconds: Int64 = 0
        var (resident, used, residentAfterTrim) = (0, 0, 0)
        var usesMalloc = true
        var (counts, trims) = (0, 0)

        func residentBytes() -> Int? { resident }

        func measureHeap() -> Heap {
            (nanoseconds, counts) = (nanoseconds + 1, counts + 1)
            return Heap(
                freeBytes: usesMalloc ? resident - used : 0, usedBytes: usesMalloc ? used : 0)
        }

        func trimHeap() { (resident, trims) = (residentAfterTrim, trims + 1) }
    }

    private let process = Process()

    @Test func countsTheHeapOnlyNearTheLimitAndAfterARest() {
        var meter = MemoryMeter(process)
        (process.resident, process.used) = (400, 300)
        #expect(meter.measure(limitBytes: 1000)?.usedBytes == 400 && process.counts == 0)
        (process.resident, process.used) = (750, 700)
        #expect(meter.measure(limitBytes: 1000)?.usedBytes == 700)
        (process.resident, process.used) = (780, 200)
        #expect(meter.measure(limitBytes: 1000)?.usedBytes == 730 && process.counts == 1)
        process.nanoseconds += 100
        #expect(meter.measure(limitBytes: 1000)?.usedBytes == 200)
    }

    @Test func trimsAgainOnlyAfterMoreWasFreed() {
        var meter = MemoryMeter(process)
        (process.resident, process.residentAfterTrim) = (900, 860)
        for (used, trims) in [(600, 1), (595, 1), (500, 2)] {
            (process.used, process.nanoseconds) = (used, process.nanoseconds + 1000)
            #expect(meter.measure(limitBytes: 1000)?.residentBytes == 860 && process.trims == trims)
        }
    }

    @Test func takesTheResidentSizeUnderAnotherAllocator() {
        var meter = MemoryMeter(process)
        (process.resident, process.usesMalloc) = (700, false)
        #expect(meter.measure(limitBytes: 1000)?.usedBytes == 700)
    }

    @Test func seesTheMemoryOfThisProcess() throws {
        let block = [UInt8](repeating: 1, count: 32 << 20)
        var meter = MemoryMeter(ProcessMemory())
        let use = meter.measure(limitBytes: block.count)
        #expect(try #require(use).usedBytes >= block.count && block.last == 1)
    }
}
