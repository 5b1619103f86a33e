import CKvd

struct TreeNodeHeader {
    var count = 0
    let isLeaf: Bool
    /// All keys that can ever belong below this node share this many bytes. The number follows from
    /// the separators around the node, so a search need not compare these bytes.
    var prefixCount: UInt32
    /// Keys below `children[i]` are < `separators[i]`, and those below `children[i + 1]` are not.
    /// Copies of a node share this array, because only a split or a join changes it.
    var separators: [[UInt8]] = []
}

/// One node of a B+tree.
///
///     leaf    | object | header | heads: width x u64 | elements: width             |
///     inner   | object | header | heads: width x u64 | children | tails | censuses |
///
/// `heads[i]` is the word that follows the prefix in the key of element i, or in separator i. A
/// search compares heads, which are side by side. It reads a key only if its head is equal.
///
/// Paths with long common parts have equal heads in most inner nodes. These nodes are few, so they
/// also keep the next three words of each separator, in `tails`.
///
/// Versions of a tree share nodes. Call `makeUnique` before changing one.
final class TreeNode<Element: TreeElement>: ManagedBuffer<TreeNodeHeader, UInt64> {
    private typealias Tail = (UInt64, UInt64, UInt64)

    /// Leaves are narrow because most writes copy one, and a copy touches each element's object.
    static func width(isLeaf: Bool) -> Int { isLeaf ? 16 : 32 }

    static func make(isLeaf: Bool, prefixCount: Int) -> TreeNode {
        let innerStride = 8 + MemoryLayout<Tail>.stride + MemoryLayout<Census>.stride
        let stride = isLeaf ? MemoryLayout<Element>.stride : innerStride
        let words = width(isLeaf: isLeaf) * (1 + (stride + 7) / 8)
        let buffer = create(minimumCapacity: words) { _ in
            TreeNodeHeader(isLeaf: isLeaf, prefixCount: UInt32(prefixCount))
        }
        return unsafeDowncast(buffer, to: TreeNode.self)
    }

    deinit {
        prefetchReferences()
        if isLeaf {
            elements.deinitialize(count: count)
        } else {
            children.deinitialize(count: count)
        }
    }
}

extension TreeNode {
    /// Unlike `header`, this is not checked for exclusive access.
    @inline(__always)
    private var fields: UnsafeMutablePointer<TreeNodeHeader> {
        withUnsafeMutablePointerToHeader { $0 }
    }

    @inline(__always) var count: Int { fields.pointee.count }
    @inline(__always) var isLeaf: Bool { fields.pointee.isLeaf }
    @inline(__always) var width: Int { Self.width(isLeaf: isLeaf) }
    @inline(__always) var isFull: Bool { count == width }
    @inline(__always) private var prefixCount: Int { Int(fields.pointee.prefixCount) }
    @inline(__always) private var headCount: Int { isLeaf ? count : count - 1 }

    @inline(__always)
    private var heads: UnsafeMutablePointer<UInt64> { withUnsafeMutablePointerToElements { $0 } }

    @inline(__always)
    var elements: UnsafeMutablePointer<Element> { region(1) }
    @inline(__always)
    var children: UnsafeMutablePointer<TreeNode> { region(1) }
    @inline(__always)
    private var tails: UnsafeMutablePointer<Tail> { region(2) }
    @inline(__always)
    var censuses: UnsafeMutablePointer<Census> { region(2 + MemoryLayout<Tail>.stride / 8) }

    @inline(__always)
    private func region<T>(_ number: Int) -> UnsafeMutablePointer<T> {
        UnsafeMutableRawPointer(heads + number * width).assumingMemoryBound(to: T.self)
    }

    var census: Census {
        var sum = Census()
        for index in 0..<count { sum.add(isLeaf ? elements[index].census : censuses[index]) }
        return sum
    }

    /// Replaces `node` by a copy if another version shares it.
    @inline(__always)
    static func makeUnique(_ node: inout TreeNode) {
        if !isKnownUniquelyReferenced(&node) { node = node.copied() }
    }

    private func copied() -> TreeNode {
        prefetchReferences()
        let copy = Self.make(isLeaf: isLeaf, prefixCount: prefixCount)
        copy.fields.pointee = fields.pointee
        copy.heads.update(from: heads, count: headCount)
        if isLeaf {
            for index in 0..<count { (copy.elements + index).initialize(to: elements[index]) }
        } else {
            for index in 0..<count { (copy.children + index).initialize(to: children[index]) }
            copy.tails.initialize(from: tails, count: headCount)
            copy.censuses.initialize(from: censuses, count: count)
        }
        return copy
    }

