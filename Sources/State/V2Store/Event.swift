import CKvd

/// The operation that a write performed on its node.
package enum Action: UInt8, Sendable, CaseIterable {
    case set = 1
    case create, update, compareAndSwap, delete, compareAndDelete, expire

    /// The name in the v2 API.
    package var name: StaticString {
        switch self {
        case .set: "set"
        case .create: "create"
        case .update: "update"
        case .compareAndSwap: "compareAndSwap"
        case .delete: "delete"
        case .compareAndDelete: "compareAndDelete"
        case .expire: "expire"
        }
    }

    /// Whether the node is gone. Then only `previousNode` has a value.
    package var isRemoval: Bool {
        self == .delete || self == .compareAndDelete || self == .expire
    }
}

/// One successful write or expiry. The client that wrote, the watchers and the history share it.
///
/// An event is a reference to one immutable allocation, so it is cheap to copy. It refers to the
/// items of the tree instead of copying values, and keeps replaced items alive. It does not keep
/// the content of a directory.
///
/// `@unchecked Sendable`: nothing that it refers to changes.
package struct Event: @unchecked Sendable {
    /// The event's fields, followed by the key's bytes.
    final class Storage: ManagedBuffer<Fields, UInt8> {
        /// Unlike `header`, this is not checked for exclusive access.
        @inline(__always)
        var fields: UnsafeMutablePointer<Fields> { withUnsafeMutablePointerToHeader { $0 } }
    }

    struct Fields {
        var index: UInt64
        var timeBase: Int64
        /// The node after the write; nil after a removal.
        var node: Item?
        /// The node before the write.
        var previous: Item?
        var keyCount: UInt32
        var action: Action
        var isRefresh: Bool
    }

    private let storage: Storage

    var fields: Fields { storage.fields.pointee }

    init(_ fields: Fields, key: UnsafeRawBufferPointer) {
        precondition(fields.action.isRemoval == (fields.node == nil))
        precondition(!fields.action.isRemoval || fields.previous != nil)
        let buffer = Storage.create(minimumCapacity: key.count) { _ in fields }
        buffer.withUnsafeMutablePointers { header, tail in
            header.pointee.keyCount = UInt32(key.count)
            UnsafeMutableRawBufferPointer(start: tail, count: key.count).copyMemory(from: key)
        }
        storage = unsafeDowncast(buffer, to: Storage.self)
    }

    /// Whether the event has equal fields and the same key. The items may be other objects.
    func isSame(_ fields: Fields, key: UnsafeRawBufferPointer) -> Bool {
        let own = storage.fields.pointee
        return own.index == fields.index && own.timeBase == fields.timeBase
            && own.action == fields.action && own.isRefresh == fields.isRefresh
            && Self.areSame(own.node, fields.node) && Self.areSame(own.previous, fields.previous)
            && withKey { Bytes.equal($0, key) }
    }

    private static func areSame(_ a: Item?, _ b: Item?) -> Bool {
        guard let a, let b else { return (a == nil) == (b == nil) }
        return a === b
            || (a.isDirectory == b.isDirectory && a.createdIndex == b.createdIndex
                && a.modifiedIndex == b.modifiedIndex && a.expiration == b.expiration
                && Bytes.equal(a.name, b.name)
                && (a.isDirectory || Bytes.equal(a.value, b.value)))
    }

    package var id: ObjectIdentifier { ObjectIdentifier(storage) }
    package var action: Action { storage.fields.pointee.action }
    /// The store's index after the write, which is also the node's `modifiedIndex`.
    package var index: UInt64 { storage.fields.pointee.index }
    /// The time from which the `ttl` fields of the answer are counted, in unix nanoseconds.
    package var timeBase: Int64 { storage.fields.pointee.timeBase }
    /// Whether a refresh made the event. Watchers do not get it.
    package var isRefresh: Bool { storage.fields.pointee.isRefresh }

    /// Calls `body` with the node's store path. The bytes are valid inside `body` only.
    package func withKey<R, E: Error>(
        _ body: (UnsafeRawBufferPointer) throws(E) -> R
    ) throws(E) -> R {
        defer { withExtendedLifetime(storage) {} }
        return try body(key)
    }

    /// The node after the write. A removed node has no value and no expiration. `isDirectory` is
    /// set for a deleted directory, but not for an expired one, as in etcd.
    package var node: NodeAttributes {
        if let node = storage.fields.pointee.node { return Node(item: node).attributes }
        guard let previous = storage.fields.pointee.previous else {
            preconditionFailure("a removal has a previous node")
        }
        return NodeAttributes(
            isDirectory: previous.isDirectory && action == .delete, hasValue: false,
            createdIndex: previous.createdIndex, modifiedIndex: index, expiration: 0)
    }

    /// The node that was replaced or removed; nil if there was none.
    package var previousNode: NodeAttributes? {
        storage.fields.pointee.previous.map { Node(item: $0).attributes }
    }

    /// Calls `body` with the value of `node`, which may be empty. The bytes are valid inside `body`
    /// only.
    package func withValue<R, E: Error>(
        _ body: (UnsafeRawBufferPointer) throws(E) -> R
    ) throws(E) -> R {
        try Self.withValue(of: storage.fields.pointee.node, body)
    }

    /// Like `withValue`, for `previousNode`.
    package func withPreviousValue<R, E: Error>(
        _ body: (UnsafeRawBufferPointer) throws(E) -> R
    ) throws(E) -> R {
        try Self.withValue(of: storage.fields.pointee.previous, body)
    }

    private static func withValue<R, E: Error>(
        of item: Item?, _ body: (UnsafeRawBufferPointer) throws(E) -> R
    ) throws(E) -> R {
        defer { withExtendedLifetime(item) {} }
        return try body(item?.value ?? UnsafeRawBufferPointer(start: nil, count: 0))
    }
}

extension Event {
    /// Valid only while the event is alive.
    var key: UnsafeRawBufferPointer {
        let tail = storage.withUnsafeMutablePointerToElements { $0 }
        return UnsafeRawBufferPointer(start: tail, count: Int(storage.fields.pointee.keyCount))
    }

    @inline(__always)
    func prefetchNodes() {
        // `previous` follows `node`. Reading them as references would touch the nodes, and `&`
        // would count as a write to an event that other threads read.
        let offset = MemoryLayout<Fields>.offset(of: \.node) ?? 0
        let nodes = UnsafeRawPointer(storage.fields).load(
            fromByteOffset: offset, as: (Int, Int).self)
        // An item's header can end in a second cache line.
        let end = 16 + MemoryLayout<Item.Header>.size - 1
        withUnsafePointer(to: (nodes, nodes.0 &+ end, nodes.1 &+ end)) { kvd_prefetch_each($0, 4) }
    }

    func has(node: Item) -> Bool { storage.fields.pointee.node === node }

    /// Whether a directory was deleted or expired.
    var removesDirectory: Bool {
        storage.fields.pointee.node == nil && storage.fields.pointee.previous?.isDirectory == true
    }

    /// The memory that the event keeps alive, roughly. A value that one event made and another
    /// replaced counts for both.
    package var footprintBytes: Int {
        let node = storage.fields.pointee.node?.footprintBytes ?? 0
        let previous = storage.fields.pointee.previous?.footprintBytes ?? 0
        return 80 + Int(storage.fields.pointee.keyCount) + node + previous
    }
}
