import Platform
import RaftModel

/// Leaves the page faults of a growing store to the thread `kvd-pages`. They would take up to a
/// quarter of the engine's time. A member that writes little never starts that thread.
struct GrowthPrefaulter {
    private static let stepBytes = 512 << 10
    /// A store takes about this much for a write, beside its data.
    private static let overheadBytes = 200

    private var prefaulter: HeapPrefaulter?
    private var bytesUntilStep = HeapPrefaulter.inputBytesMin

    /// Called on the engine's thread with the entries that it is going to apply.
    ///
    /// - Parameter memory: is asked once a step. A member near its limit maps nothing ahead.
    mutating func expect(_ entries: [Entry], memory: @autoclosure () -> MemoryUse?) {
        for entry in entries { bytesUntilStep -= entry.data.count + Self.overheadBytes }
        guard bytesUntilStep <= 0 else { return }
        bytesUntilStep = Self.stepBytes
        if let use = memory(), use.residentBytes >= use.bytes(percent: 50) { return }
        if prefaulter == nil {
            prefaulter = HeapPrefaulter(on: WorkerPool(named: "kvd-pages", threadCount: 1))
        }
        prefaulter?.advance(fillsHoles: false)
    }
}
