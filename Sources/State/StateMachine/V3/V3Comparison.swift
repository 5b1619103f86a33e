internal import Glibc

/// Compares the v3 parts of a stream with those of a state, and keeps nothing.
final class V3Comparison {
    private var writer: V3PartWriter
    private var expected = PieceWriter()
    private var matchedCount = 0
    private var isLastPart = false

    init(with view: V3View) { (writer, isLastPart) = (V3PartWriter(view), !view.isOn) }

    var isComplete: Bool { isLastPart && matchedCount == expected.count }

    /// Returns how many of the bytes belong to the v3 parts, or nil if they differ.
    func match(_ bytes: UnsafeRawBufferPointer) -> Int? {
        var used = 0
        while used < bytes.count, !isComplete {
            if matchedCount == expected.count {
                expected.removeAll()
                (matchedCount, isLastPart) = (0, !writer.writeNext(to: &expected))
            }
            let count = min(bytes.count - used, expected.count - matchedCount)
            let wanted = UnsafeRawBufferPointer(
                rebasing: expected.all[matchedCount...].prefix(count))
            guard wanted.isEqual(to: .init(rebasing: bytes[used...].prefix(count))) else {
                return nil
            }
            (used, matchedCount) = (used + count, matchedCount + count)
        }
        return used
    }
}

extension UnsafeRawBufferPointer {
    func isEqual(to other: UnsafeRawBufferPointer) -> Bool {
        guard count == other.count else { return false }
        guard let start = baseAddress, let otherStart = other.baseAddress else { return true }
        return memcmp(start, otherStart, count) == 0
    }
}
