/// The revisions that a feed has to read, in a fixed amount of memory. A bit stands for a block of
/// them. Those outside its span count as marked.
struct RevisionMarks {
    private static let wordCount = 128

    let span: ClosedRange<Int64>
    private let blockSize: Int64
    private var words = [UInt64](repeating: 0, count: wordCount)

    init(_ span: ClosedRange<Int64>) {
        self.span = span
        blockSize = (span.upperBound - span.lowerBound) / Int64(64 * Self.wordCount) + 1
    }

    mutating func mark(_ revisions: ClosedRange<Int64>) {
        guard revisions.overlaps(span) else { return }
        let part = revisions.clamped(to: span)
        for bit in bit(of: part.lowerBound)...bit(of: part.upperBound) {
            words[bit / 64] |= 1 << (bit % 64)
        }
    }

    /// Returns the first marked revision from `revision` on.
    func next(from revision: Int64) -> Int64 {
        guard span.contains(revision) else { return revision }
        var bit = bit(of: revision)
        while bit / 64 < words.count {
            let rest = words[bit / 64] >> (bit % 64)
            guard rest == 0 else {
                let block = Int64(bit + rest.trailingZeroBitCount)
                return max(revision, span.lowerBound + block * blockSize)
            }
            bit += 64 - bit % 64
        }
        return span.upperBound + 1
    }

    private func bit(of revision: Int64) -> Int { Int((revision - span.lowerBound) / blockSize) }
}
