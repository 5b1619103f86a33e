/// The size of a new file of the log. On a disk with little space it is a share of that space.
///
///     free space    next segment    reserve
///     2 GB          64 MB           64 MB
///     100 MB        10 MB           3 MB
///     4 MB          400 KB          128 KB
///     1 MB          none            none
///
/// The last megabyte stays free for a snapshot, which allows the log to release segments.
struct SegmentSize: Sendable {
    /// A new segment costs several syncs, so smaller ones are not worth it.
    private static let smallestBytes = 64 << 10

    let fullBytes: Int
    /// The file gets `1 / parts` of the free space.
    private let parts: Int
    /// How many files of the smallest size must fit.
    private let smallestCount: Int

    static func segment(_ fullBytes: Int) -> SegmentSize {
        SegmentSize(fullBytes: fullBytes, parts: 10, smallestCount: 1)
    }

    /// The reserve leaves space for the next segment.
    static func reserve(_ fullBytes: Int) -> SegmentSize {
        SegmentSize(fullBytes: fullBytes, parts: 32, smallestCount: 2)
    }

    var leastBytes: Int { min(fullBytes, Self.smallestBytes) }
    private var snapshotBytes: Int { fullBytes / 64 }

    /// Returns nil if there is no space for a file.
    ///
    /// - Parameter free: Free bytes; nil if unknown.
    func bytes(free: Int?) -> Int? {
        guard let free else { return fullBytes }
        guard free >= leastBytes * smallestCount + snapshotBytes else { return nil }
        return min(fullBytes, max(leastBytes, share(of: free)))
    }

    /// Returns the new size for an existing file of `size` bytes, of which `used` are taken.
    ///
    /// The unused rest of the file counts as free space, so that the file does not grow with each
    /// restart.
    func extended(_ size: Int, used: Int, free: Int?) -> Int {
        guard let free else { return max(size, fullBytes) }
        let unused = max(0, free + max(0, size - used) - snapshotBytes)
        let room = max(share(of: unused), min(unused, leastBytes))
        return max(size, min(fullBytes, used + room))
    }

    private func share(of free: Int) -> Int {
        let share = free / parts
        return share - share % WALFormat.pageBytes
    }
}
