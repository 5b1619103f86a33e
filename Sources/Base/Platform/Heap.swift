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

    /// Limits malloc to one heap for every four processors. By default it has eight for each.
    ///
    /// With fewer heaps, memory that one thread frees serves others, and more of it can be
    /// returned. Call this before other threads exist.
    package static func shareArenas(among processorCount: Int) {
        kvd_heap_limit_arenas(Int32(clamping: max(1, processorCount / 4)))
    }
}
