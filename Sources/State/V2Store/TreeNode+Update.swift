/// Changes a directory's B+tree from its root down. The functions take a pointer to a node
/// reference, and make the node unique before they change it. They recurse by the height of one
/// directory's tree, which is 5 in practice and at most 31.
extension TreeNode {
    /// The place in a leaf where a name is or belongs. It is valid until the tree changes.
    struct Place {
        fileprivate let leaf: Unmanaged<TreeNode>
        fileprivate let index: Int
        fileprivate let isFound: Bool

        /// A pointer to the item with the name, or nil if there is none.
        @inline(__always)
        var slot: UnsafeMutablePointer<Item>? {
            isFound ? leaf._withUnsafeGuaranteedRef { $0.items + index } : nil
        }

        /// Adds the item with the missing name without a second search. Returns false if the leaf
        /// is full.
        @inline(__always)
        func insert(_ item: Item) -> Bool {
            assert(!isFound)
            return leaf._withUnsafeGuaranteedRef {
                guard !$0.isFull else { return false }
                $0.insert(item, at: index)
                return true
            }
        }
    }

    /// Makes every node on the way to `name` unique, and returns its place.
    static func place(
        of name: UnsafeRawBufferPointer, in root: UnsafeMutablePointer<TreeNode>
    ) -> Place {
        var pointer = root
        while true {
            makeUnique(pointer)
            let node = Unmanaged.passUnretained(pointer.pointee)
            let child: UnsafeMutablePointer<TreeNode>? = node._withUnsafeGuaranteedRef {
                $0.isLeaf ? nil : $0.children + $0.childIndex(for: name)
            }
            if let child {
                pointer = child
                continue
            }
            let (index, isFound) = node._withUnsafeGuaranteedRef { $0.position(of: name) }
            return Place(leaf: node, index: index, isFound: isFound)
        }
    }

    // MARK: - Insertion

    /// Adds `item`, whose name must be new. `root` is nil for an empty directory.
    static func insert(_ item: Item, into root: UnsafeMutablePointer<TreeNode?>) {
        guard root.pointee != nil else {
            let leaf = TreeNode.make(level: 0, width: widthMin)
            leaf.insert(item, at: 0)
            root.pointee = leaf
            return
        }
        let pointer = UnsafeMutableRawPointer(root).assumingMemoryBound(to: TreeNode.self)
        guard let split = insert(item, below: pointer, isRightmost: true) else { return }
        let above = TreeNode.make(level: pointer.pointee.level + 1, width: widthMax)
        (above.children).initialize(to: pointer.pointee)
        above.insert(split.separator, at: 0, child: split.right)
        pointer.pointee = above
    }

    private struct Split {
        var separator: Item
        var right: TreeNode
    }

    /// - Parameter isRightmost: whether the node is at the right edge of the tree.
    private static func insert(
        _ item: Item, below pointer: UnsafeMutablePointer<TreeNode>, isRightmost: Bool
    ) -> Split? {
        makeUnique(pointer)
        let node = pointer.pointee
        guard node.isLeaf else {
            let index = node.childIndex(for: item.name)
            let isLast = isRightmost && index == node.count
            guard let split = insert(item, below: node.children + index, isRightmost: isLast) else {
                return nil
            }
            return node.insert(split, at: index, isAppend: isLast)
        }
        let (index, isFound) = node.position(of: item.name)
        precondition(!isFound, "the caller replaces existing items in place")
        if !node.isFull {
            node.insert(item, at: index)
            return nil
        }
        if node.width < widthMax {
            let larger = node.copied(width: node.width * 2)
            larger.insert(item, at: index)
            pointer.pointee = larger
            return nil
        }
        return node.splitLeaf(adding: item, at: index, isAppend: isRightmost && index == node.count)
    }

    /// A name that is appended gets a new leaf, so ascending names, as in queues, leave full leaves
    /// behind.
    private func splitLeaf(adding item: Item, at index: Int, isAppend: Bool) -> Split {
        let right = TreeNode.make(level: 0, width: Self.widthMax)
        let middle = isAppend ? count : count / 2
        if !isAppend {
            moveTail(from: middle, to: right)
            rebuildHeads()
            right.rebuildHeads()
        }
        if !isAppend && index <= middle {
            insert(item, at: index)
        } else {
            right.insert(item, at: index - middle)
        }
        return Split(separator: Self.separator(items[count - 1], right.items[0]), right: right)
    }

    /// Inserts the new half of the child at `index`, which was split.
    private func insert(_ split: Split, at index: Int, isAppend: Bool) -> Split? {
        if !isFull {
            insert(split.separator, at: index, child: split.right)
            return nil
        }
        let middle = isAppend ? count - 1 : count / 2
        let right = TreeNode.make(level: level, width: Self.widthMax)
        let (promoted, child) = cutTail(after: middle, into: right)
        right.children.initialize(to: child)
        if index <= middle {
            insert(split.separator, at: index, child: split.right)
        } else {
            right.insert(split.separator, at: index - middle - 1, child: split.right)
        }
        return Split(separator: promoted, right: right)
    }

