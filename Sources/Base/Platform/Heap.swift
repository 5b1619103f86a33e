import CKvd

/// The memory that malloc has. By itself it returns only free memory at the end of a heap.
package struct Heap: Equatable, Sendable {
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

    /// Sets malloc up for a server. It may execute the program again, so it must come before any
    /// output, file or thread.
    ///
    /// - A turn frees the blocks of hundreds of requests, and the next turn takes as many. By
    ///   default a thread keeps seven of each size. glibc reads that number only when a program
    ///   starts. The blocks have at most 1 KiB, so a thread's cache stays below 17 MiB.
    /// - Each large allocation would stop to join the blocks in the fast bins.
    /// - With one heap for every four processors, and not eight for each, memory that one thread
    ///   frees serves others, and more of it can be returned.
    package static func tune(processorCount: Int) {
        kvd_heap_restart_with_cache(512, CommandLine.unsafeArgv)
        kvd_heap_disable_fast_bins()
        kvd_heap_limit_arenas(Int32(clamping: max(1, processorCount / 4)))
    }
}