    /// Retains and releases are atomic, so each would wait for its own cache miss.
    @inline(__always)
    private func prefetchReferences() {
        guard isLeaf else { return kvd_prefetch_each(children, count) }
        prefetchElements(0..<count)
    }

    @inline(__always)
    func prefetchElements(_ indices: Range<Int>) {
        for index in indices { kvd_prefetch_each(elements + index, 1) }
    }
}

// MARK: - Search

extension TreeNode {
    @inline(__always)
    private func withKey<R>(at index: Int, _ body: (UnsafeRawBufferPointer) -> R) -> R {
        isLeaf ? elements[index].withKey(body) : fields.pointee.separators[index].withKey(body)
    }

    /// Returns the first element or separator that is not before `key`, and whether it is `key`.
    /// A search from the root must lead `key` to this node.
    @inline(__always)
    func search(_ key: UnsafeRawBufferPointer) -> (index: Int, isFound: Bool) {
        search(key, among: tied(with: key))
    }

    /// - Parameter tied: the result of `tied(with:)`.
    @inline(__always)
    func search(
        _ key: UnsafeRawBufferPointer, among tied: (low: Int, high: Int)
    ) -> (index: Int, isFound: Bool) {
        var (low, high) = tied
        guard low < high else { return (low, false) }
        let tail = isLeaf ? nil : tail(of: key)
        while low < high {
            let middle = (low + high) / 2
            if let tail, tails[middle] != tail {
                if tails[middle] < tail { low = middle + 1 } else { high = middle }
                continue
            }
            let order = compareKey(at: middle, with: key)
            if order == 0 { return (middle, true) }
            if order < 0 { low = middle + 1 } else { high = middle }
        }
        return (low, false)
    }

    @inline(__always)
    private func tail(of key: UnsafeRawBufferPointer) -> Tail {
        (
            ByteOrder.word(key, at: prefixCount + 8), ByteOrder.word(key, at: prefixCount + 16),
            ByteOrder.word(key, at: prefixCount + 24)
        )
    }

    /// Returns the elements or separators that have the same head as `key`.
    @inline(__always)
    func tied(with key: UnsafeRawBufferPointer) -> (low: Int, high: Int) {
        let heads = heads
        let head = ByteOrder.word(key, at: prefixCount)
        let headCount = headCount
        // For `? 1 : 0` the compiler branches, which the processor cannot predict here.
        func isBefore(_ index: Int) -> Int {
            Int(unsafeBitCast(heads[index] < head, to: UInt8.self))
        }
        // Every fourth head leads to a group. Unlike a binary search, this loads all lines at once.
        var (start, index) = (0, 3)
        while index < headCount { (start, index) = (start &+ 4 &* isBefore(index), index &+ 4) }
        var low = start
        for index in start..<min(start &+ 3, headCount) { low &+= isBefore(index) }
        var high = low
        while high < headCount, heads[high] == head { high &+= 1 }
        return (low, high)
    }

    /// The size of a whole leaf, which also covers an inner node up to its tails.
    static var searchedBytes: Int { 64 + width(isLeaf: true) * (8 + MemoryLayout<Element>.stride) }

    static var tailsBytes: Int { width(isLeaf: false) * MemoryLayout<Tail>.stride }

    @inline(__always) var tailsAddress: UnsafeRawPointer { UnsafeRawPointer(tails) }

    /// Returns the address of the object that has an element's key. Does not touch that memory.
    @inline(__always)
    func keyAddress(at index: Int) -> UnsafeRawPointer {
        assert(isLeaf, "only a leaf has elements")
        return UnsafeRawPointer(elements + index).load(as: UnsafeRawPointer.self)
    }

    /// See `ByteOrder.compare`.
    @inline(__always)
    func compareKey(at index: Int, with key: UnsafeRawBufferPointer) -> Int {
        withKey(at: index) { ByteOrder.compare($0, key, from: prefixCount) }
    }

    @inline(__always)
    func child(at index: Int) -> Unmanaged<TreeNode> {
        UnsafeRawPointer(children + index).load(as: Unmanaged<TreeNode>.self)
    }

    @inline(__always)
    func childIndex(for key: UnsafeRawBufferPointer) -> Int {
        let (index, isFound) = search(key)
        return isFound ? index + 1 : index
    }

