/// Yields the elements within bounds of one version of a tree. It passes over the subtrees and
/// elements whose census says that nothing in them was live before the horizon.
///
/// `@unchecked Sendable`: the cursor's references keep every tree from changing these nodes.
struct TreeCursor<Element: TreeElement>: IteratorProtocol, Sequence, @unchecked Sendable {
    private struct Frame {
        let node: TreeNode<Element>
        let bounds: Bounds
        let indices: Range<Int>
        var remaining: Range<Int>

        init(_ node: TreeNode<Element>, _ bounds: Bounds) {
            (self.node, self.bounds) = (node, bounds)
            indices = node.indices(within: bounds)
            remaining = indices
            if node.isLeaf { node.prefetchElements(indices) }
        }
    }

    private var frame: Frame?
    private var parents: [Frame] = []
    private let horizon: Int
    private let isDescending: Bool

    init(
        _ tree: Tree<Element>, within bounds: Bounds, before horizon: Int = .max,
        isDescending: Bool = false
    ) {
        frame = bounds.isEmpty ? nil : Frame(tree.root, bounds)
        (self.horizon, self.isDescending) = (horizon, isDescending)
        if !tree.root.isLeaf { parents.reserveCapacity(6) }
    }

    mutating func next() -> Element? {
        while let node = frame?.node {
            let next = isDescending ? frame?.remaining.popLast() : frame?.remaining.popFirst()
            guard let index = next else {
                frame = parents.popLast()
                continue
            }
            if node.isLeaf {
                if node.elements[index].census.count(before: horizon) == 0 { continue }
                return node.elements[index]
            }
            if node.censuses[index].count(before: horizon) != 0, let parent = frame {
                let bounds = parent.bounds.forChild(at: index, of: parent.indices)
                frame = Frame(node.children[index], bounds)
                parents.append(parent)
            }
        }
        return nil
    }
}
