/// A response of the keys API, or a change that a watch reports: an action and the affected node.
public struct KeysResponse: Equatable, Sendable {
    /// etcd's name for the operation.
    public struct Action: RawRepresentable, Hashable, Sendable, Codable {
        public let rawValue: String
        public init(rawValue: String) { self.rawValue = rawValue }

        public static let get = Action(rawValue: "get")
        public static let set = Action(rawValue: "set")
        public static let create = Action(rawValue: "create")
        public static let update = Action(rawValue: "update")
        public static let compareAndSwap = Action(rawValue: "compareAndSwap")
        public static let compareAndDelete = Action(rawValue: "compareAndDelete")
        public static let delete = Action(rawValue: "delete")
        public static let expire = Action(rawValue: "expire")
    }

    public var action: Action
    public var node: KVClient.Node
    /// The node before the change; nil if there was none, and for reads.
    public var previousNode: KVClient.Node?
    /// The store's index at which the write was applied or the read was served.
    public var storeIndex: UInt64

    /// Whether the node was deleted or has expired.
    public var isRemoval: Bool {
        [.delete, .compareAndDelete, .expire].contains(action)
    }

    public init(
        action: Action, node: KVClient.Node, previousNode: KVClient.Node? = nil,
        storeIndex: UInt64 = 0
    ) {
        (self.action, self.node) = (action, node)
        (self.previousNode, self.storeIndex) = (previousNode, storeIndex)
    }
}