    /// Returns the elements within `bounds`, or the children that can have such elements.
    func indices(within bounds: Bounds) -> Range<Int> {
        let start = bounds.lower?.withKey { isLeaf ? search($0).index : childIndex(for: $0) }
        let end = bounds.upper?.withKey { isLeaf ? search($0).index : childIndex(for: $0) + 1 }
        return (start ?? 0)..<(end ?? count)
    }
}

extension Bounds {
    /// Returns the bounds that cut through the child at `index`, one of the node's `indices`.
    @inline(__always)
    func forChild(at index: Int, of indices: Range<Int>) -> Bounds {
        Bounds(
            lower: index == indices.lowerBound ? lower : nil,
            upper: index == indices.upperBound - 1 ? upper : nil)
    }
}

// MARK: - Invariants

extension TreeNode {
    /// The number of levels on the way to the first leaf.
    private var height: Int { isLeaf ? 1 : 1 + children[0].height }

    /// Returns the first invariant that does not hold in this subtree, whose keys must be within
    /// `bounds`.
    func brokenInvariant(within bounds: Bounds) -> String? {
        guard !isFull else { return "no node stays full" }
        guard isLeaf || fields.pointee.separators.count == count - 1 else {
            return "a separator is between each two children"
        }
        let keys = (0..<headCount).map { withKey(at: $0) { Array($0) } }
        if let broken = brokenInvariant(of: keys, within: bounds) { return broken }
        for index in 0..<(isLeaf ? 0 : count) {
            let (child, census) = (children[index], children[index].census)
            guard child.height == height - 1 else { return "all leaves are at one depth" }
            guard censuses[index].count == census.count,
                censuses[index].lastCountChange >= census.lastCountChange,
                censuses[index].firstCreation <= census.firstCreation
            else { return "a census covers its subtree" }
            let part = Bounds(
                lower: index == 0 ? bounds.lower : keys[index - 1],
                upper: index == count - 1 ? bounds.upper : keys[index])
            if let broken = child.brokenInvariant(within: part) { return broken }
        }
        return nil
    }

    private func brokenInvariant(of keys: [[UInt8]], within bounds: Bounds) -> String? {
        let ascending = keys + [bounds.upper].compactMap { $0 }
        guard zip(ascending, ascending.dropFirst()).allSatisfy({ ByteOrder.compare($0, $1) < 0 }),
            keys.first.map({ ByteOrder.compare(bounds.lower ?? [], $0) <= 0 }) ?? true
        else { return "keys are in order, and between the separators around their node" }
        let shared = bounds.upper.map { ByteOrder.sharedPrefixCount(bounds.lower ?? [], $0) } ?? 0
        guard prefixCount <= shared else { return "all keys of a node share its prefix" }
        guard isLeaf || keys.indices.allSatisfy({ keys[$0].withKey(tail) == tails[$0] }) else {
            return "a tail is the words after the head"
        }
        let wanted = keys.map { $0.withKey { ByteOrder.word($0, at: prefixCount) } }
        return wanted.elementsEqual(UnsafeBufferPointer(start: heads, count: headCount))
            ? nil : "a head is the word after the prefix"
    }
}

// MARK: - Changes of a node that is not shared

extension TreeNode {
    /// Makes an inner node with one child.
    static func make(above child: TreeNode) -> TreeNode {
        let node = make(isLeaf: false, prefixCount: 0)
        node.children.initialize(to: child)
        node.censuses.initialize(to: child.census)
        node.fields.pointee.count = 1
        return node
    }

    func insert(_ element: Element, at index: Int) {
        assert(isLeaf && !isFull && index <= count, "a full leaf is split before the next change")
        heads.insert(element.withKey { ByteOrder.word($0, at: prefixCount) }, at: index, of: count)
        elements.insert(element, at: index, of: count)
        fields.pointee.count += 1
    }

    func removeElement(at index: Int) {
        assert(isLeaf && index < count, "only a leaf's own element is removed")
        heads.remove(at: index, of: count)
        elements.remove(at: index, of: count)
        fields.pointee.count -= 1
    }

