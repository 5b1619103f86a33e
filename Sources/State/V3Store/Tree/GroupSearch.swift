import CKvd

/// Searches that go down a tree together. Each step requests the memory of all before it reads
/// any, so they wait for it once.
///
/// The keys of Kubernetes often agree in a node's heads, and a search must then read its tails, or
/// several whole keys of a leaf. Those reads are steps, too.
struct GroupSearch<Element: TreeElement, Key: ContiguousKey> {
    private struct Search {
        var node: Unmanaged<TreeNode<Element>>
        /// The elements or separators that the key may still be among.
        var low = 0
        var high = 0
        var path = TreePath()

        var middle: Int { (low + high) / 2 }
        var isOpen: Bool { high - low > 1 }
    }

    /// An object's header with a key of usual length, and with a short value.
    private static var keyBytes: Int { 128 }
    private static var elementBytes: Int { 384 }

    private let keys: [Key]
    private var searches: [Search]
    /// The memory that each search reads next, or nil.
    private var addresses: [UnsafeRawPointer?]

    /// The caller keeps the tree alive and unchanged.
    init(_ keys: [Key], below root: TreeNode<Element>) {
        self.keys = keys
        searches = Array(repeating: Search(node: .passUnretained(root)), count: keys.count)
        addresses = Array(repeating: nil, count: keys.count)
    }

    /// See `Tree.prefetch`.
    mutating func run(visit: (UnsafePointer<Element>) -> Void) -> [TreePath] {
        guard !keys.isEmpty else { return [] }
        var isAtRoot = true
        while searches[0].node._withUnsafeGuaranteedRef({ !$0.isLeaf }) {
            descend(isAtRoot: exchange(&isAtRoot, with: false))
        }
        narrowInLeaves()
        step(loading: Self.elementBytes) { search, node, _ in
            guard search.low < search.high else { return nil }
            search.path.append(search.low)
            visit(node.elements + search.low)
            return node.keyAddress(at: search.low)
        }
        return searches.map(\.path)
    }

    /// The root and its few children are in the cache.
    private mutating func descend(isAtRoot: Bool) {
        step(loading: isAtRoot ? 0 : TreeNode<Element>.tailsBytes) { search, node, key in
            (search.low, search.high) = key.withKey { node.tied(with: $0) }
            return search.low < search.high ? node.tailsAddress : nil
        }
        step(loading: isAtRoot ? 0 : TreeNode<Element>.searchedBytes) { search, node, key in
            let separator = key.withKey { node.search($0, among: (search.low, search.high)) }
            let index = separator.isFound ? separator.index + 1 : separator.index
            search.path.append(index)
            search.node = node.child(at: index)
            return UnsafeRawPointer(search.node.toOpaque())
        }
    }

    /// Leaves each search with at most one candidate.
    private mutating func narrowInLeaves() {
        var isOpen = step(loading: Self.keyBytes) { search, node, key in
            (search.low, search.high) = key.withKey { node.tied(with: $0) }
            return search.isOpen ? node.keyAddress(at: search.middle) : nil
        }
        while isOpen {
            isOpen = step(loading: Self.keyBytes) { search, node, key in
                guard search.isOpen else { return nil }
                let middle = search.middle
                switch key.withKey({ node.compareKey(at: middle, with: $0) }) {
                case 0: (search.low, search.high) = (middle, middle + 1)
                case let order where order < 0: search.low = middle + 1
                default: search.high = middle
                }
                return search.isOpen ? node.keyAddress(at: search.middle) : nil
            }
        }
    }

    /// Starts to load `size` bytes at each address from `advance`. Returns whether there was one.
    @inline(__always)
    @discardableResult
    private mutating func step(
        loading size: Int, _ advance: (inout Search, TreeNode<Element>, Key) -> UnsafeRawPointer?
    ) -> Bool {
        var hasAddress = false
        for index in keys.indices {
            var search = searches[index]
            let (node, key) = (search.node, keys[index])
            let address = node._withUnsafeGuaranteedRef { advance(&search, $0, key) }
            (searches[index], addresses[index]) = (search, address)
            if address != nil { hasAddress = true }
        }
        if hasAddress { kvd_prefetch_objects(addresses, addresses.count, size) }
        return hasAddress
    }
}