    /// Moves the separators after `middle`, with the children to their right, to `right`. Removes
    /// and returns separator `middle` and the child to its right, which becomes the first of
    /// `right`.
    private func cutTail(after middle: Int, into right: TreeNode) -> (Item, TreeNode) {
        moveTail(from: middle + 1, to: right)
        let cut = removeSeparator(at: middle, childAt: middle + 1)
        rebuildHeads()
        right.rebuildHeads()
        return cut
    }

    /// Returns the shortest name that is after `left` and not after `right`.
    static func separator(_ left: Item, _ right: Item) -> Item {
        let shared = Bytes.sharedPrefixCount(left.name, right.name)
        assert(Bytes.compare(left.name, right.name) < 0)
        return .bare(name: UnsafeRawBufferPointer(rebasing: right.name[...shared]))
    }

    // MARK: - Removal

    /// Removes and returns the item called `name`, or returns nil.
    static func remove(
        _ name: UnsafeRawBufferPointer, from root: UnsafeMutablePointer<TreeNode?>
    ) -> Item? {
        guard root.pointee != nil else { return nil }
        let pointer = UnsafeMutableRawPointer(root).assumingMemoryBound(to: TreeNode.self)
        let removed = remove(name, below: pointer)
        let node = pointer.pointee
        if node.isLeaf {
            if node.count == 0 {
                root.pointee = nil
            } else if node.width > widthMin, node.count <= node.width / 4 {
                pointer.pointee = node.copied(width: max(widthMin, node.width / 2))
            }
        } else if node.count == 0 {
            pointer.pointee = node.children[0]
        }
        return removed
    }

    private static func remove(
        _ name: UnsafeRawBufferPointer, below pointer: UnsafeMutablePointer<TreeNode>
    ) -> Item? {
        makeUnique(pointer)
        let node = pointer.pointee
        if node.isLeaf {
            let (index, isFound) = node.position(of: name)
            return isFound ? node.remove(at: index) : nil
        }
        let index = node.childIndex(for: name)
        let removed = remove(name, below: node.children + index)
        if removed != nil, node.children[index].count < countMin, node.count > 0 {
            node.replenish(childAt: index)
        }
        return removed
    }

    /// Joins the child at `index`, which has become small, with a sibling, or borrows a name from
    /// the sibling.
    private func replenish(childAt index: Int) {
        let left = index == 0 ? 0 : index - 1
        Self.makeUnique(children + left)
        Self.makeUnique(children + left + 1)
        let pair = (children[left], children[left + 1])
        let extra = pair.0.isLeaf ? 0 : 1
        if pair.0.count + pair.1.count + extra <= Self.joinedCountMax {
            join(at: left)
        } else if index == left {
            takeFromRight(at: left)
        } else {
            takeFromLeft(at: left)
        }
    }

    /// Moves the content of child `index + 1` into child `index`.
    private func join(at index: Int) {
        let left = children[index]
        let (separator, right) = removeSeparator(at: index, childAt: index + 1)
        if !left.isLeaf {
            left.insert(separator, at: left.count, child: right.children[0])
        }
        right.moveTail(from: 0, to: left)
        if !right.isLeaf { right.children.deinitialize(count: 1) }
        right.fields.pointee.isHollow = true
        left.rebuildHeads()
    }

    private func takeFromRight(at index: Int) {
        let (left, right) = (children[index], children[index + 1])
        if left.isLeaf {
            left.insert(right.remove(at: 0), at: left.count)
            replaceSeparator(at: index, with: Self.separator(left.lastItem, right.items[0]))
        } else {
            let (promoted, child) = right.removeSeparator(at: 0, childAt: 0)
            left.insert(items[index], at: left.count, child: child)
            replaceSeparator(at: index, with: promoted)
        }
    }

    private func takeFromLeft(at index: Int) {
        let (left, right) = (children[index], children[index + 1])
        if left.isLeaf {
            right.insert(left.remove(at: left.count - 1), at: 0)
            replaceSeparator(at: index, with: Self.separator(left.lastItem, right.items[0]))
        } else {
            let last = left.count - 1
            let (promoted, child) = left.removeSeparator(at: last, childAt: last + 1)
            right.insertFirst(items[index], child: child)
            replaceSeparator(at: index, with: promoted)
        }
    }

    private var lastItem: Item { items[count - 1] }

    /// Inserts `child` before all children, with `separator` after it.
    private func insertFirst(_ separator: Item, child: TreeNode) {
        let first = children[0]
        insert(separator, at: 0, child: first)
        children[0] = child
    }
}
