import CKvd

/// One node of a directory's B+tree, in one allocation.
///
/// A leaf (level 0) holds the directory's items in the order of their names. An inner node holds
/// children and separators, which are items that have only a name. All names below `children[i]`
/// are < `items[i]`, and all names below `children[i + 1]` are >= `items[i]`.
///
///     +--------+--------+-------------+-------------+-----------------------+
///     | object | header | heads       | items       | children (inner only) |
///     | 16     | 32     | width x u64 | width x ref | (width + 1) x ref     |
///     +--------+--------+-------------+-------------+-----------------------+
///
/// `prefix` is the common prefix of all names in the node, up to 24 bytes. `heads[i]` is the
/// big-endian word of the eight bytes that follow it in name i. A search compares heads, which are
/// side by side in memory. It looks into an item, which may be a cache miss, only if its head is
/// equal.
///
/// Versions of the tree share nodes. Call `makeUnique` before changing one: it copies a shared
/// node.
final class TreeNode: ManagedBuffer<TreeNode.Header, UInt64> {
    struct Header {
        var count: UInt16
        let width: UInt16
        let level: UInt8
        var prefixCount: UInt8
        /// Whether items and children were moved out. Only the memory remains to be freed.
        var isHollow = false
        var prefix: (UInt64, UInt64, UInt64) = (0, 0, 0)
    }

    static let widthMin = 4
    static let widthMax = 64
    /// If a node other than the root has fewer names after a removal, it joins a sibling or borrows
    /// names from it. Appending may leave smaller nodes at the right edge of the tree.
    static let countMin = 16
    /// Two nodes are joined only if the result has room to grow.
    static let joinedCountMax = 48
    static let prefixCountMax = 24
    static let leafBytesMax = 48 + 16 * widthMax

    static func make(level: Int, width: Int) -> TreeNode {
        precondition((widthMin...widthMax).contains(width) && level < 32)
        let words = level == 0 ? 2 * width : 3 * width + 1
        let buffer = TreeNode.create(minimumCapacity: words) { _ in
            Header(count: 0, width: UInt16(width), level: UInt8(level), prefixCount: 0)
        }
        return unsafeDowncast(buffer, to: TreeNode.self)
    }

    /// Returns a copy of another width that shares children and items.
    func copied(width: Int) -> TreeNode {
        precondition(width >= count)
        prefetchReferences()
        let copy = TreeNode.make(level: level, width: width)
        copy.fields.pointee.count = fields.pointee.count
        copy.fields.pointee.prefixCount = fields.pointee.prefixCount
        copy.fields.pointee.prefix = fields.pointee.prefix
        copy.heads.update(from: heads, count: count)
        // `initialize(from:count:)` would call the runtime twice for each item.
        for index in 0..<count { (copy.items + index).initialize(to: items[index]) }
        if level > 0 { copy.children.initialize(from: children, count: count + 1) }
        return copy
    }

    /// Retains and releases are atomic, so each would wait for its own cache miss. Prefetches
    /// overlap.
    func prefetchReferences() {
        kvd_prefetch_each(items, count)
        if !isLeaf { kvd_prefetch_each(children, count + 1) }
    }

    deinit {
        if !fields.pointee.isHollow { Self.release(emptying: self) }
    }
}

extension TreeNode {
    /// Unlike `header`, this is not checked for exclusive access.
    @inline(__always)
    var fields: UnsafeMutablePointer<Header> { withUnsafeMutablePointerToHeader { $0 } }

    @inline(__always) var count: Int { Int(fields.pointee.count) }
    @inline(__always) var width: Int { Int(fields.pointee.width) }
    @inline(__always) var level: Int { Int(fields.pointee.level) }
    @inline(__always) var isLeaf: Bool { fields.pointee.level == 0 }
    @inline(__always) var isFull: Bool { fields.pointee.count == fields.pointee.width }

    @inline(__always)
    var heads: UnsafeMutablePointer<UInt64> { withUnsafeMutablePointerToElements { $0 } }

    @inline(__always)
    var items: UnsafeMutablePointer<Item> {
        UnsafeMutableRawPointer(heads + width).assumingMemoryBound(to: Item.self)
    }

    @inline(__always)
    var children: UnsafeMutablePointer<TreeNode> {
        assert(!isLeaf)
        return UnsafeMutableRawPointer(heads + 2 * width).assumingMemoryBound(to: TreeNode.self)
    }

    /// Replaces the node in `slot` by a copy if it is shared.
    @inline(__always)
    static func makeUnique(_ slot: UnsafeMutablePointer<TreeNode>) {
        if !isKnownUniquelyReferenced(&slot.pointee) {
            slot.pointee = slot.pointee.copied(width: slot.pointee.width)
        }
    }
}

// MARK: - Search

