internal import V3Model

extension KVClient.V3 {
    /// Reads keys in their order. The read sees every write that was acknowledged before it.
    public func get(_ keys: Keys) async throws(V3ClientError) -> GetResult {
        try await get(Get(keys))
    }

    public func get(_ get: Get) async throws(V3ClientError) -> GetResult {
        GetResult(try await read("kv/range", get.message))
    }

    /// Returns the value of a key; nil if there is no such key.
    public func value(of key: Bytes) async throws(V3ClientError) -> Bytes? {
        try await get(.key(key)).keyValues.first?.value
    }

    /// Writes a key.
    ///
    /// - Parameter lease: the lease with which the key ends. nil takes the key off its lease.
    @discardableResult
    public func put(_ key: Bytes, _ value: Bytes, lease: LeaseID? = nil) async throws(V3ClientError)
        -> PutResult
    {
        try await put(Put(key, value, lease: lease))
    }

    @discardableResult
    public func put(_ put: Put) async throws(V3ClientError) -> PutResult {
        PutResult(try await write("kv/put", put.message))
    }

    /// Deletes keys. It is no error if there are none.
    @discardableResult
    public func delete(_ keys: Keys, returnsPrevious: Bool = false) async throws(V3ClientError)
        -> DeleteResult
    {
        DeleteResult(
            try await write(
                "kv/deleterange", DeleteRangeRequest(keys, returnsPrevious: returnsPrevious)))
    }

    /// Drops the history before `revision`. Reads and watches cannot go back further afterwards.
    public func compact(before revision: Int64) async throws(V3ClientError) {
        try await change("kv/compaction", CompactionRequest(revision: revision))
    }

    /// Lists a large range page by page, in the order of its keys and at one revision.
    ///
    /// The ``GetResult/revision`` of every page is the one that was read. If a compaction drops it
    /// meanwhile, the sequence throws ``V3ClientError/Status/compacted``.
    public func pages(of keys: Keys, size: Int = 1000, keysOnly: Bool = false) -> Pages {
        var first = Get(keys, limit: max(1, size))
        first.isKeysOnly = keysOnly
        return Pages(client: self, first: first)
    }

    /// The pages of a range. There is at least one.
    public struct Pages: AsyncSequence, Sendable {
        public typealias Element = GetResult
        public typealias Failure = V3ClientError

        let client: KVClient.V3
        let first: Get

        public func makeAsyncIterator() -> AsyncIterator {
            AsyncIterator(client: client, request: first.message)
        }

        public struct AsyncIterator: AsyncIteratorProtocol {
            public typealias Failure = V3ClientError

            let client: KVClient.V3
            /// nil after the last page.
            var request: RangeRequest?

            public mutating func next() async throws(V3ClientError) -> GetResult? {
                guard var request = request.take() else { return nil }
                var page: RangeResponse = try await client.read("kv/range", request)
                if request.revision == 0 { request.revision = page.header.revision }
                page.header.revision = request.revision
                if page.more, let last = page.kvs.last {
                    request.key = last.key + [0]
                    self.request = request
                }
                return GetResult(page)
            }
        }
    }
}
