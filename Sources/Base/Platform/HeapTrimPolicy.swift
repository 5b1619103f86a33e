/// Decides when to return free memory to the system.
///
/// malloc also counts returned pages as free. So this looks at the growth since the last trim.
package struct HeapTrimPolicy {
    /// Less growth is not worth a trim, even in a small process.
    package static let worthwhileBytesMin = 1 << 20
    /// A trim walks through the whole heap, so a large heap needs more growth.
    private static let worthwhileShare = 32
    /// Free memory that changes by more than this part of the limit is in use.
    private static let noiseShare = 4

    private var reference: Int?
    private var last = 0

    package init() {}

    /// Call it at regular intervals.
    package mutating func shouldTrim(_ heap: Heap) -> Bool {
        defer { last = heap.freeBytes }
        guard let reference else {
            reference = heap.freeBytes
            return false
        }
        self.reference = min(reference, heap.freeBytes)
        let worthwhile = max(
            Self.worthwhileBytesMin, (heap.usedBytes + heap.freeBytes) / Self.worthwhileShare)
        return heap.freeBytes - reference >= worthwhile
            && abs(heap.freeBytes - last) < worthwhile / Self.noiseShare
    }

    /// Call it after a trim.
    package mutating func trimmed(_ heap: Heap) { reference = heap.freeBytes }
}
