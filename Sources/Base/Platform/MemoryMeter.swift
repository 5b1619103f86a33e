import Glibc

/// A process's memory and its limit, in bytes.
package struct MemoryUse: Equatable, Sendable {
    package var limitBytes: Int
    /// The memory that holds data. It falls when data is freed.
    package var usedBytes: Int
    /// The pages that the kernel cannot take back. They include free memory of malloc that lies
    /// between used blocks.
    package var residentBytes: Int

    package init(limitBytes: Int, usedBytes: Int, residentBytes: Int) {
        (self.limitBytes, self.usedBytes) = (limitBytes, usedBytes)
        self.residentBytes = residentBytes
    }

    /// Returns that share of the limit.
    package func bytes(percent: Int) -> Int { limitBytes / 100 * percent }

    /// From this resident share on, the heap is trimmed, so its free part lies in small pieces.
    package var isFragmented: Bool { residentBytes >= bytes(percent: 80) }

    /// Counts all but `bytes` as resident, because a trim returns pages but not their addresses.
    package mutating func limitRoom(to bytes: Int) {
        residentBytes = max(residentBytes, limitBytes - bytes)
    }
}

/// The calls that `MemoryMeter` makes. Tests replace them.
package protocol MemorySource {
    var nanoseconds: Int64 { get }
    /// nil if the system does not tell.
    func residentBytes() -> Int?
    func measureHeap() -> Heap
    func trimHeap()
}

/// The memory of this process.
package struct ProcessMemory: MemorySource {
    private static let path = "/proc/self/statm"
    /// Stays open, because writes on open connections go on while no descriptor is free.
    private static let descriptor = open(path, O_RDONLY | O_CLOEXEC)

    package init() {}

    package var nanoseconds: Int64 { MachineClock.monotonicNanoseconds }

    /// Leaves out pages of files, which the kernel drops when it needs room.
    package func residentBytes() -> Int? { Self.sizes().map { $0[1] - $0[2] } }

    /// Returns the seven columns of `/proc/self/statm` in bytes.
    static func sizes() -> [Int]? {
        let text = descriptor >= 0 ? KernelFile.read(descriptor) : KernelFile.read(path)
        let words = text?.split { $0.isWhitespace } ?? []
        let pages = words.compactMap { Int($0) }
        return pages.count < 7 ? nil : pages.map { $0 * Int(getpagesize()) }
    }

    package func measureHeap() -> Heap { .measure() }

    package func trimHeap() { Heap.trim() }
}

/// Measures memory often without holding up the threads that allocate.
///
/// The resident size is cheap to read, but does not fall when small blocks are freed. malloc knows
/// the used bytes, but blocks other threads while it counts. So the meter asks malloc only near the
/// limit and for a small share of the time. In between it adds the growth of the resident size.
package struct MemoryMeter<Source: MemorySource> {
    private let source: Source
    /// Resident memory that was free at the last count.
    private var slackBytes = 0
    /// The least slack since the last trim, which that trim could not return.
    private var keptSlackBytes = 0
    /// The end and the duration of the last count, with its trim.
    private var lastCount: (end: Int64, cost: Int64)?

    package init(_ source: Source) { self.source = source }

    /// Returns nil if the system does not tell the resident size.
    package mutating func measure(limitBytes: Int) -> MemoryUse? {
        guard let resident = source.residentBytes() else { return nil }
        var use = MemoryUse(limitBytes: limitBytes, usedBytes: resident, residentBytes: resident)
        guard resident >= use.bytes(percent: 50) else {
            (slackBytes, keptSlackBytes) = (0, 0)
            return use
        }
        use.usedBytes = max(0, resident - slackBytes)
        if isCountDue(use) { count(&use) }
        return use
    }

    private func isCountDue(_ use: MemoryUse) -> Bool {
        guard let lastCount else { return true }
        let isUrgent =
            use.usedBytes >= use.bytes(percent: 65) || use.residentBytes >= use.bytes(percent: 85)
        return source.nanoseconds - lastCount.end >= lastCount.cost * (isUrgent ? 100 : 1000)
    }

    private mutating func count(_ use: inout MemoryUse) {
        let begun = source.nanoseconds
        let heap = source.measureHeap()
        // Another allocator, such as a preloaded one, leaves malloc's figures near zero.
        let isMallocUsed = heap.usedBytes + heap.freeBytes >= use.residentBytes / 2
        use.usedBytes = isMallocUsed ? min(heap.usedBytes, use.residentBytes) : use.residentBytes
        keptSlackBytes = min(keptSlackBytes, use.residentBytes - use.usedBytes)
        if isTrimDue(use) {
            source.trimHeap()
            use.residentBytes = max(use.usedBytes, source.residentBytes() ?? use.residentBytes)
            keptSlackBytes = use.residentBytes - use.usedBytes
        }
        slackBytes = use.residentBytes - use.usedBytes
        lastCount = (source.nanoseconds, source.nanoseconds - begun)
    }

    private func isTrimDue(_ use: MemoryUse) -> Bool {
        use.isFragmented
            && use.residentBytes - use.usedBytes - keptSlackBytes >= use.bytes(percent: 2)
    }
}
