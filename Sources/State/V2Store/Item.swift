/// One node of the key space in one allocation: the header, the name and the value.
///
///     +--------+----------+---------+----------+------------+-------+-------+------+-------+
///     | object | children | created | modified | expiration | shape | value | name | value |
///     | 16     | 8        | 8       | 8        | 8          | 4     | count | ...  | ...   |
///     +--------+----------+---------+----------+------------+-------+-------+------+-------+
///
/// A directory has the sum of its content (`ContentSum`, 24 bytes) instead of a value.
///
/// The item of a file never changes. A write makes a new one, and the old one lives on while events
/// or other versions refer to it. The store changes the item of a directory in place (`children`,
/// `sum`, `expiration`), but only while nothing else refers to it.
///
/// Separators of a `TreeNode` and keys of the expiry queue are items that have only a name.
final class Item: ManagedBuffer<Item.Header, UInt8> {
    struct Header {
        /// The content of a directory; nil for a file or an empty directory.
        var children: TreeNode?
        var createdIndex: UInt64
        var modifiedIndex: UInt64
        /// Unix nanoseconds; 0 for a permanent node.
        var expiration: Int64
        /// The length of the name, plus `directoryBit`.
        var shape: UInt32
        var valueCount: UInt32
    }

    static let directoryBit: UInt32 = 1 << 31
    private static let sumBytes = 24

    @inline(__always)
    private static func allocate(
        nameCount: Int, valueCount: Int, isDirectory: Bool, _ stamp: Stamp
    ) -> Item {
        precondition(nameCount <= StorePath.bytesMax && valueCount <= Int(UInt32.max))
        let tailCount = nameCount + (isDirectory ? sumBytes : valueCount)
        let buffer = Item.create(minimumCapacity: tailCount) { _ in
            Header(
                children: nil, createdIndex: stamp.createdIndex,
                modifiedIndex: stamp.modifiedIndex, expiration: stamp.expiration,
                shape: UInt32(nameCount) | (isDirectory ? directoryBit : 0),
                valueCount: UInt32(valueCount))
        }
        return unsafeDowncast(buffer, to: Item.self)
    }

    /// The indices and the expiration that a write gives an item.
    struct Stamp {
        var createdIndex: UInt64
        var modifiedIndex: UInt64
        var expiration: Int64 = 0
    }

    static func file(
        name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, _ stamp: Stamp
    ) -> Item {
        let item = unfilledFile(name: name, valueCount: value.count, stamp)
        if let base = value.baseAddress { item.fillValue(from: base) }
        return item
    }

    /// The file's value is undefined until `fillValue`.
    @inline(__always)
    static func unfilledFile(name: UnsafeRawBufferPointer, valueCount: Int, _ stamp: Stamp) -> Item
    {
        let item = allocate(
            nameCount: name.count, valueCount: valueCount, isDirectory: false, stamp)
        if let base = name.baseAddress { item.tail.copyMemory(from: base, byteCount: name.count) }
        return item
    }

    @inline(__always)
    func fillValue(from source: UnsafeRawPointer) {
        (tail + nameCount).copyMemory(from: source, byteCount: valueCount)
    }

    static func directory(name: UnsafeRawBufferPointer, _ stamp: Stamp) -> Item {
        let item = allocate(nameCount: name.count, valueCount: 0, isDirectory: true, stamp)
        if let base = name.baseAddress { item.tail.copyMemory(from: base, byteCount: name.count) }
        item.sum = .none
        return item
    }

    /// Returns an item that has only a name.
    static func bare(name: UnsafeRawBufferPointer) -> Item {
        file(
            name: name, value: UnsafeRawBufferPointer(start: nil, count: 0),
            Stamp(createdIndex: 0, modifiedIndex: 0))
    }

    /// Returns a copy that shares the children, to change a directory that something else refers
    /// to.
    func copiedDirectory() -> Item {
        let copy = withoutChildren(modifiedIndex: modifiedIndex)
        copy.children = children
        copy.sum = sum
        return copy
    }

    /// Returns a copy without content for an event, which must not keep the content alive.
    func withoutChildren(modifiedIndex: UInt64) -> Item {
        assert(isDirectory)
        return .directory(
            name: name,
            Stamp(
                createdIndex: createdIndex, modifiedIndex: modifiedIndex,
                expiration: expiration))
    }

    /// Frees nested directories in a loop, because nested calls could exceed the stack.
    deinit {
        if let content = children {
            children = nil
            TreeNode.release(content)
        }
    }
}

extension Item {
    /// Unlike `header`, this is not checked for exclusive access.
    @inline(__always)
    private var fields: UnsafeMutablePointer<Header> { withUnsafeMutablePointerToHeader { $0 } }

    /// A pointer to the reference to a directory's content, which is the first field. Taking it
    /// with `&` would count as a write, also in a directory that other threads read.
    @inline(__always)
    var childrenPointer: UnsafeMutablePointer<TreeNode?> {
        assert(isDirectory)
        return UnsafeMutableRawPointer(fields).assumingMemoryBound(to: TreeNode?.self)
    }

    @inline(__always)
    var children: TreeNode? {
        get { fields.pointee.children }
        set { fields.pointee.children = newValue }
    }

    /// The sum of everything below the directory.
    @inline(__always)
    var sum: ContentSum {
        get {
            assert(isDirectory)
            let pointer = tail + nameCount
            return ContentSum(
                hash: pointer.loadUnaligned(as: UInt64.self),
                count: pointer.loadUnaligned(fromByteOffset: 8, as: UInt64.self),
                bytes: pointer.loadUnaligned(fromByteOffset: 16, as: UInt64.self))
        }
        set {
            assert(isDirectory)
            let pointer = tail + nameCount
            pointer.storeBytes(of: newValue.hash, as: UInt64.self)
            pointer.storeBytes(of: newValue.count, toByteOffset: 8, as: UInt64.self)
            pointer.storeBytes(of: newValue.bytes, toByteOffset: 16, as: UInt64.self)
        }
    }

    @inline(__always)
    var expiration: Int64 {
        get { fields.pointee.expiration }
        set { fields.pointee.expiration = newValue }
    }

    @inline(__always) var createdIndex: UInt64 { fields.pointee.createdIndex }
    @inline(__always) var modifiedIndex: UInt64 { fields.pointee.modifiedIndex }
    @inline(__always) var valueCount: Int { Int(fields.pointee.valueCount) }

    @inline(__always)
    private var tail: UnsafeMutableRawPointer {
        UnsafeMutableRawPointer(withUnsafeMutablePointerToElements { $0 })
    }

    @inline(__always)
    var isDirectory: Bool { fields.pointee.shape & Self.directoryBit != 0 }

    @inline(__always)
    var nameCount: Int { Int(fields.pointee.shape & ~Self.directoryBit) }

    /// Valid only while the item is alive.
    @inline(__always)
    var name: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: tail, count: nameCount)
    }

    /// Valid only while the item is alive.
    @inline(__always)
    var value: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: tail + nameCount, count: valueCount)
    }

    /// The memory that the item uses, roughly.
    var footprintBytes: Int { 64 + nameCount + valueCount }
}
