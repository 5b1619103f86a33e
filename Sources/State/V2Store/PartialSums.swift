/// Gives directories the sums of their content, from the steps of a walk.
///
/// A walk can be cut anywhere. Each part is summed by itself, and `append` joins the results.
struct PartialSums {
    /// The path of the innermost open directory.
    private var path: [UInt8]
    /// What this part adds to the open directories. The first one was opened before the part.
    private var open = [ContentSum.none]
    /// The directories that were opened before this part and closed in it, with what it adds.
    private var closed: [(directory: Item, sum: ContentSum)] = []

    /// - Parameter path: the directory in which the part begins; empty for `/`.
    init(at path: [UInt8] = []) { self.path = path }

    /// The sum of the content of `/`, at the end of a whole walk.
    var total: ContentSum { open[0] }

    mutating func enter(_ directory: Item) {
        push(directory.name)
        open.append(.none)
    }

    mutating func add(_ file: Item) {
        let count = path.count
        push(file.name)
        add(path.withBytes { ContentSum.of(file, at: $0) })
        path.removeSubrange(count...)
    }

    mutating func leave(_ directory: Item) {
        if open.count > 1 {
            directory.sum = open.removeLast()
            add(path.withBytes { ContentSum.of(directory, at: $0) })
        } else {
            closed.append((directory, exchange(&open[0], with: .none)))
        }
        path.removeLast(1 + directory.nameCount)
    }

    /// Continues with the part that begins where this one ends.
    mutating func append(_ later: PartialSums) {
        for (directory, sum) in later.closed {
            add(sum)
            leave(directory)
        }
        add(later.open[0])
        open += later.open.dropFirst()
        path = later.path
    }

    private mutating func push(_ name: UnsafeRawBufferPointer) {
        path.append(StorePath.slash)
        path.append(contentsOf: name)
    }

    private mutating func add(_ sum: ContentSum) {
        open[open.count - 1] = open[open.count - 1] + sum
    }
}
