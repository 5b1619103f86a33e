/// The way from a tree's root to a node or an element: one index of five bits for each level. A
/// tree of more than twelve levels would fit no memory.
struct TreePath {
    private var indices: UInt64 = 0
    private var shift: UInt64 = 0

    mutating func append(_ index: Int) {
        assert(index < 32 && shift < 60)
        indices |= UInt64(truncatingIfNeeded: index) &<< shift
        shift &+= 5
    }

    /// Returns 0 after the last index.
    mutating func removeFirst() -> Int {
        defer { indices &>>= 5 }
        return Int(truncatingIfNeeded: indices & 31)
    }
}
