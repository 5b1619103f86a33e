/// The source of a bucket. `records` is called twice, and gives the same ones both times, in the
/// order of their keys.
struct BoltBucket {
    typealias Record = (key: [UInt8], value: [UInt8])
    typealias Visitor = (_ key: UnsafeRawBufferPointer, _ value: [UInt8]) -> Void
    /// Visits the next record, or returns false at the end.
    typealias Cursor = (Visitor) -> Bool

    let name: String
    let records: () -> Cursor

    init(_ name: String, records: @escaping () -> Cursor) {
        (self.name, self.records) = (name, records)
    }

    /// Sorts the records of a small bucket.
    init(_ name: String, _ records: [Record]) {
        let sorted = records.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        self.init(name) {
            var rest = sorted[...]
            return { visit in
                guard let (key, value) = rest.popFirst() else { return false }
                key.withUnsafeBytes { visit($0, value) }
                return true
            }
        }
    }
}

/// Produces a bbolt file from front to back. It holds one page for each level of a tree.
///
///     meta │ meta │ leaves and branches of each bucket, children before their parent │ root
///
/// The meta pages come first and name the last page. So `init` lays out the whole file once without
/// producing its bytes.
struct BoltWriter {
    let sizeBytes: Int
    private var layout: BoltLayout

    init(_ buckets: [BoltBucket]) {
        let sorted = buckets.sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
        var trial = BoltLayout(sorted, output: nil)
        while trial.step() {}
        var meta = BoltMeta(
            pageBytes: BoltPages.pageBytes, root: trial.root ?? 0, pageCount: trial.pages.nextID,
            transaction: 1)
        let older = meta.encoded(id: 1)
        // bbolt writes the meta page whose id is the transaction's last bit.
        meta.transaction = 2
        layout = BoltLayout(sorted, output: meta.encoded(id: 0) + older)
        sizeBytes = Int(meta.pageCount) * meta.pageBytes
    }

    /// Returns the next piece, or nil at the end. All but the last have at least `bytesMin`.
    mutating func next(bytesMin: Int) -> [UInt8]? {
        layout.pages.expect(bytes: min(bytesMin, sizeBytes) + BoltTree.leafBytes)
        while layout.pages.outputBytes < bytesMin, layout.step() {}
        return layout.pages.takeOutput()
    }
}

/// Puts the buckets' records into trees, one record in each step.
private struct BoltLayout {
    var pages: BoltPages
    /// The page that lists the buckets, once it is written.
    private(set) var root: UInt64?
    private var buckets: ArraySlice<BoltBucket>
    private var records: BoltBucket.Cursor?
    private var tree = BoltTree(flags: 0)
    private var list = BoltTree(flags: BoltFormat.bucketFlag)

    init(_ buckets: [BoltBucket], output: [UInt8]?) {
        (self.buckets, pages) = (buckets[...], BoltPages(output: output))
    }

    /// Returns false at the end.
    mutating func step() -> Bool {
        if let records, records({ tree.add($0, $1, &pages) }) { return true }
        guard let bucket = buckets.first else {
            if root == nil { root = list.finish(&pages) }
            return false
        }
        guard records != nil else {
            records = bucket.records()
            return true
        }
        var header: [UInt8] = []
        header.append(little: tree.finish(&pages))
        header.append(little: UInt64(0))
        Array(bucket.name.utf8).withUnsafeBytes { list.add($0, header, &pages) }
        (tree, records, buckets) = (BoltTree(flags: 0), nil, buckets.dropFirst())
        return true
    }
}

/// Builds one tree from the bottom up.
private struct BoltTree {
    /// A leaf of several pages wastes little at its end, whatever the records' sizes.
    static let leafBytes = 8 * BoltPages.pageBytes
    /// So many revisions fill a page.
    private static let childrenMax = 120
    /// bbolt panics when it rebalances below a branch with fewer children.
    private static let childrenMin = 2

    private let flags: UInt32
    private var leaf = BoltLeaf()
    /// The pages that have no parent yet. The first level has leaves.
    private var levels: [[BoltPages.Child]] = []

    init(flags: UInt32) { self.flags = flags }

    mutating func add(_ key: UnsafeRawBufferPointer, _ value: [UInt8], _ pages: inout BoltPages) {
        let bytes = BoltFormat.elementBytes + key.count + value.count
        if leaf.count > 0, leaf.sizeBytes + bytes > Self.leafBytes { closeLeaf(&pages) }
        leaf.add(key, value, copies: !pages.isCountingOnly)
    }

