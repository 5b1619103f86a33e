extension KVClient {
    /// Lists a directory in pages, sorted by key. All pages show the same version of the store.
    ///
    /// kvd sends one page at a time. etcd sends everything at once, which comes as a single page.
    ///
    /// - Parameter size: the number of entries on a page.
    public func pages(of directory: String, size: Int = 1000) -> NodePages {
        NodePages(client: self, directory: directory, size: max(1, size))
    }
}

/// The entries of a directory, page by page.
public struct NodePages: AsyncSequence, Sendable {
    public typealias Element = [KVClient.Node]
    public typealias Failure = KVClientError

    let client: KVClient
    let directory: String
    let size: Int

    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(pages: self) }

    public struct AsyncIterator: AsyncIteratorProtocol {
        let pages: NodePages
        /// The query for the next page, taken from the last response; nil before the first page.
        private var following: String?
        private var isAtEnd = false

        init(pages: NodePages) { self.pages = pages }

        public typealias Failure = KVClientError

        public mutating func next() async throws(KVClientError) -> [KVClient.Node]? {
            guard !isAtEnd else { return nil }
            var request = pages.client.keys("GET", pages.directory)
            request.query.add("sorted", "true")
            request.query.add("limit", pages.size)
            request.encodedQuery = following ?? ""
            let (response, next) = try await pages.client.perform(request)
            following = next
            isAtEnd = next == nil
            return response.node.children
        }
    }
}
