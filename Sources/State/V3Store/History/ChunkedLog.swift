internal import CKvd

/// A sequence of changes that grows at its end and is freed from its start. Positions count from
/// the first change ever appended.
///
/// A copy costs O(1). The next append then copies only the open chunk; a full chunk also copies the
/// open page, and a full page the list of pages.
struct ChunkedLog {
    static let chunkSize = 32
    private static let chunksPerPage = 128

    struct Chunk {
        var changes: [Change] = []
        /// The garbage of all changes from position 0 to this chunk's end. While sums are
        /// postponed, it ends before the first unsummed change, and is undefined in later chunks.
        var garbage = Garbage()
    }

    private var pages: [[Chunk]] = []
    private var droppedPagesCount = 0
    private var openPage: [Chunk] = []
    private var openChunk = Chunk()
    /// The position of the next change.
    private(set) var end = 0

    /// Returns the first position of the chunk after that of `position`.
    static func chunkEnd(after position: Int) -> Int { (position / chunkSize + 1) * chunkSize }

    subscript(position: Int) -> Change { chunk(at: position).changes[position % Self.chunkSize] }

    func main(at position: Int) -> Int64 {
        chunk(at: position).changes[position % Self.chunkSize].main
    }

    /// A copy of the whole change would touch its versions, which are rarely in the cache.
    func skip(at position: Int) -> Int {
        chunk(at: position).changes[position % Self.chunkSize].skip
    }

    /// Starts to load what `skip(at:)` reads. Any position is allowed.
    func prefetchSkips(at positions: [Int]) { for position in positions { prefetchSkip(position) } }

    @inline(__always)
    private func prefetchSkip(_ position: Int) {
        let (page, index) = locate(chunk: position / Self.chunkSize)
        guard position >= 0, pages.indices.contains(page) else { return }
        // A chunk's first word refers to its array, whose elements follow a header of 32 bytes.
        let array = pages[page].withUnsafeBytes {
            $0.load(fromByteOffset: index * MemoryLayout<Chunk>.stride, as: Int.self)
        }
        let change = array &+ 32 &+ position % Self.chunkSize * MemoryLayout<Change>.stride
        let skip = change &+ (MemoryLayout<Change>.offset(of: \.skip) ?? 0)
        withUnsafePointer(to: (array, skip)) { kvd_prefetch_each($0, 2) }
    }

    /// `position` may be `end`.
    @inline(__always)
    func chunk(at position: Int) -> Chunk {
        assert((0...end).contains(position), "the position is one of this log")
        let number = position / Self.chunkSize
        if number == end / Self.chunkSize { return openChunk }
        let (page, index) = locate(chunk: number)
        return page == pages.count ? openPage[index] : pages[page][index]
    }

    /// Returns the changes from `start` on, cut at the ends of the chunks.
    func parts(from start: Int) -> [ArraySlice<Change>] {
        sequence(first: start, next: Self.chunkEnd).prefix { $0 < end }.map {
            chunk(at: $0).changes[($0 % Self.chunkSize)...]
        }
    }

    /// - Parameter isSummed: if false, its garbage must come by `add`.
    mutating func append(_ change: Change, isSummed: Bool) {
        // A shared array is copied here once, and not again when it grows.
        openChunk.changes.reserveCapacity(Self.chunkSize)
        openChunk.changes.append(change)
        if isSummed { openChunk.garbage.add(change) }
        end += 1
        guard end % Self.chunkSize == 0 else { return }
        openPage.append(openChunk)
        openChunk.changes = []
        guard openPage.count == Self.chunksPerPage else { return }
        pages.append(openPage)
        openPage = []
    }

    /// Adds the garbage of the first unsummed changes.
    mutating func add(_ sums: ChangeSums) {
        assert(sums.garbage.count == sums.parts.count, "the sums have run")
        var position = sums.positions.lowerBound
        var total = chunk(at: position).garbage
        for (part, garbage) in zip(sums.parts, sums.garbage) {
            total.replaced += garbage.replaced
            total.events += garbage.events
            modifyChunk(at: position) { $0.garbage = total }
            position += part.count
        }
        modifyChunk(at: position) { $0.garbage = total }
    }

    mutating func modify(_ positions: Range<Int>, _ body: (inout Change) -> Void) {
        assert(positions.upperBound <= min(end, Self.chunkEnd(after: positions.lowerBound)))
        modifyChunk(at: positions.lowerBound) { chunk in
            for position in positions { body(&chunk.changes[position % Self.chunkSize]) }
        }
    }

    /// Frees the changes at `positions`, which must be in one chunk and the first that are left.
    mutating func free(_ positions: Range<Int>) {
        assert(positions.upperBound <= min(end, Self.chunkEnd(after: positions.lowerBound)))
        guard positions.upperBound % Self.chunkSize == 0 else {
            return modify(positions) { $0 = Change() }
        }
        modifyChunk(at: positions.lowerBound) { $0.changes = [] }
        if positions.upperBound % (Self.chunkSize * Self.chunksPerPage) == 0 {
            pages.removeFirst()
            droppedPagesCount += 1
        }
    }

    private mutating func modifyChunk(at position: Int, _ body: (inout Chunk) -> Void) {
        let number = position / Self.chunkSize
        if number == end / Self.chunkSize { return body(&openChunk) }
        let (page, index) = locate(chunk: number)
        if page == pages.count { body(&openPage[index]) } else { body(&pages[page][index]) }
    }

    private func locate(chunk number: Int) -> (page: Int, index: Int) {
        (number / Self.chunksPerPage - droppedPagesCount, number % Self.chunksPerPage)
    }
}
