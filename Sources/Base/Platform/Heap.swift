import CKvd

/// The memory that malloc has. By itself it returns only free memory at the end of a heap.
package struct Heap: Equatable, Sendable {
    static let countMax = 32

    package var freeBytes: Int
    package var usedBytes: Int

    package init(freeBytes: Int, usedBytes: Int) {
        (self.freeBytes, self.usedBytes) = (freeBytes, usedBytes)
    }

    /// Blocks other threads that allocate; see `CKvd`.
    package static func measure() -> Heap {
        var (free, used) = (0, 0)
        kvd_heap_measure(&free, &used)
        return Heap(freeBytes: free, usedBytes: used)
    }

    /// Returns free pages to the system. Blocks other threads that allocate.
    package static func trim() { kvd_heap_trim() }

    /// Sets malloc up for a server. Call this before other threads exist.
    ///
    /// Each large allocation would stop to join the blocks in the fast bins. With one heap for
    /// every four processors, and not eight for each, memory that one thread frees serves others,
    /// and more of it can be returned. jemalloc is no faster, and its size classes cost up to a
    /// quarter more memory.
    package static func tune(processorCount: Int) {
        kvd_heap_disable_fast_bins()
        let count = min(countMax, processorCount / 4, AddressSpace.limited?.heapCountMax ?? .max)
        kvd_heap_limit_arenas(Int32(clamping: max(1, count)))
    }

    /// Executes the program again with larger caches of free blocks, because glibc reads their size
    /// only at a start. Returns in the second run. It must come before any output or lock.
    ///
    /// A turn frees the blocks of hundreds of requests, and the next turn takes as many. By default
    /// a thread keeps seven for each size up to 1 KiB. One more of each takes 33 KiB, so a thread's
    /// cache stays below 17 MiB, and below a sixtieth of the limit.
    package static func restartWithThreadCaches(memoryLimit: Int?) {
        let count = min(512, max(7, (memoryLimit ?? .max) / (2 << 20)))
        kvd_heap_restart_with_cache(Int32(count), CommandLine.unsafeArgv)
    }
}
