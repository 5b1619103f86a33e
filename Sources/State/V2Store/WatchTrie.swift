/// A trie of the watched paths, by their components.
///
/// All nodes are in one array, and a node's id is its position. One hash table over (parent,
/// component) finds children. They are also linked, so that they can be enumerated. Free ids are
/// reused.
struct WatchTrie {
    typealias NodeID = Int

    static let root: NodeID = 0
    private static let none = -1

    private struct Entry {
        var parent: NodeID
        var name: [UInt8]
        var hash: Int
        var firstChild = none
        var nextSibling = none
        var previousSibling = none
    }

    private var entries = [Entry(parent: none, name: [], hash: 0)]
    private var free: [NodeID] = []
    /// Open addressing with linear probing. The size is a power of two, and at most half is used.
    private var table: [NodeID] = Array(repeating: none, count: 16)
    private var usedCount = 0

    /// All node ids are below this number.
    var nodeCount: Int { entries.count }

    // MARK: - Looking up

    func child(_ name: UnsafeRawBufferPointer, of parent: NodeID) -> NodeID? {
        if entries[parent].firstChild == Self.none { return nil }
        let node = table[probe(name, parent, Self.hash(name, parent))]
        return node == Self.none ? nil : node
    }

    func forEachChild(of parent: NodeID, _ body: (NodeID, UnsafeRawBufferPointer) -> Void) {
        var node = entries[parent].firstChild
        while node != Self.none {
            entries[node].name.withUnsafeBytes { body(node, $0) }
            node = entries[node].nextSibling
        }
    }

    /// Returns the path of a node.
    func path(of node: NodeID) -> [UInt8] {
        var names: [[UInt8]] = []
        var node = node
        while node != Self.root {
            names.append(entries[node].name)
            node = entries[node].parent
        }
        guard !names.isEmpty else { return [StorePath.slash] }
        return names.reversed().flatMap { [StorePath.slash] + $0 }
    }

    /// The hash differs between processes, but the order of notifications does not depend on it.
    private static func hash(_ name: UnsafeRawBufferPointer, _ parent: NodeID) -> Int {
        var hasher = Hasher()
        hasher.combine(parent)
        hasher.combine(bytes: name)
        return hasher.finalize()
    }

    /// Returns the position of (parent, name) in the table, or the free position for it.
    private func probe(_ name: UnsafeRawBufferPointer, _ parent: NodeID, _ hash: Int) -> Int {
        let mask = table.count - 1
        var position = hash & mask
        while table[position] != Self.none {
            let entry = entries[table[position]]
            if entry.hash == hash, entry.parent == parent,
                entry.name.withUnsafeBytes({ Bytes.equal($0, name) })
            {
                return position
            }
            position = (position + 1) & mask
        }
        return position
    }

    // MARK: - Changing

    /// Returns the node of `path`. Adds it and its ancestors if necessary.
    mutating func makeNode(for path: UnsafeRawBufferPointer) -> NodeID {
        var components = PathComponents(path)
        var node = Self.root
        while let name = components.next() {
            node = child(name, of: node) ?? addChild(name, of: node)
        }
        return node
    }

    private mutating func addChild(_ name: UnsafeRawBufferPointer, of parent: NodeID) -> NodeID {
        if 2 * (usedCount + 1) > table.count { growTable() }
        let hash = Self.hash(name, parent)
        var entry = Entry(parent: parent, name: [UInt8](name), hash: hash)
        entry.nextSibling = entries[parent].firstChild
        let node = free.popLast() ?? entries.count
        if node == entries.count { entries.append(entry) } else { entries[node] = entry }
        if entry.nextSibling != Self.none { entries[entry.nextSibling].previousSibling = node }
        entries[parent].firstChild = node
        table[probe(name, parent, hash)] = node
        usedCount += 1
        return node
    }

    private mutating func growTable() {
        let nodes = table.filter { $0 != Self.none }
        table = Array(repeating: Self.none, count: table.count * 2)
        let mask = table.count - 1
        for node in nodes {
            var position = entries[node].hash & mask
            while table[position] != Self.none { position = (position + 1) & mask }
            table[position] = node
        }
    }

    /// Frees `node` if it is unused and has no children, and then its ancestors likewise.
    mutating func prune(_ node: NodeID, isUnused: (NodeID) -> Bool) {
        var node = node
        while node != Self.root, entries[node].firstChild == Self.none, isUnused(node) {
            let parent = entries[node].parent
            if parent == Self.none { return }  // is free already
            unlink(node)
            node = parent
        }
    }

    private mutating func unlink(_ node: NodeID) {
        let entry = entries[node]
        if entry.previousSibling == Self.none {
            entries[entry.parent].firstChild = entry.nextSibling
        } else {
            entries[entry.previousSibling].nextSibling = entry.nextSibling
        }
        if entry.nextSibling != Self.none {
            entries[entry.nextSibling].previousSibling = entry.previousSibling
        }
        removeFromTable(node)
        entries[node] = Entry(parent: Self.none, name: [], hash: 0)
        free.append(node)
        usedCount -= 1
    }

    /// Moves later entries into the gap, because probing stops at a free position.
    private mutating func removeFromTable(_ node: NodeID) {
        let mask = table.count - 1
        var gap = entries[node].hash & mask
        while table[gap] != node { gap = (gap + 1) & mask }
        var position = (gap + 1) & mask
        while table[position] != Self.none {
            let home = entries[table[position]].hash & mask
            // The entry may move into the gap unless its home position lies after the gap.
            if (position - home) & mask >= (position - gap) & mask {
                table[gap] = table[position]
                gap = position
            }
            position = (position + 1) & mask
        }
        table[gap] = Self.none
    }
}
