public import Foundation

extension KVClient {
    /// A snapshot of a key or a directory.
    public struct Node: Equatable, Sendable {
        /// The node's path, which begins with `/`. The root's path is `/`.
        public var key: String
        /// The key's value; nil for a directory or a deleted key.
        public var value: String?
        public var isDirectory: Bool
        /// The entries of a directory, if the response lists them.
        public var children: [Node]
        /// The store's index when the node was created.
        public var createdIndex: UInt64
        /// The store's index when the node was last written. Use it in a compare-and-swap to write
        /// only if the node has not changed since you read it.
        public var modifiedIndex: UInt64
        /// The remaining TTL in seconds, rounded up; nil if the node does not expire.
        public var secondsToLive: Int64?
        /// The expiration time, exactly as the server sent it.
        package var expirationText: String?
        /// Whether the server has put U+FFFD in the place of bytes that are not UTF-8.
        package var isKeyLossy = false
        package var isValueLossy = false

        /// The expiration time; nil if the node does not expire.
        public var expiration: Date? { expirationText.flatMap(Timestamp.date) }

        public init(
            key: String, value: String? = nil, isDirectory: Bool = false, children: [Node] = [],
            createdIndex: UInt64 = 0, modifiedIndex: UInt64 = 0, secondsToLive: Int64? = nil
        ) {
            (self.key, self.value, self.isDirectory) = (key, value, isDirectory)
            (self.children, self.secondsToLive) = (children, secondsToLive)
            (self.createdIndex, self.modifiedIndex) = (createdIndex, modifiedIndex)
        }
    }
}

extension KVClient.Node: Codable {
    private enum CodingKeys: String, CodingKey {
        case key, value, dir, expiration, ttl, nodes, modifiedIndex, createdIndex
    }

    public init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        key = try fields.decodeIfPresent(String.self, forKey: .key) ?? "/"
        value = try fields.decodeIfPresent(String.self, forKey: .value)
        isDirectory = try fields.decodeIfPresent(Bool.self, forKey: .dir) ?? false
        children = try fields.decodeIfPresent([KVClient.Node].self, forKey: .nodes) ?? []
        createdIndex = try fields.decodeIfPresent(UInt64.self, forKey: .createdIndex) ?? 0
        modifiedIndex = try fields.decodeIfPresent(UInt64.self, forKey: .modifiedIndex) ?? 0
        secondsToLive = try fields.decodeIfPresent(Int64.self, forKey: .ttl)
        expirationText = try fields.decodeIfPresent(String.self, forKey: .expiration)
    }

    public func encode(to encoder: any Encoder) throws {
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encode(key, forKey: .key)
        try fields.encodeIfPresent(value, forKey: .value)
        if isDirectory { try fields.encode(true, forKey: .dir) }
        try fields.encodeIfPresent(expirationText, forKey: .expiration)
        try fields.encodeIfPresent(secondsToLive, forKey: .ttl)
        if !children.isEmpty { try fields.encode(children, forKey: .nodes) }
        try fields.encode(modifiedIndex, forKey: .modifiedIndex)
        try fields.encode(createdIndex, forKey: .createdIndex)
    }
}
