import CKvd

/// The nodes that expire, ordered by time and then by path.
///
/// It is a B+tree like that of a directory. The entries have only a name:
///
///     +-------------------------+------------------+
///     | expiration, sign bit    | store path       |
///     | flipped, big-endian u64 | any length       |
///     +-------------------------+------------------+
///
/// When a directory is removed, the entries of the nodes in it stay. They are stale, because the
/// tree has no node with their path and expiration. They are removed when they are due, or by
/// `sweep`.
///
/// `@unchecked Sendable`: like a `Tree`, it changes only nodes to which it has the only reference.
struct ExpiryQueue: @unchecked Sendable {
    struct Entry {
        let expiration: Int64
        let path: [UInt8]
    }

    /// An item with a path of usual length.
    private static let entryBytes = 128

    private var root: TreeNode?
    private(set) var count = 0
    /// Where the sweep continues; nil if there are no stale entries.
    private var sweepStart: [UInt8]?

    mutating func insert(_ expiration: Int64, _ path: UnsafeRawBufferPointer) {
        assert(expiration != 0)
        let added = Self.withName(expiration, path) { name in
            withUnsafeMutablePointer(to: &root) { root in
                let item = Item.bare(name: name)
                if root.pointee != nil {
                    let node = UnsafeMutableRawPointer(root).assumingMemoryBound(to: TreeNode.self)
                    let place = TreeNode.place(of: name, in: node)
                    // A removed node that is created again can use its stale entry.
                    guard place.slot == nil else { return false }
                    if place.insert(item) { return true }
                }
                TreeNode.insert(item, into: root)
                return true
            }
        }
        if added { count += 1 }
    }

    mutating func remove(_ expiration: Int64, _ path: UnsafeRawBufferPointer) {
        let removed = Self.withName(expiration, path) { name in
            withUnsafeMutablePointer(to: &root) { TreeNode.remove(name, from: $0) }
        }
        precondition(removed != nil, "each node that expires has an entry")
        count -= 1
    }

    /// Starts to load the memory that removals at these times will touch. The searches go down
    /// together, so they wait once for each level.
    func prefetch(_ expirations: [Int64]) {
        guard let root, !expirations.isEmpty else { return }
        var addresses: [UnsafeRawPointer?] = expirations.map { _ in
            UnsafeRawPointer(Unmanaged.passUnretained(root).toOpaque())
        }
        for level in (0...root.level).reversed() {
            for index in addresses.indices {
                guard let address = addresses[index] else { continue }
                addresses[index] = withUnsafeBytes(of: Self.order(of: expirations[index])) { time in
                    Unmanaged<TreeNode>.fromOpaque(address)._withUnsafeGuaranteedRef {
                        $0.address(towards: time, isPrefix: true)
                    }
                }
            }
            let size = level == 0 ? Self.entryBytes : TreeNode.leafBytesMax
            kvd_prefetch_objects(addresses, addresses.count, size)
        }
    }

    /// Returns the earliest entry if it is due at `now`.
    func first(dueAt now: Int64) -> Entry? {
        guard var node = root else { return nil }
        while !node.isLeaf { node = node.children[0] }
        let entry = Self.entry(node.items[0].name)
        return entry.expiration <= now ? entry : nil
    }

    /// Returns the time up to which `count` entries are due, and any others of that very time.
    /// Returns nil if no more than `count` are due at `now`.
    func expiration(ofFirst count: Int, dueAt now: Int64) -> Int64? {
        guard first(dueAt: now) != nil else { return nil }
        var (last, next) = (Int64.min, Int64.min)
        let seen = forEach(from: [], limit: count + 1) { (last, next) = (next, Self.time(in: $0)) }
        return seen > count && next <= now ? last : nil
    }

    // MARK: - Stale entries

    /// Starts a sweep, because a directory was removed with its content.
    mutating func directoryRemoved() {
        if root != nil { sweepStart = [] }
    }

    /// Checks the next `limit` entries and removes the stale ones, to free their memory. Returns
    /// how many it has checked.
    mutating func sweep(limit: Int, isStale: (Entry) -> Bool) -> Int {
        guard let start = sweepStart, root != nil else { return 0 }
        var stale: [Entry] = []
        var last: [UInt8] = []
        let seen = forEach(from: start, limit: limit) { name in
            let entry = Self.entry(name)
            if isStale(entry) { stale.append(entry) }
            last = [UInt8](name)
        }
        for entry in stale {
            entry.path.withUnsafeBytes { remove(entry.expiration, $0) }
        }
        sweepStart = seen < limit ? nil : last + [0]
        return seen
    }

    /// Calls `body` with up to `limit` names from `start` on. Returns their number.
    private func forEach(
        from start: [UInt8], limit: Int, _ body: (UnsafeRawBufferPointer) -> Void
    ) -> Int {
        var seen = 0
        var frames: [(node: TreeNode, position: Int)] = []
        start.withUnsafeBytes { name in
            guard var node = root else { return }
            while !node.isLeaf {
                let index = node.childIndex(for: name)
                frames.append((node, index + 1))
                node = node.children[index]
            }
            frames.append((node, node.position(of: name).index))
        }
        while let (node, position) = frames.popLast(), seen < limit {
            if node.isLeaf {
                for index in position..<node.count where seen < limit {
                    body(node.items[index].name)
                    seen += 1
                }
            } else if position <= node.count {
                frames.append((node, position + 1))
                frames.append((node.children[position], 0))
            }
        }
        return seen
    }

    // MARK: - Names

    private static func withName<R>(
        _ expiration: Int64, _ path: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> R
    ) -> R {
        withUnsafeTemporaryAllocation(byteCount: 8 + path.count, alignment: 8) { name in
            name.storeBytes(of: order(of: expiration), as: UInt64.self)
            UnsafeMutableRawBufferPointer(rebasing: name[8...]).copyMemory(from: path)
            return body(UnsafeRawBufferPointer(name))
        }
    }

    private static func order(of expiration: Int64) -> UInt64 {
        (UInt64(bitPattern: expiration) ^ 1 << 63).bigEndian
    }

    private static func entry(_ name: UnsafeRawBufferPointer) -> Entry {
        Entry(expiration: time(in: name), path: [UInt8](name[8...]))
    }

    private static func time(in name: UnsafeRawBufferPointer) -> Int64 {
        Int64(bitPattern: UInt64(bigEndian: name.loadUnaligned(as: UInt64.self)) ^ 1 << 63)
    }
}