extension TreeNode {
    /// Returns the first position whose name is not before `name`, and whether it is `name`.
    @inline(__always)
    func position(of name: UnsafeRawBufferPointer) -> (index: Int, isFound: Bool) {
        let prefixCount = Int(fields.pointee.prefixCount)
        if prefixCount > 0 {
            let order = compareToPrefix(name, prefixCount)
            if order != 0 { return (order < 0 ? 0 : count, false) }
        }
        var (low, high) = tied(with: Bytes.word(name, at: prefixCount))
        while low < high {
            let middle = (low + high) >> 1
            let order = compareRest(name, to: middle, from: prefixCount + 8)
            if order == 0 { return (middle, true) }
            if order > 0 { low = middle + 1 } else { high = middle }
        }
        return (low, false)
    }

    /// Returns the range of names whose head is `head`. If there is none, the range is empty and at
    /// the insertion point.
    ///
    /// Compares every eighth head, and then those of one group. Unlike in a binary search, the
    /// cache lines of a node are loaded in parallel.
    @inline(__always)
    private func tied(with head: UInt64) -> (low: Int, high: Int) {
        let heads = heads
        let count = count
        var (low, index) = (0, 7)
        while index < count {
            low &+= heads[index] < head ? 8 : 0
            index &+= 8
        }
        while low < count, heads[low] < head { low &+= 1 }
        var high = low
        while high < count, heads[high] == head { high &+= 1 }
        return (low, high)
    }

    /// Returns the index of the child that may contain `name`.
    @inline(__always)
    func childIndex(for name: UnsafeRawBufferPointer) -> Int {
        let (index, isSeparator) = position(of: name)
        return isSeparator ? index + 1 : index
    }

    /// Returns the address of the child for `name`, or of an item that may have that name. Does not
    /// touch that memory.
    ///
    /// - Parameter isPrefix: whether the item's name may go on after `name`.
    @inline(__always)
    func address(towards name: UnsafeRawBufferPointer, isPrefix: Bool = false) -> UnsafeRawPointer?
    {
        guard isLeaf else {
            return UnsafeRawPointer(children + childIndex(for: name)).load(
                as: UnsafeRawPointer.self)
        }
        let (low, high) = tied(with: Bytes.word(name, at: Int(fields.pointee.prefixCount)))
        guard low < (isPrefix ? count : high) else { return nil }
        return UnsafeRawPointer(items + low).load(as: UnsafeRawPointer.self)
    }

    /// Returns the item with this name at or below the node.
    @inline(__always)
    func item(named name: UnsafeRawBufferPointer) -> Unmanaged<Item>? {
        // Retaining each node would cost more than the search. The caller's root keeps them alive.
        var node = Unmanaged.passUnretained(self)
        while true {
            let next: Unmanaged<TreeNode>? = node._withUnsafeGuaranteedRef {
                $0.isLeaf ? nil : .passUnretained($0.children[$0.childIndex(for: name)])
            }
            guard let next else { break }
            node = next
        }
        return node._withUnsafeGuaranteedRef {
            let (index, isFound) = $0.position(of: name)
            return isFound ? .passUnretained($0.items[index]) : nil
        }
    }

    @inline(__always)
    private func compareToPrefix(_ name: UnsafeRawBufferPointer, _ prefixCount: Int) -> Int {
        let words = fields.pointee.prefix
        var order = Self.compareMasked(Bytes.word(name, at: 0), words.0, prefixCount)
        if order == 0, prefixCount > 8 {
            order = Self.compareMasked(Bytes.word(name, at: 8), words.1, prefixCount - 8)
            if order == 0, prefixCount > 16 {
                order = Self.compareMasked(Bytes.word(name, at: 16), words.2, prefixCount - 16)
            }
        }
        // A name that ends within the prefix is before everything that has the prefix.
        return order == 0 && name.count < prefixCount ? -1 : order
    }

    /// Compares the first `count` bytes (8 at most) of two big-endian words.
    @inline(__always)
    private static func compareMasked(_ name: UInt64, _ prefix: UInt64, _ count: Int) -> Int {
        let masked = count >= 8 ? name : name & ~(UInt64.max >> UInt64(8 * count))
        return masked == prefix ? 0 : (masked < prefix ? -1 : 1)
    }

    /// Compares the bytes after the prefix and the head, which are equal.
    @inline(__always)
    private func compareRest(
        _ name: UnsafeRawBufferPointer, to index: Int, from offset: Int
    ) -> Int {
        let item = UnsafeRawPointer(items + index).load(as: Unmanaged<Item>.self)
        return item._withUnsafeGuaranteedRef { Bytes.compare(name, $0.name, from: offset) }
    }
}

// MARK: - Changes inside one node

extension TreeNode {
    /// Recomputes the prefix and the heads from the names.
    func rebuildHeads() {
        guard count > 0 else {
            fields.pointee.prefixCount = 0
            return
        }
        setPrefix(
            Bytes.sharedPrefixCount(
                items[0].name, items[count - 1].name, limit: Self.prefixCountMax))
    }

