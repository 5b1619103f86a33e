extension KVClient {
    /// A member of the cluster.
    public struct Member: Equatable, Sendable, Codable {
        public let id: String
        /// Empty as long as the member has not started.
        public let name: String
        public let peerURLs: [String]
        public let clientURLs: [String]

        public init(id: String, name: String, peerURLs: [String], clientURLs: [String]) {
            (self.id, self.name) = (id, name)
            (self.peerURLs, self.clientURLs) = (peerURLs, clientURLs)
        }

        public init(from decoder: any Decoder) throws {
            let fields = try decoder.container(keyedBy: CodingKeys.self)
            id = try fields.decode(String.self, forKey: .id)
            name = try fields.decodeIfPresent(String.self, forKey: .name) ?? ""
            peerURLs = try fields.decodeIfPresent([String].self, forKey: .peerURLs) ?? []
            clientURLs = try fields.decodeIfPresent([String].self, forKey: .clientURLs) ?? []
        }
    }
}
