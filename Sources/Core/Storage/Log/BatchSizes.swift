/// Measures the log's batches, to decide whether a new segment is worth filling with zeros.
///
/// The zeros spare each sync a write of the file system's metadata, and write the segment once
/// more. That pays if a sync serves a few small writes, but not if many writes or bytes share it.
struct BatchSizes {
    private static let sharedEntryCount = 8
    private static let sharedBytes = 8 << 10

    private var batchCount = 0
    private var entryCount = 0
    private var bytes = 0

    mutating func add(entryCount: Int) { self.entryCount += entryCount }

    mutating func addBatch(bytes: Int) {
        batchCount += 1
        self.bytes += bytes
    }

    var areSmall: Bool {
        guard batchCount > 0 else { return true }
        return entryCount < batchCount * Self.sharedEntryCount
            && bytes < batchCount * Self.sharedBytes
    }
}
