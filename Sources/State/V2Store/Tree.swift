/// One version of the whole tree.
///
/// A copy of the value keeps this version and costs one reference count. It can be read on any
/// thread and does not change. While copies exist, the store copies the shared nodes on the path of
/// each write. Without copies it changes nodes in place.
///
/// `@unchecked Sendable`: the store changes only nodes to which it has the only reference, so
/// everything that a copy refers to is immutable.
package struct Tree: @unchecked Sendable {
    var root: Item
    /// The store's index of this version.
    package internal(set) var index: UInt64

    /// Makes the tree of a new cluster: `/`, `/0` and `/1`, created at index 0.
    package init() {
        let stamp = Item.Stamp(createdIndex: 0, modifiedIndex: 0)
        root = .directory(name: UnsafeRawBufferPointer(start: nil, count: 0), stamp)
        index = 0
        for namespace in [UInt8(ascii: "0"), UInt8(ascii: "1")] {
            let directory = withUnsafeBytes(of: namespace) { Item.directory(name: $0, stamp) }
            TreeNode.insert(directory, into: Self.children(of: &root))
            withUnsafeBytes(of: (StorePath.slash, namespace)) { path in
                root.sum = root.sum + .of(directory, at: path)
            }
        }
    }

    init(root: Item, index: UInt64) {
        precondition(root.isDirectory)
        self.root = root
        self.index = index
    }

    /// Returns the node at a store path (`/1/a/b`).
    ///
    /// Throws `keyNotFound` with the first missing path, or `notDirectory` with the path of the
    /// file that is in the way.
    package func node(at path: UnsafeRawBufferPointer) throws(StoreError) -> Node {
        if !StorePath.isClean(path) {
            let clean = StorePath.cleaned(path)
            return try clean.withBytes { path throws(StoreError) in
                try Node(item: item(at: path))
            }
        }
        return try Node(item: item(at: path))
    }

    @inline(__always)
    func item(at path: UnsafeRawBufferPointer) throws(StoreError) -> Item {
        switch find(path) {
        case .found(let item): return item.takeUnretainedValue()
        case .missing(let end):
            throw StoreError(.keyNotFound, cause: path[..<end], index: index)
        case .blocked(let end):
            throw StoreError(.notDirectory, cause: path[..<end], index: index)
        }
    }

    enum Finding {
        case found(Unmanaged<Item>)
        /// There is no node at `path[..<end]`.
        case missing(end: Int)
        /// `path[..<end]` is a file, but the path continues.
        case blocked(end: Int)
    }

    @inline(__always)
    func find(_ path: UnsafeRawBufferPointer) -> Finding {
        var components = PathComponents(path)
        var item = Unmanaged.passUnretained(root)
        while true {
            let parentEnd = max(components.end, 1)
            guard let name = components.next() else { return .found(item) }
            if !item._withUnsafeGuaranteedRef({ $0.isDirectory }) {
                return .blocked(end: parentEnd)
            }
            let child = item._withUnsafeGuaranteedRef { $0.children?.item(named: name) }
            guard let child else { return .missing(end: components.end) }
            item = child
        }
    }
}

// MARK: - Changes

extension Tree {
    /// The slot of a path's item, or how much of the path exists.
    enum Position {
        case found(UnsafeMutablePointer<Item>)
        /// There is no node at `path[..<end]`.
        case missing(Gap, end: Int)
        case blocked(end: Int)
    }

    /// Where the first missing name of a path belongs.
    struct Gap {
        /// The last directory that exists. Its path is `path[..<parentEnd]`.
        let directory: UnsafeMutablePointer<Item>
        let parentEnd: Int
        /// nil if the directory is empty.
        let place: TreeNode.Place?
    }

    /// Calls `body` with the position of `path`, after making every node on the way unique. The
    /// pointers are valid until `body` changes the tree.
    @inline(__always)
    mutating func update<R, E: Error>(
        _ path: UnsafeRawBufferPointer, _ body: (Position) throws(E) -> R
    ) throws(E) -> R {
        try withUnsafeMutablePointer(to: &root) { root throws(E) in
            try body(Self.position(of: path, from: root))
        }
    }

