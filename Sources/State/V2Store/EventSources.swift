/// Finds the items that events share with the tree and with each other, so that a snapshot contains
/// them once. `next` is called for each event of an image, oldest first.
package struct EventSources {
    package enum Place: Equatable, Sendable {
        /// The event has no such node.
        case none
        /// The snapshot writes the node with the event.
        case here
        /// The tree has the same item at the event's key.
        case tree
        /// The event with this index has the same item as its `node`.
        case event(UInt64)
    }

    private let tree: Tree
    /// The files that events made, with the events' indices.
    private var files: [ObjectIdentifier: UInt64] = [:]

    package init(_ image: StoreImage) { tree = image.tree }

    package mutating func next(_ event: Event) -> (node: Place, previous: Place) {
        let fields = event.fields
        // `previous` first, because an event cannot replace the file that it makes.
        let previous = fields.previous.map { location(of: $0, event) } ?? .none
        guard let node = fields.node else { return (.none, previous) }
        let found = location(of: node, event)
        if !node.isDirectory { files[ObjectIdentifier(node)] = event.index }
        return (found, previous)
    }

    private func location(of item: Item, _ event: Event) -> Place {
        if item.isDirectory { return .here }
        if let index = files[ObjectIdentifier(item)] { return .event(index) }
        guard case .found(let found) = tree.find(event.key),
            found.toOpaque() == Unmanaged.passUnretained(item).toOpaque()
        else { return .here }
        return .tree
    }
}
