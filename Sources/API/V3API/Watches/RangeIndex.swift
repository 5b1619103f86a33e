internal import Glibc
internal import Platform

/// The keys from `start` up to, but without, `end`.
struct KeySpan: Equatable {
    let start: [UInt8]
    /// nil if there is no upper bound.
    let end: [UInt8]?

    /// Reads etcd's form: no end stands for the key alone, a zero byte for no upper bound.
    init(key: [UInt8], end: [UInt8] = []) {
        start = key
        self.end = end.isEmpty ? key + [0] : end == [0] ? nil : end
    }

    var isEmpty: Bool { !start.withUnsafeBytes { Self.isBelow($0, end) } }

    func contains(_ key: UnsafeRawBufferPointer) -> Bool {
        !Self.isBelow(key, start) && Self.isBelow(key, end)
    }

    /// Every key is below the bound nil.
    static func isBelow(_ key: UnsafeRawBufferPointer, _ bound: [UInt8]?) -> Bool {
        guard let bound else { return true }
        return bound.withUnsafeBytes { bound in
            guard let left = key.baseAddress, let right = bound.baseAddress else {
                return key.count < bound.count
            }
            let order = memcmp(left, right, min(key.count, bound.count))
            return order == 0 ? key.count < bound.count : order < 0
        }
    }
}

/// Finds the spans that contain a key, in logarithmic time for each one that it finds.
///
/// This is an interval tree: the nodes are ordered by their start, and each knows the highest end
/// in its subtree. Random priorities keep it balanced (a treap), whatever keys the clients choose.
final class RangeIndex<Element> {
    private final class Node {
        let span: KeySpan
        let serial: UInt64
        let priority: UInt64
        let element: Element
        var left: Node?
        var right: Node?
        /// The highest end in this subtree.
        var reach: [UInt8]?

        init(_ span: KeySpan, _ serial: UInt64, _ priority: UInt64, _ element: Element) {
            (self.span, self.serial, self.priority) = (span, serial, priority)
            (self.element, reach) = (element, span.end)
        }

        func precedes(_ other: KeySpan, _ otherSerial: UInt64) -> Bool {
            guard span.start != other.start else { return serial < otherSerial }
            return span.start.withUnsafeBytes { KeySpan.isBelow($0, other.start) }
        }

        func updated() -> Node {
            reach = span.end
            if let left { extend(to: left.reach) }
            if let right { extend(to: right.reach) }
            return self
        }

        private func extend(to end: [UInt8]?) {
            if reach?.withUnsafeBytes({ KeySpan.isBelow($0, end) }) == true { reach = end }
        }
    }

    private var root: Node?
    private var random = SplitMix64(seed: .random(in: 0 ... .max))

    var isEmpty: Bool { root == nil }

    /// - Parameter serial: tells apart elements with the same span. It must be unique.
    func insert(_ element: Element, for span: KeySpan, serial: UInt64) {
        let (below, above) = Self.split(root, at: span, serial)
        root = Self.join(Self.join(below, Node(span, serial, random.next(), element)), above)
    }

    func remove(_ span: KeySpan, serial: UInt64) { root = Self.remove(span, serial, from: root) }

    /// `body` must not change the index.
    func forEach(containing key: UnsafeRawBufferPointer, _ body: (Element) -> Void) {
        Self.visit(root, key, body)
    }

    /// In the order of the spans, so that the random priorities have no effect on clients.
    var elements: [Element] {
        var found: [Element] = []
        func collect(_ subtree: Node?) {
            guard let node = subtree else { return }
            collect(node.left)
            found.append(node.element)
            collect(node.right)
        }
        collect(root)
        return found
    }

    func removeAll() { root = nil }

    private static func visit(
        _ subtree: Node?, _ key: UnsafeRawBufferPointer, _ body: (Element) -> Void
    ) {
        var next = subtree
        while let node = next, KeySpan.isBelow(key, node.reach) {
            guard !KeySpan.isBelow(key, node.span.start) else {
                next = node.left
                continue
            }
            visit(node.left, key, body)
            if KeySpan.isBelow(key, node.span.end) { body(node.element) }
            next = node.right
        }
    }

    private static func split(
        _ node: Node?, at span: KeySpan, _ serial: UInt64
    ) -> (below: Node?, above: Node?) {
        guard let node else { return (nil, nil) }
        if node.precedes(span, serial) {
            let (below, above) = split(node.right, at: span, serial)
            node.right = below
            return (node.updated(), above)
        }
        let (below, above) = split(node.left, at: span, serial)
        node.left = above
        return (below, node.updated())
    }

    private static func join(_ below: Node?, _ above: Node?) -> Node? {
        guard let below, let above else { return below ?? above }
        if below.priority > above.priority {
            below.right = join(below.right, above)
            return below.updated()
        }
        above.left = join(below, above.left)
        return above.updated()
    }

    private static func remove(_ span: KeySpan, _ serial: UInt64, from node: Node?) -> Node? {
        guard let node else { return nil }
        if node.serial == serial { return join(node.left, node.right) }
        if node.precedes(span, serial) {
            node.right = remove(span, serial, from: node.right)
        } else {
            node.left = remove(span, serial, from: node.left)
        }
        return node.updated()
    }
}