    private static func position(
        of path: UnsafeRawBufferPointer, from root: UnsafeMutablePointer<Item>
    ) -> Position {
        var components = PathComponents(path)
        var slot = root
        while true {
            let parentEnd = components.end
            guard let name = components.next() else { return .found(slot) }
            guard slot.pointee.isDirectory else { return .blocked(end: parentEnd) }
            let place = Self.place(of: name, in: Self.children(of: slot))
            guard let next = place?.slot else {
                let gap = Gap(directory: slot, parentEnd: parentEnd, place: place)
                return .missing(gap, end: components.end)
            }
            slot = next
        }
    }

    @inline(__always)
    private static func place(
        of name: UnsafeRawBufferPointer, in children: UnsafeMutablePointer<TreeNode?>
    ) -> TreeNode.Place? {
        guard children.pointee != nil else { return nil }
        return TreeNode.place(
            of: name, in: UnsafeMutableRawPointer(children).assumingMemoryBound(to: TreeNode.self))
    }

    /// Makes the directory in `slot` unique. Returns a pointer to its content.
    @inline(__always)
    static func children(of slot: UnsafeMutablePointer<Item>) -> UnsafeMutablePointer<TreeNode?> {
        assert(slot.pointee.isDirectory)
        if !isKnownUniquelyReferenced(&slot.pointee) {
            slot.pointee = slot.pointee.copiedDirectory()
        }
        return slot.pointee.childrenPointer
    }

    /// Adds `item` at `path`, and the missing directories between `gap` and the item. These
    /// directories are permanent.
    ///
    /// Returns the sum and the path of the node that fills the gap.
    static func add(
        _ item: Item, at path: UnsafeRawBufferPointer, in gap: Gap
    ) -> (ContentSum, path: UnsafeRawBufferPointer) {
        let stamp = Item.Stamp(
            createdIndex: item.createdIndex, modifiedIndex: item.createdIndex)
        var bottom = item
        // Builds the directories from the innermost one up, so that the tree changes in one
        // insertion.
        var end = path.count - item.nameCount - 1
        var (added, addedEnd) = (ContentSum.of(item, at: path), path.count)
        while end > gap.parentEnd {
            var start = end
            while path[start - 1] != StorePath.slash { start -= 1 }
            let name = UnsafeRawBufferPointer(rebasing: path[start..<end])
            let parent = Item.directory(name: name, stamp)
            TreeNode.insert(bottom, into: parent.childrenPointer)
            parent.sum = added
            added = .of(parent, at: UnsafeRawBufferPointer(rebasing: path[..<end]))
            addedEnd = end
            bottom = parent
            end = start - 1
        }
        if gap.place?.insert(bottom) != true {
            TreeNode.insert(bottom, into: children(of: gap.directory))
        }
        return (added, UnsafeRawBufferPointer(rebasing: path[..<addedEnd]))
    }

    /// Removes and returns the item at `path`, which must exist and not be the root.
    mutating func remove(_ path: UnsafeRawBufferPointer) -> Item {
        let start = StorePath.nameStart(path)
        let name = UnsafeRawBufferPointer(rebasing: path[start...])
        let parentPath = UnsafeRawBufferPointer(rebasing: path[..<max(start - 1, 1)])
        let removed = update(parentPath) { position in
            guard case .found(let parent) = position,
                let item = TreeNode.remove(name, from: Self.children(of: parent))
            else { preconditionFailure("the caller has found this item") }
            return item
        }
        add(.none - .of(removed, at: path), above: path)
        return removed
    }

    /// Replaces a directory by an empty one, and returns it.
    mutating func empty(_ path: UnsafeRawBufferPointer) -> Item? {
        let items = update(path) { position -> (old: Item, new: Item)? in
            guard case .found(let slot) = position else { return nil }
            let new = slot.pointee.withoutChildren(modifiedIndex: slot.pointee.modifiedIndex)
            return (exchange(&slot.pointee, with: new), new)
        }
        guard let items else { return nil }
        add(.of(items.new, at: path) - .of(items.old, at: path), above: path)
        return items.old
    }
}