    /// Returns the root's id.
    mutating func finish(_ pages: inout BoltPages) -> UInt64 {
        closeLeaf(&pages)
        var level = 0
        while level < levels.count - 1 || levels[level].count > 1 {
            add(pages.addBranch(levels[level][...]), level: level + 1, &pages)
            level += 1
        }
        return levels[level][0].id
    }

    private mutating func closeLeaf(_ pages: inout BoltPages) {
        add(pages.addLeaf(leaf, flags: flags), level: 0, &pages)
        leaf.removeAll()
    }

    private mutating func add(_ child: BoltPages.Child, level: Int, _ pages: inout BoltPages) {
        if level == levels.count { levels.append([]) }
        levels[level].append(child)
        guard levels[level].count == Self.childrenMax + Self.childrenMin else { return }
        let branch = pages.addBranch(levels[level].prefix(Self.childrenMax))
        levels[level].removeFirst(Self.childrenMax)
        add(branch, level: level + 1, &pages)
    }
}

/// The records of one leaf page. They share a buffer, so a record costs no allocation.
private struct BoltLeaf {
    private var sizes: [(key: Int, value: Int)] = []
    private var data: [UInt8] = []
    private(set) var firstKey: [UInt8] = []
    private(set) var sizeBytes = BoltFormat.headerBytes

    var count: Int { sizes.count }

    /// - Parameter copies: false if the leaf is only measured.
    mutating func add(_ key: UnsafeRawBufferPointer, _ value: [UInt8], copies: Bool) {
        if sizes.isEmpty { firstKey = Array(key) }
        sizes.append((key.count, value.count))
        sizeBytes += BoltFormat.elementBytes + key.count + value.count
        guard copies else { return }
        data += key
        value.withUnsafeBytes { data += $0 }
    }

    mutating func removeAll() {
        sizes.removeAll(keepingCapacity: true)
        data.removeAll(keepingCapacity: data.count <= BoltTree.leafBytes)
        sizeBytes = BoltFormat.headerBytes
    }

    /// Appends what follows the page's header.
    func encode(flags: UInt32, to page: inout [UInt8]) {
        var distance = count * BoltFormat.elementBytes
        for (key, value) in sizes {
            page.append(little: UInt64(flags) | UInt64(distance) << 32)
            page.append(little: UInt64(key) | UInt64(value) << 32)
            distance += key + value - BoltFormat.elementBytes
        }
        page += data
    }
}

/// Numbers pages and encodes them.
private struct BoltPages {
    typealias Child = (firstKey: [UInt8], id: UInt64)

    static let pageBytes = 4096

    private(set) var nextID: UInt64 = 2
    let isCountingOnly: Bool
    private var output: [UInt8]

    /// - Parameter output: the bytes before the first page, or nil to count pages only.
    init(output: [UInt8]?) { (isCountingOnly, self.output) = (output == nil, output ?? []) }

    var outputBytes: Int { output.count }

    mutating func expect(bytes: Int) { output.reserveCapacity(bytes) }

    mutating func takeOutput() -> [UInt8]? { output.isEmpty ? nil : exchange(&output, with: []) }

    mutating func addLeaf(_ leaf: BoltLeaf, flags: UInt32) -> Child {
        let id = add(flags: BoltFormat.leafFlag, count: leaf.count, bytes: leaf.sizeBytes) {
            leaf.encode(flags: flags, to: &$0)
        }
        return (leaf.firstKey, id)
    }

    mutating func addBranch(_ children: ArraySlice<Child>) -> Child {
        let bytes = children.reduce(BoltFormat.headerBytes) {
            $0 + BoltFormat.elementBytes + $1.firstKey.count
        }
        let id = add(flags: BoltFormat.branchFlag, count: children.count, bytes: bytes) { page in
            var distance = children.count * BoltFormat.elementBytes
            for (key, id) in children {
                page.append(little: UInt32(distance))
                page.append(little: UInt32(key.count))
                page.append(little: id)
                distance += key.count - BoltFormat.elementBytes
            }
            for child in children { page.append(contentsOf: child.firstKey) }
        }
        return (children.first?.firstKey ?? [], id)
    }

    private mutating func add(
        flags: UInt16, count: Int, bytes: Int, _ fill: (inout [UInt8]) -> Void
    ) -> UInt64 {
        let (id, pageCount) = (nextID, (bytes + Self.pageBytes - 1) / Self.pageBytes)
        nextID += UInt64(pageCount)
        guard !isCountingOnly else { return id }
        output.appendPageHeader(id: id, flags: flags, count: count, overflow: pageCount - 1)
        fill(&output)
        output.append(contentsOf: repeatElement(0, count: pageCount * Self.pageBytes - bytes))
        return id
    }
}
