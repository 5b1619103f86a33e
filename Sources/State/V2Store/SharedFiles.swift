/// Finds the files of an earlier tree that a new one can share, while the new one is built.
///
/// A follower serves its old state until the leader's snapshot is loaded. With shared files it
/// needs memory only for those that have changed.
struct SharedFiles {
    /// The content that the earlier tree has in each open directory, or nil.
    private var open: [TreeNode?]
    /// Files with a shorter name and value are not looked up.
    private let bytesMin: Int

    init(_ earlier: Tree, bytesMin: Int = 0) {
        (open, self.bytesMin) = ([earlier.root.children], bytesMin)
    }

    mutating func enter(_ name: UnsafeRawBufferPointer) { open.append(item(name)?.children) }

    mutating func leave() { open.removeLast() }

    /// Returns the file of the innermost open directory that is equal in every field, or nil.
    func file(
        name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, _ stamp: Item.Stamp
    ) -> Item? {
        guard name.count + value.count >= bytesMin else { return nil }
        guard let item = item(name), !item.isDirectory, item.modifiedIndex == stamp.modifiedIndex,
            item.createdIndex == stamp.createdIndex, item.expiration == stamp.expiration,
            Bytes.equal(item.value, value)
        else { return nil }
        return item
    }

    private func item(_ name: UnsafeRawBufferPointer) -> Item? {
        open[open.count - 1]?.item(named: name)?.takeUnretainedValue()
    }
}
