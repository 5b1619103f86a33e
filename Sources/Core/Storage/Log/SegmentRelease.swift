public import StorageIO

/// A job that removes segments which no snapshot needs. It can run on any thread, and its result
/// goes back to `WAL`.
///
/// The oldest segment goes first, and each removal is durable before the next one begins. So a
/// power failure leaves no gap in the log, and no reused file can get its old name back.
public struct SegmentRelease<IO: FileStorage>: Sendable {
    public struct Outcome: Sendable {
        /// Removed segments, oldest first. `recycledPath` is nil if the file is gone.
        var gone: [(segment: WALSegmentName, recycledPath: String?)] = []
        /// The reason why other segments remain.
        var error: StorageError?
    }

    let storage: IO
    let directory: String
    /// Oldest first.
    let segments: [WALSegmentName]
    /// Files that were kept for reuse, and go, too.
    let spares: [String]
    /// How many files may be kept for reuse.
    let recycledMax: Int
    let segmentBytes: Int

    public func run() -> Outcome {
        var outcome = Outcome()
        var recycledCount = 0
        // The next start removes a file that stays.
        for path in spares { try? storage.remove(path) }
        do throws(StorageError) {
            for segment in segments {
                let path = "\(directory)/\(segment)"
                // An operator may have removed it, which must not hold up all later ones.
                let isThere = try storage.kind(of: path) != nil
                let isRecycled =
                    isThere && recycledCount < recycledMax ? try isWorthIt(path) : false
                let target =
                    "\(directory)/\(WALSegmentName.hexDigits(segment.sequence))"
                    + Self.recycledSuffix
                if isRecycled {
                    try storage.rename(path, to: target)
                } else if isThere {
                    try storage.remove(path)
                }
                outcome.gone.append((segment, nil))
                try storage.syncDirectory(directory)
                guard isRecycled else { continue }
                outcome.gone[outcome.gone.count - 1].recycledPath = target
                recycledCount += 1
            }
        } catch {
            outcome.error = error
        }
        return outcome
    }

    static var recycledSuffix: String { ".recycled.tmp" }

    /// A short file has too few blocks to be worth reusing, and blocks that are copied on write
    /// reserve no space.
    private func isWorthIt(_ path: String) throws(StorageError) -> Bool {
        let file = try storage.open(path, for: .reading)
        return try file.sizeBytes() >= segmentBytes / 2 && !file.copiesOnWrite
    }
}
