import CKvd
import Glibc
import Synchronization

/// Maps the pages that the heap will grow into, on the threads of a pool. Page faults take up to
/// half of the time in which a state is built: with it, a log of 192 MB in large values is applied
/// in 0.27 s of its thread's time, and without it in 0.44 s.
///
/// It finds the pages by allocating a block and freeing it at once, because malloc serves the next
/// requests from there. Mapping changes no bytes, so a wrong guess only wastes time.
package final class HeapPrefaulter {
    private final class Jobs: Sendable { let count = Atomic(0) }

    package static let inputBytesMin = 32 << 20
    private static let aheadBytes = 4 << 20
    /// The heap cannot grow during a call, so the calls are short.
    private static let stepBytes = 256 << 10
    private static let extensionBytesMax = 31 << 20
    /// Limits the jobs that wait if the pool falls behind.
    private static let jobsMax = 2 * aheadBytes / stepBytes
    /// `MADV_POPULATE_WRITE`. Kernels before 5.14 refuse it, and the builder takes the faults.
    private static let populateWrite: Int32 = 23

    private let pool: WorkerPool
    /// Each growth of the heap waits for the jobs that run, so a load takes large steps. malloc
    /// then keeps up to two steps of freed memory, so a step is a small share of the input.
    private var extensionBytes = 0
    private let jobs = Jobs()
    /// The addresses that jobs were started for.
    private var mapped = 0..<0
    private var isFirstCall = true

    package init(on pool: WorkerPool) { self.pool = pool }

    /// Returns nil if the input is too small to gain anything.
    package convenience init?(inputBytes: Int, on pool: @autoclosure () -> WorkerPool) {
        guard inputBytes >= Self.inputBytesMin else { return nil }
        self.init(on: pool())
        extensionBytes = min(inputBytes / 32, Self.extensionBytesMax)
    }

    /// Must be called on the thread that allocates, at least once for each MB.
    ///
    /// - Parameter fillsHoles: whether to map free memory within the heap, too. That would undo
    ///   `Heap.trim` in a process that allocates elsewhere.
    package func advance(fillsHoles: Bool = true) {
        let end = sbrk(0)
        guard let block = malloc(Self.aheadBytes) else { return }
        let address = Int(bitPattern: block) & ~(Int(getpagesize()) - 1)
        free(block)
        if extensionBytes > Self.aheadBytes, sbrk(0) != end { kvd_heap_extend(extensionBytes) }
        // malloc maps the first block of this size apart from its heap.
        if exchange(&isFirstCall, with: false) { return }
        guard fillsHoles || Int(bitPattern: sbrk(0)) - address < 2 * Self.aheadBytes else { return }
        var next = mapped.contains(address) ? mapped.upperBound : address
        while next + Self.stepBytes <= address + Self.aheadBytes, startJob(at: next) {
            next += Self.stepBytes
        }
        mapped = address..<next
    }

    private func startJob(at address: Int) -> Bool {
        guard jobs.count.load(ordering: .relaxed) < Self.jobsMax else { return false }
        jobs.count.add(1, ordering: .relaxed)
        pool.startDetached { [jobs] in
            let start = UnsafeMutableRawPointer(bitPattern: address)
            _ = madvise(start, Self.stepBytes, Self.populateWrite)
            jobs.count.subtract(1, ordering: .relaxed)
        }
        return true
    }
}
