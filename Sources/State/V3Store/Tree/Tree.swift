import CKvd

/// A B+tree in byte order with value semantics. A copy costs O(1), and a change copies the nodes on
/// its path that another version shares.
///
/// `@unchecked Sendable`: a tree changes only nodes to which it has the only reference.
struct Tree<Element: TreeElement>: @unchecked Sendable {
    typealias Node = TreeNode<Element>
    typealias Update = (old: Element?, new: Element)

    private(set) var root = Node.make(isLeaf: true, prefixCount: 0)
    /// The number of live elements.
    private(set) var count = 0

    /// See `RevisionView.brokenInvariant`.
    var brokenInvariant: String? {
        root.census.count == count
            ? root.brokenInvariant(within: .all) : "the count is that of the live elements"
    }

    func find(_ key: UnsafeRawBufferPointer) -> Element? {
        // All reading threads would contend for the reference counts of the upper nodes.
        withExtendedLifetime(root) {
            var node = Unmanaged.passUnretained(root)
            while node._withUnsafeGuaranteedRef({ !$0.isLeaf }) {
                node = node._withUnsafeGuaranteedRef {
                    .passUnretained($0.children[$0.childIndex(for: key)])
                }
            }
            return node._withUnsafeGuaranteedRef {
                let (index, isFound) = $0.search(key)
                return isFound ? $0.elements[index] : nil
            }
        }
    }

    /// Starts to load the memory that updates of `keys` will touch. One search after the other
    /// would wait for each node, so all searches go down together, level by level.
    func prefetch(_ keys: [some ContiguousKey]) {
        var addresses = [UnsafeRawPointer?](
            repeating: Unmanaged.passUnretained(root).toOpaque(), count: keys.count)
        var isAtLeaves = keys.isEmpty
        while !isAtLeaves {
            for index in keys.indices {
                guard let address = addresses[index] else { continue }
                Unmanaged<Node>.fromOpaque(address)._withUnsafeGuaranteedRef { node in
                    isAtLeaves = node.isLeaf
                    addresses[index] = keys[index].withKey { node.address(towards: $0) }
                }
            }
            kvd_prefetch_objects(addresses, addresses.count, isAtLeaves ? 384 : Node.searchedBytes)
        }
        withExtendedLifetime(root) {}
    }

    /// Stores what `make` returns for the present element of `key`. The result must have that key.
    @discardableResult
    mutating func update(_ key: UnsafeRawBufferPointer, _ make: (Element?) -> Element) -> Update {
        var growsAtEnd = false
        let update = Self.update(key, below: &root, growsAtEnd: &growsAtEnd, make)
        count += update.new.census.count - (update.old?.census.count ?? 0)
        if root.isFull {
            root = Node.make(above: root)
            root.splitChild(at: 0, growsAtEnd: growsAtEnd)
        }
        return update
    }

    /// Returns the element that `element` replaces.
    @discardableResult
    mutating func insert(_ element: Element) -> Element? {
        element.withKey { update($0) { _ in element }.old }
    }

    @discardableResult
    mutating func remove(_ key: UnsafeRawBufferPointer) -> Element? {
        guard let removed = Self.remove(key, below: &root) else { return nil }
        count -= removed.census.count
        assert(count >= 0, "only elements that were counted are removed")
        while !root.isLeaf, root.count == 1 { root = root.children[0] }
        return removed
    }

    /// Counts the elements within `bounds` that were live before `horizon`. `wasLive` decides for
    /// an element whose census does not tell.
    func count(within bounds: Bounds, before horizon: Int, wasLive: (Element) -> Bool) -> Int {
        bounds.isEmpty ? 0 : Self.count(below: root, bounds, horizon, wasLive)
    }

    private static func count(
        below node: Node, _ bounds: Bounds, _ horizon: Int, _ wasLive: (Element) -> Bool
    ) -> Int {
        let indices = node.indices(within: bounds)
        var sum = 0
        for index in indices {
            if node.isLeaf {
                let known = node.elements[index].census.count(before: horizon)
                sum += known ?? (wasLive(node.elements[index]) ? 1 : 0)
                continue
            }
            let part = bounds.forChild(at: index, of: indices)
            let isWhole = part.lower == nil && part.upper == nil
            if let known = node.censuses[index].count(before: horizon), isWhole || known == 0 {
                sum += known
            } else {
                sum += count(below: node.children[index], part, horizon, wasLive)
            }
        }
        return sum
    }

    /// May leave `node` full. The caller then splits it.
    private static func update(
        _ key: UnsafeRawBufferPointer, below node: inout Node, growsAtEnd: inout Bool,
        _ make: (Element?) -> Element
    ) -> Update {
        Node.makeUnique(&node)
        if node.isLeaf {
            let (index, isFound) = node.search(key)
            let old = isFound ? node.elements[index] : nil
            let new = make(old)
            assert(new.withKey { $0.elementsEqual(key) }, "an element is stored under its own key")
            growsAtEnd = index == node.count
            if isFound { node.elements[index] = new } else { node.insert(new, at: index) }
            return (old, new)
        }
        let index = node.childIndex(for: key)
        let update = update(key, below: &node.children[index], growsAtEnd: &growsAtEnd, make)
        node.censuses[index].count -= update.old?.census.count ?? 0
        node.censuses[index].add(update.new.census)
        let isLast = index == node.count - 1
        if node.children[index].isFull { node.splitChild(at: index, growsAtEnd: growsAtEnd) }
        growsAtEnd = growsAtEnd && isLast
        return update
    }

    private static func remove(_ key: UnsafeRawBufferPointer, below node: inout Node) -> Element? {
        Node.makeUnique(&node)
        if node.isLeaf {
            let (index, isFound) = node.search(key)
            guard isFound else { return nil }
            let removed = node.elements[index]
            node.removeElement(at: index)
            return removed
        }
        let index = node.childIndex(for: key)
        guard let removed = remove(key, below: &node.children[index]) else { return nil }
        node.censuses[index] = node.children[index].census
        node.joinChildIfSmall(at: index)
        return removed
    }
}