    /// Splits a full child. A child that grows at its end stays nearly full, so that keys which
    /// come in their order fill their nodes.
    func splitChild(at index: Int, growsAtEnd: Bool) {
        assert(!isFull && children[index].isFull, "a full child is split while its parent has room")
        assert(isKnownUniquelyReferenced(&children[index]), "no other version shares the child")
        let left = children[index]
        let right = Self.make(isLeaf: left.isLeaf, prefixCount: left.prefixCount)
        left.moveEntries(from: growsAtEnd ? left.count - 2 : left.count / 2, to: right)
        let separator = left.takeSeparator(before: right)
        let head = separator.withKey { ByteOrder.word($0, at: prefixCount) }
        heads.insert(head, at: index, of: count - 1)
        tails.insert(separator.withKey(tail), at: index, of: count - 1)
        fields.pointee.separators.insert(separator, at: index)
        children.insert(right, at: index + 1, of: count)
        censuses[index] = left.census
        censuses.insert(right.census, at: index + 1, of: count)
        fields.pointee.count += 1
        let leftPrefixCount = prefixCount(ofChildAt: index)
        if leftPrefixCount > left.prefixCount { left.setPrefixCount(leftPrefixCount) }
        let rightPrefixCount = prefixCount(ofChildAt: index + 1)
        if rightPrefixCount > right.prefixCount { right.setPrefixCount(rightPrefixCount) }
    }

    /// Joins the child at `index` with a neighbour if the result has room to grow.
    func joinChildIfSmall(at index: Int) {
        let size = children[index].count
        let limit = size <= 1 ? children[index].width - 1 : children[index].width * 3 / 4
        if index > 0, size + children[index - 1].count <= limit {
            joinChildren(at: index - 1)
        } else if index + 1 < count, size + children[index + 1].count <= limit {
            joinChildren(at: index)
        }
    }

    private func joinChildren(at index: Int) {
        Self.makeUnique(&children[index])
        Self.makeUnique(&children[index + 1])
        let (left, right) = (children[index], children[index + 1])
        let separator = fields.pointee.separators.remove(at: index)
        if !left.isLeaf {
            left.fields.pointee.separators += [separator] + right.fields.pointee.separators
        }
        right.moveEntries(from: 0, to: left)
        left.setPrefixCount(min(left.prefixCount, right.prefixCount))
        heads.remove(at: index, of: count - 1)
        tails.remove(at: index, of: count - 1)
        children.remove(at: index + 1, of: count)
        censuses.remove(at: index + 1, of: count)
        censuses[index] = left.census
        fields.pointee.count -= 1
    }

    /// Moves the elements or children from `start` on to the end of `other`, with their heads.
    private func moveEntries(from start: Int, to other: TreeNode) {
        let (moved, end) = (count - start, other.count)
        assert(isLeaf == other.isLeaf && end + moved < width, "the other node keeps room to grow")
        (other.heads + end).update(from: heads + start, count: headCount - start)
        if isLeaf {
            (other.elements + end).moveInitialize(from: elements + start, count: moved)
        } else {
            (other.children + end).moveInitialize(from: children + start, count: moved)
            (other.tails + end).initialize(from: tails + start, count: headCount - start)
            (other.censuses + end).moveInitialize(from: censuses + start, count: moved)
        }
        other.fields.pointee.count += moved
        fields.pointee.count = start
    }

    /// Returns the separator between the halves of a split, and gives `right` its own ones.
    private func takeSeparator(before right: TreeNode) -> [UInt8] {
        if isLeaf {
            let shared = ByteOrder.sharedPrefixCount(elements[count - 1], right.elements[0])
            return right.elements[0].withKey { Array($0[...shared]) }
        }
        let all = fields.pointee.separators
        right.fields.pointee.separators = Array(all[count...])
        fields.pointee.separators = Array(all[..<(count - 1)])
        return all[count - 1]
    }

    private func prefixCount(ofChildAt index: Int) -> Int {
        guard index > 0, index < count - 1 else { return prefixCount }
        let separators = fields.pointee.separators
        return ByteOrder.sharedPrefixCount(separators[index - 1], separators[index])
    }

    private func setPrefixCount(_ prefixCount: Int) {
        if isLeaf { prefetchReferences() }
        fields.pointee.prefixCount = UInt32(prefixCount)
        for index in 0..<headCount {
            heads[index] = withKey(at: index) { ByteOrder.word($0, at: prefixCount) }
            if !isLeaf { tails[index] = withKey(at: index, tail) }
        }
    }
}

extension UnsafeMutablePointer {
    @inline(__always)
    fileprivate func insert(_ value: Pointee, at index: Int, of count: Int) {
        (self + index + 1).moveInitialize(from: self + index, count: count - index)
        (self + index).initialize(to: value)
    }

    @inline(__always)
    fileprivate func remove(at index: Int, of count: Int) {
        (self + index).deinitialize(count: 1)
        (self + index).moveInitialize(from: self + index + 1, count: count - index - 1)
    }
}
