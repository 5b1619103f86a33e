/// The fields of a node in an answer, without key and value.
package struct NodeAttributes: Equatable, Sendable {
    package var isDirectory: Bool
    /// True for files that were not removed, even if their value is empty.
    package var hasValue: Bool
    /// 0 for `/`, `/0` and `/1`. Answers leave it out then.
    package var createdIndex: UInt64
    package var modifiedIndex: UInt64
    /// Unix nanoseconds; 0 for a permanent node.
    package var expiration: Int64

    package init(
        isDirectory: Bool, hasValue: Bool, createdIndex: UInt64, modifiedIndex: UInt64,
        expiration: Int64
    ) {
        (self.isDirectory, self.hasValue) = (isDirectory, hasValue)
        (self.createdIndex, self.modifiedIndex) = (createdIndex, modifiedIndex)
        self.expiration = expiration
    }

    package var isPermanent: Bool { expiration == 0 }
}

/// A file or directory as a read found it, with everything below it. It does not change.
///
/// A node refers to the tree's own memory. It keeps the content of a directory alive, and makes
/// later writes near it copy a few tree nodes.
///
/// `@unchecked Sendable` for the same reason as `Tree`.
package struct Node: @unchecked Sendable {
    let item: Item

    package var isDirectory: Bool { item.isDirectory }
    package var createdIndex: UInt64 { item.createdIndex }
    package var modifiedIndex: UInt64 { item.modifiedIndex }
    /// Unix nanoseconds; 0 for a permanent node.
    package var expiration: Int64 { item.expiration }
    package var valueBytesCount: Int { item.valueCount }

    package var attributes: NodeAttributes {
        NodeAttributes(
            isDirectory: isDirectory, hasValue: !isDirectory, createdIndex: createdIndex,
            modifiedIndex: modifiedIndex, expiration: expiration)
    }

    /// Calls `body` with the last component of the node's key, which is empty for the root. The
    /// bytes are valid inside `body` only.
    package func withName<R, E: Error>(
        _ body: (UnsafeRawBufferPointer) throws(E) -> R
    ) throws(E) -> R {
        defer { withExtendedLifetime(item) {} }
        return try body(item.name)
    }

    /// Calls `body` with the value, which is empty for a directory. The bytes are valid inside
    /// `body` only.
    package func withValue<R, E: Error>(
        _ body: (UnsafeRawBufferPointer) throws(E) -> R
    ) throws(E) -> R {
        defer { withExtendedLifetime(item) {} }
        return try body(item.value)
    }

    /// Walks through everything below this node, with names in byte order.
    ///
    /// - Parameters:
    ///   - isRecursive: enter directories. If false, the walk gives only the children of this node.
    ///   - skipsHidden: leave out hidden nodes and everything below them. This node may be hidden.
    package func walk(isRecursive: Bool, skipsHidden: Bool) -> NodeWalk {
        NodeWalk(self, isRecursive: isRecursive, skipsHidden: skipsHidden)
    }

    /// Continues an earlier walk after the node at `path`, which may have been removed.
    ///
    /// - Parameters:
    ///   - path: a clean path relative to this node: `/a/b` is `b` in its directory `a`.
    ///   - entered: gets the directories on the way, outermost first. The walk gives a `.close` for
    ///     each, but no `.open`.
    package func walk(
        isRecursive: Bool, skipsHidden: Bool, after path: UnsafeRawBufferPointer,
        entered: inout [Node]
    ) -> NodeWalk {
        NodeWalk(
            self, isRecursive: isRecursive, skipsHidden: skipsHidden, after: path,
            entered: &entered)
    }

    /// Whether a path starts with a slash, does not end with one, and has no component that is
    /// empty, `.` or `..`.
    package static func isClean(_ path: UnsafeRawBufferPointer) -> Bool {
        path.count > 1 && StorePath.isClean(path)
    }
}
