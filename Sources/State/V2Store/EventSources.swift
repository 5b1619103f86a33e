/// Finds the items that events share with the tree and with each other, so that a snapshot contains
/// them once.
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
    private let history: EventHistory

    package init(_ image: StoreImage) { (tree, history) = (image.tree, image.history) }

    package func places(of event: Event) -> (node: Place, previous: Place) {
        let fields = event.fields
        return (
            fields.node.map { location(of: $0, event) } ?? .none,
            fields.previous.map { location(of: $0, event) } ?? .none
        )
    }

    private func location(of item: Item, _ event: Event) -> Place {
        if item.isDirectory { return .here }
        // A file has the index of the event that made it.
        let index = item.modifiedIndex
        if index < event.index, history[index]?.has(node: item) == true { return .event(index) }
        guard case .found(let found) = tree.find(event.key),
            found.toOpaque() == Unmanaged.passUnretained(item).toOpaque()
        else { return .here }
        return .tree
    }
}
