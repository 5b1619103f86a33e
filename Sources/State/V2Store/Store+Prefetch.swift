import CKvd

extension Store {
    /// Starts to load the memory that writes to `paths` will touch. One search after the other
    /// would wait for each node, so all searches go down together, a step at a time.
    package func prefetch(_ paths: [UnsafeRawBufferPointer]) {
        guard let (directory, end) = directory(of: paths) else { return }
        var searches = paths.map { Search(PathComponents($0, after: end)) }
        var addresses = [UnsafeRawPointer?](repeating: directory.toOpaque(), count: paths.count)
        while true {
            var size = 0
            for index in searches.indices {
                guard let address = addresses[index] else { continue }
                addresses[index] = searches[index].step(from: address)
                if addresses[index] != nil { size = max(size, searches[index].wantedBytes) }
            }
            guard size > 0 else { break }
            kvd_prefetch_objects(addresses, addresses.count, size)
        }
        if queue.count > TreeNode.widthMax { queue.prefetch(searches.compactMap(\.expiration)) }
    }

    /// Returns the last directory that all paths lead through, and the length of its path.
    private func directory(of paths: [UnsafeRawBufferPointer]) -> (Unmanaged<Item>, end: Int)? {
        guard let first = paths.first, StorePath.isClean(first) else { return nil }
        let shared = paths.reduce(first.count) { Bytes.sharedPrefixCount(first, $1, limit: $0) }
        guard let end = first[..<shared].lastIndex(of: StorePath.slash),
            case .found(let item) = tree.find(.init(rebasing: first[..<max(end, 1)]))
        else { return nil }
        return (item, end)
    }
}

/// A search that touches one object in each step. It may end at another item than the path's.
private struct Search {
    private var components: PathComponents
    /// The name that is sought in a `TreeNode`; nil if the search stands at an `Item`.
    private var name: UnsafeRawBufferPointer?
    /// The item for the path's last name.
    private var found: Unmanaged<Item>?

    init(_ components: PathComponents) { self.components = components }

    /// The next object's bytes that are worth loading: a short value, or a leaf.
    var wantedBytes: Int { name == nil ? 384 : TreeNode.leafBytesMax }

    /// nil unless the search has ended at an item that expires.
    var expiration: Int64? {
        found?._withUnsafeGuaranteedRef { $0.expiration == 0 ? nil : $0.expiration }
    }

    /// Returns the address of the next object, or nil at the end. The tree keeps them all alive.
    @inline(__always)
    mutating func step(from address: UnsafeRawPointer) -> UnsafeRawPointer? {
        guard let sought = name else {
            guard let next = components.next() else {
                found = .fromOpaque(address)
                return nil
            }
            name = next
            return Unmanaged<Item>.fromOpaque(address)._withUnsafeGuaranteedRef {
                guard $0.isDirectory else { return nil }
                return UnsafeRawPointer($0.childrenPointer).load(as: UnsafeRawPointer?.self)
            }
        }
        return Unmanaged<TreeNode>.fromOpaque(address)._withUnsafeGuaranteedRef {
            if $0.isLeaf { name = nil }
            return $0.address(towards: sought)
        }
    }
}
