import Glibc

/// What `ulimit -v` and `ulimit -d` leave to a process. An allocation beyond them is a crash.
///
/// They count mappings, so idle stacks and the holes of a heap count, though they use no memory.
package struct AddressSpace: Sendable {
    /// nil without such a limit. Its first use must come before threads and data.
    package static let limited = AddressSpace()

    /// The limits, and their columns in `/proc/self/statm`.
    private let limits: [(bytes: Int, column: Int)]
    private var initialRoomBytes = 0

    private init?() {
        limits = [(RLIMIT_AS, 0), (RLIMIT_DATA, 5)].compactMap { resource, column in
            InheritedState.limit(of: resource).map { ($0, column) }
        }
        guard !limits.isEmpty, let room = roomBytes() else { return nil }
        initialRoomBytes = room
    }

    /// Measures the bytes that can still be mapped; nil if the system does not tell.
    package func roomBytes() -> Int? {
        guard let sizes = ProcessMemory.sizes() else { return nil }
        return limits.map { $0.bytes - sizes[$0.column] }.min()
    }

    /// The stack of a server's thread. The deepest request takes less than half of the least.
    var stackBytes: Int {
        min(InheritedState.usualStackBytes, max(2, initialRoomBytes >> 28) << 20)
    }

    /// Each further heap maps 64 MiB at a time.
    var heapCountMax: Int { initialRoomBytes >> 31 }

    /// Returns the memory limit that leaves room for the stacks, and an eighth for holes.
    func memoryBytes(threadCount: Int) -> Int {
        max(MemoryLimit.bytesMin, (initialRoomBytes - threadCount * stackBytes) / 8 * 7)
    }
}