    private func setPrefix(_ prefixCount: Int) {
        fields.pointee.prefixCount = UInt8(prefixCount)
        let first = UnsafeRawBufferPointer(rebasing: items[0].name[..<prefixCount])
        fields.pointee.prefix = (
            Bytes.word(first, at: 0), Bytes.word(first, at: 8), Bytes.word(first, at: 16)
        )
        for index in 0..<count { heads[index] = Bytes.word(items[index].name, at: prefixCount) }
    }

    /// Inserts `item` at `index`, and in an inner node also the `child` to its right.
    func insert(_ item: Item, at index: Int, child: TreeNode? = nil) {
        let count = count
        precondition(count < width && index <= count)
        assert(isLeaf == (child == nil))
        if index < count {
            (heads + index + 1).update(from: heads + index, count: count - index)
            (items + index + 1).moveInitialize(from: items + index, count: count - index)
        }
        (items + index).initialize(to: item)
        if let child {
            let pointer = children + index + 1
            (pointer + 1).moveInitialize(from: pointer, count: count - index)
            pointer.initialize(to: child)
        }
        fields.pointee.count += 1
        adoptName(at: index)
    }

    /// Appends `item` to a node that is being built. Call `rebuildHeads` at the end.
    func append(_ item: Item, child: TreeNode? = nil) {
        precondition(count < width)
        (items + count).initialize(to: item)
        if let child { (children + count + 1).initialize(to: child) }
        fields.pointee.count += 1
    }

    func replaceSeparator(at index: Int, with separator: Item) {
        precondition(!isLeaf && index < count)
        items[index] = separator
        adoptName(at: index)
    }

    /// Updates the prefix and the heads for a new name at `index`.
    @inline(__always)
    private func adoptName(at index: Int) {
        if count == 1 { return rebuildHeads() }
        // All other names have the prefix, but the new one may not.
        let (name, other) = (items[index].name, items[index == 0 ? 1 : 0].name)
        let shared = Bytes.sharedPrefixCount(name, other, limit: Int(fields.pointee.prefixCount))
        if shared < Int(fields.pointee.prefixCount) { return setPrefix(shared) }
        heads[index] = Bytes.word(name, at: shared)
    }

    /// Removes the item at `index` of a leaf.
    func remove(at index: Int) -> Item {
        precondition(index < count && isLeaf)
        return removeName(at: index)
    }

    func removeSeparator(at index: Int, childAt childIndex: Int) -> (Item, TreeNode) {
        precondition(index < count && (childIndex == index || childIndex == index + 1))
        let pointer = children + childIndex
        let child = pointer.move()
        pointer.moveInitialize(from: pointer + 1, count: count - childIndex)
        return (removeName(at: index), child)
    }

    private func removeName(at index: Int) -> Item {
        let after = count - index - 1
        let item = (items + index).move()
        (items + index).moveInitialize(from: items + index + 1, count: after)
        (heads + index).update(from: heads + index + 1, count: after)
        fields.pointee.count -= 1
        return item
    }

    /// Moves names `start...`, with the children to their right, to the end of `other`.
    func moveTail(from start: Int, to other: TreeNode) {
        let moved = count - start
        precondition(other.count + moved <= other.width)
        (other.items + other.count).moveInitialize(from: items + start, count: moved)
        if !isLeaf {
            (other.children + other.count + 1).moveInitialize(
                from: children + start + 1, count: moved)
        }
        other.fields.pointee.count += UInt16(moved)
        fields.pointee.count -= UInt16(moved)
    }
}

// MARK: - Freeing

extension TreeNode {
    /// Releases `node`. If this was the last reference, everything below is freed in a loop, so
    /// that a deep tree does not need more stack.
    static func release(_ node: consuming TreeNode) {
        var pending = [node]
        releaseAll(&pending)
    }

    fileprivate static func release(emptying node: TreeNode) {
        var pending: [TreeNode] = []
        node.hollow(into: &pending)
        releaseAll(&pending)
    }

    private static func releaseAll(_ pending: inout [TreeNode]) {
        while var node = pending.popLast() {
            if isKnownUniquelyReferenced(&node) { node.hollow(into: &pending) }
        }
    }

    /// Releases the content, and appends the nodes in it to `pending`.
    private func hollow(into pending: inout [TreeNode]) {
        precondition(!fields.pointee.isHollow)
        fields.pointee.isHollow = true
        prefetchReferences()
        if isLeaf {
            for index in 0..<count where items[index].isDirectory {
                guard isKnownUniquelyReferenced(&items[index]) else { continue }
                if let content = items[index].children {
                    items[index].children = nil
                    pending.append(content)
                }
            }
        } else {
            for index in 0...count { pending.append((children + index).move()) }
        }
        items.deinitialize(count: count)
    }
}
