import Glibc
import Platform

/// Maps the pages that the heap will grow into, on a thread of its own. Page faults take up to half
/// of the time in which a state is built.
///
/// It finds the pages by allocating a block and freeing it at once, because malloc serves the next
/// requests from there. Mapping changes no bytes, so a wrong guess only wastes time.
final class HeapPrefaulter {
    private static let aheadBytes = 4 << 20
    private static let stepBytes = 256 << 10
    /// `MADV_POPULATE_WRITE`. Kernels before 5.14 refuse it, and the builder takes the faults.
    private static let populateWrite: Int32 = 23

    private struct Wanted {
        var address: Int?
        var isStopping = false
    }

    private let wanted = SleepingLock(Wanted())
    private let thread: WorkerThread
    private var lastAddress = 0

    init() {
        thread = WorkerThread(named: "kvd-pages") { [wanted] in
            var mapped = 0..<0
            while let address = Self.next(wanted) {
                let range = address..<address + Self.aheadBytes
                Self.populate(
                    (mapped.contains(address) ? mapped.upperBound : address)..<range.upperBound)
                mapped = range
            }
        }
    }

    deinit {
        wanted.withLockAndWake { $0.isStopping = true }
        thread.join()
    }

    /// Must be called on the thread that allocates, at least once for each MB.
    func advance() {
        guard let block = malloc(Self.aheadBytes) else { return }
        let address = Int(bitPattern: block) & ~(Int(getpagesize()) - 1)
        free(block)
        // malloc maps the first block of this size apart from its heap.
        defer { lastAddress = address }
        guard lastAddress != 0, address != lastAddress else { return }
        wanted.withLockAndWake { $0.address = address }
    }

    private static func next(_ wanted: SleepingLock<Wanted>) -> Int? {
        wanted.wait(upTo: nil, orElse: nil) { wanted -> Int?? in
            wanted.isStopping ? .some(nil) : wanted.address.take().map { .some($0) }
        }
    }

    /// The heap cannot grow during a call, so the calls are short.
    private static func populate(_ range: Range<Int>) {
        for start in stride(from: range.lowerBound, to: range.upperBound, by: stepBytes) {
            let count = min(stepBytes, range.upperBound - start)
            _ = madvise(UnsafeMutableRawPointer(bitPattern: start), count, populateWrite)
        }
    }
}
