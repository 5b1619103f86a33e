/// A B+tree in byte order with value semantics. A copy costs O(1), and a change copies the nodes on
/// its path that another version shares.
///
/// `@unchecked Sendable`: a tree changes only nodes to which it has the only reference.
struct Tree<Element: TreeElement>: @unchecked Sendable {
    typealias Node = TreeNode<Element>

    struct Update {
        let old: Element?
        let new: Element
    }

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

    /// Returns the element at `guess` if it has `key`. Any path is allowed.
    func element(at guess: TreePath, ifOf key: UnsafeRawBufferPointer) -> Element? {
        withExtendedLifetime(root) {
            var (node, path) = (Unmanaged.passUnretained(root), guess)
            while true {
                let index = path.removeFirst()
                guard node._withUnsafeGuaranteedRef({ index < $0.count }) else { return nil }
                guard node._withUnsafeGuaranteedRef({ $0.isLeaf }) else {
                    node = node._withUnsafeGuaranteedRef { $0.child(at: index) }
                    continue
                }
                let element = node._withUnsafeGuaranteedRef { $0.elements[index] }
                return element.withKey { ByteOrder.compare($0, key) == 0 } ? element : nil
            }
        }
    }

    /// Starts to load the memory that updates of `keys` will touch.
    ///
    /// - Parameter visit: gets the elements that may have the keys, before their objects load.
    /// - Returns: a guess of each key's path.
    func prefetch(
        _ keys: [some ContiguousKey], visit: (UnsafePointer<Element>) -> Void
    ) -> [TreePath] {
        withExtendedLifetime(root) {
            var search = GroupSearch(keys, below: root)
            return search.run(visit: visit)
        }
    }

    /// Stores what `make` returns for the present element of `key`. The result must have that key.
    ///
    /// - Parameter known: saves the search. `element(at:ifOf:)` must have confirmed it.
    @discardableResult
    mutating func update(
        _ key: UnsafeRawBufferPointer, at known: TreePath? = nil, _ make: (Element?) -> Element
    ) -> Update {
        var (path, known, growsAtEnd) = (TreePath(), known, false)
        let leaf = withUnsafeMutablePointer(to: &root) { root in
            Self.uniqueLeaf(below: root) { node in
                let index = known?.removeFirst() ?? node.childIndex(for: key)
                path.append(index)
                return index
            }
        }
        let (index, isFound) =
            if let index = known?.removeFirst() { (index, true) } else {
                leaf._withUnsafeGuaranteedRef { $0.search(key) }
            }
        let slot = leaf._withUnsafeGuaranteedRef { $0.elements + index }
        let old = isFound ? slot.move() : nil
        let new = make(old)
        assert(new.withKey { $0.elementsEqual(key) }, "an element is stored under its own key")
        assert(old?.withKey { $0.elementsEqual(key) } ?? true, "a known path leads to its key")
        if isFound {
            slot.initialize(to: new)
        } else {
            growsAtEnd = leaf._withUnsafeGuaranteedRef { index == $0.count }
            leaf._withUnsafeGuaranteedRef { $0.insert(new, at: index) }
        }
        // Most writes replace a value, which changes no inner node.
        if old?.census != new.census {
            settle(path, removed: old?.census.count ?? 0, added: new.census, growsAtEnd: growsAtEnd)
        }
        return Update(old: old, new: new)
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

    /// Unlike a cursor, it also visits the elements that are not live.
    func allSatisfy(within bounds: Bounds, _ test: (Element) -> Bool) -> Bool {
        bounds.isEmpty || Self.allSatisfy(below: root, bounds, test)
    }

    private static func allSatisfy(below node: Node, _ bounds: Bounds, _ test: (Element) -> Bool)
        -> Bool
    {
        let indices = node.indices(within: bounds)
        guard !node.isLeaf else { return indices.allSatisfy { test(node.elements[$0]) } }
        return indices.allSatisfy {
            allSatisfy(below: node.children[$0], bounds.forChild(at: $0, of: indices), test)
        }
    }

    /// Makes each node on the way to a leaf unique. It counts no reference, as the tree holds all.
    @inline(__always)
    private static func uniqueLeaf(
        below root: UnsafeMutablePointer<Node>, choose: (Node) -> Int
    ) -> Unmanaged<Node> {
        var slot = root
        while true {
            Node.makeUnique(&slot.pointee)
            let node = UnsafeRawPointer(slot).load(as: Unmanaged<Node>.self)
            if node._withUnsafeGuaranteedRef({ $0.isLeaf }) { return node }
            slot = node._withUnsafeGuaranteedRef { $0.children + choose($0) }
        }
    }

    /// Follows a change of the leaf at `path` with counts and splits.
    private mutating func settle(_ path: TreePath, removed: Int, added: Census, growsAtEnd: Bool) {
        var growsAtEnd = growsAtEnd
        Self.settle(root, path, removed: removed, added: added, &growsAtEnd)
        count += added.count - removed
        guard root.isFull else { return }
        root = Node.make(above: root)
        root.splitChild(at: 0, growsAtEnd: growsAtEnd)
    }

    /// May leave `node` full. The caller then splits it.
    private static func settle(
        _ node: Node, _ path: TreePath, removed: Int, added: Census, _ growsAtEnd: inout Bool
    ) {
        guard !node.isLeaf else { return }
        var path = path
        let index = path.removeFirst()
        settle(node.children[index], path, removed: removed, added: added, &growsAtEnd)
        node.censuses[index].count -= removed
        node.censuses[index].add(added)
        let isLast = index == node.count - 1
        if node.children[index].isFull { node.splitChild(at: index, growsAtEnd: growsAtEnd) }
        growsAtEnd = growsAtEnd && isLast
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
