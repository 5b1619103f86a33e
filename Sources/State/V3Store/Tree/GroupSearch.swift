import CKvd

/// Searches that go down a tree together. Each step requests the memory of all before it reads
/// any, so they wait for it once.
///
/// The keys of Kubernetes often agree in a node's heads, and a search must then read several whole
/// keys. Those reads are steps, too.
struct GroupSearch<Element: TreeElement, Key: ContiguousKey> {
    private struct Search {
        var node: Unmanaged<TreeNode<Element>>
        /// The elements or separators that the key may still be among.
        var low = 0
        var high = 0
        var path = TreePath()

        var middle: Int { (low + high) / 2 }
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
            narrow(to: 0)
            // The root's few children are in the cache.
            let size = exchange(&isAtRoot, with: false) ? 0 : TreeNode<Element>.searchedBytes
            step(loading: size) { search, node, _ in
                search.path.append(search.low)
                search.node = node.child(at: search.low)
                return UnsafeRawPointer(search.node.toOpaque())
            }
        }
        narrow(to: 1)
        step(loading: Self.elementBytes) { search, node, _ in
            guard search.low < search.high else { return nil }
            search.path.append(search.low)
            visit(node.elements + search.low)
            return node.keyAddress(at: search.low)
        }
        return searches.map(\.path)
    }

    /// Leaves each search with at most `count` candidates in its node.
    private mutating func narrow(to count: Int) {
        var isOpen = step(loading: Self.keyBytes) { search, node, key in
            (search.low, search.high) = key.withKey { node.tied(with: $0) }
            return search.high - search.low > count ? node.keyAddress(at: search.middle) : nil
        }
        while isOpen {
            isOpen = step(loading: Self.keyBytes) { search, node, key in
                guard search.high - search.low > count else { return nil }
                let middle = search.middle
                switch key.withKey({ node.compareKey(at: middle, with: $0) }) {
                case 0 where node.isLeaf: (search.low, search.high) = (middle, middle + 1)
                case let order where order <= 0: search.low = middle + 1
                default: search.high = middle
                }
                return search.high - search.low > count ? node.keyAddress(at: search.middle) : nil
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
