/// Builds the B+tree of one directory from items in the order of their names: first all leaves,
/// then level by level the nodes above them.
struct DirectoryBuilder {
    /// Leaves some room, so that the first write to a leaf does not split it.
    private static let fill = 56

    private let directory: Item
    /// All leaves. The last one is not finished.
    private var leaves: [TreeNode] = []
    private let keepsItems: Bool
    /// The last item, if items are not kept.
    private var last: Item?

    /// - Parameter keepsItems: if false, only the order is checked, and the directory stays empty.
    init(_ directory: Item, keepsItems: Bool = true) {
        precondition(directory.isDirectory && directory.children == nil)
        self.directory = directory
        self.keepsItems = keepsItems
    }

    /// Valid as long as the builder.
    var name: UnsafeRawBufferPointer { directory.name }

    /// Returns false if the name does not follow the last one.
    mutating func add(_ item: Item) -> Bool {
        guard keepsItems else {
            defer { last = item }
            return last.map { Bytes.compare($0.name, item.name) < 0 } ?? true
        }
        guard let last = leaves.last else {
            leaves = [.make(level: 0, width: TreeNode.widthMin)]
            leaves[0].append(item)
            return true
        }
        guard Bytes.compare(last.items[last.count - 1].name, item.name) < 0 else { return false }
        if last.count == Self.fill {
            // Its names are still in the cache.
            last.rebuildHeads()
            leaves.append(.make(level: 0, width: TreeNode.widthMax))
        } else if last.isFull {
            leaves[leaves.count - 1] = last.copied(width: last.width * 2)
        }
        leaves[leaves.count - 1].append(item)
        return true
    }

    /// Returns the directory with its content.
    func finish() -> Item {
        guard let lastLeaf = leaves.last else { return directory }
        lastLeaf.rebuildHeads()
        var nodes = leaves
        // The first and the last item below each node.
        var edges = leaves.map { ($0.items[0], $0.items[$0.count - 1]) }
        var level = 0
        while nodes.count > 1 {
            level += 1
            var above: [TreeNode] = []
            var aboveEdges: [(Item, Item)] = []
            for group in Self.groups(nodes.count) {
                let node = TreeNode.make(level: level, width: TreeNode.widthMax)
                node.children.initialize(to: nodes[group.lowerBound])
                for index in group.dropFirst() {
                    node.append(
                        TreeNode.separator(edges[index - 1].1, edges[index].0),
                        child: nodes[index])
                }
                node.rebuildHeads()
                above.append(node)
                aboveEdges.append((edges[group.lowerBound].0, edges[group.upperBound - 1].1))
            }
            nodes = above
            edges = aboveEdges
        }
        directory.children = nodes[0]
        return directory
    }

    /// Splits `count` children into groups of 2 ... `fill`.
    private static func groups(_ count: Int) -> [Range<Int>] {
        let groupCount = (count + fill - 1) / fill
        return (0..<groupCount).map { group in
            count * group / groupCount..<count * (group + 1) / groupCount
        }
    }
}
