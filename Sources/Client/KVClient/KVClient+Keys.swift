extension KVClient {
    /// Reads a key, or a directory with its direct children sorted by key.
    ///
    /// - Parameter quorum: whether the read must return the latest value. If false, a member
    ///   answers from its local state, which may be slightly stale.
    public func get(_ key: String, quorum: Bool = false) async throws(KVClientError) -> KeysResponse
    {
        try await read(key, recursive: false, quorum: quorum)
    }

    /// Returns the value of a key; nil if the key does not exist.
    public func value(
        of key: String, quorum: Bool = false
    ) async throws(KVClientError) -> String? {
        do throws(KVClientError) {
            return try await get(key, quorum: quorum).node.value
        } catch {
            guard error.code == .keyNotFound else { throw error }
            return nil
        }
    }

    /// Reads a directory with everything below it, sorted. Names that begin with `_` are not
    /// listed.
    public func tree(
        _ directory: String, quorum: Bool = false
    ) async throws(KVClientError) -> KeysResponse {
        try await read(directory, recursive: true, quorum: quorum)
    }

    private func read(
        _ key: String, recursive: Bool, quorum: Bool
    ) async throws(KVClientError) -> KeysResponse {
        var request = keys("GET", key)
        request.query.add("sorted", "true")
        if recursive { request.query.add("recursive", "true") }
        if quorum { request.query.add("quorum", "true") }
        return try await perform(request).response
    }

    /// Creates a key or overwrites it.
    ///
    /// - Parameter ttl: the time until the key expires, rounded up to whole seconds; nil if it
    ///   never expires.
    @discardableResult
    public func set(
        _ key: String, to value: String, ttl: Duration? = nil
    ) async throws(KVClientError) -> KeysResponse {
        try await put(key, value, ttl)
    }

    /// Writes a key that must not exist yet. Throws ``EtcdError/Code/keyExists`` if it does.
    @discardableResult
    public func create(
        _ key: String, value: String, ttl: Duration? = nil
    ) async throws(KVClientError) -> KeysResponse {
        try await put(key, value, ttl) { $0.add("prevExist", "false") }
    }

    /// Writes a key that must exist. Throws ``EtcdError/Code/keyNotFound`` if it does not.
    @discardableResult
    public func update(
        _ key: String, to value: String, ttl: Duration? = nil
    ) async throws(KVClientError) -> KeysResponse {
        try await put(key, value, ttl) { $0.add("prevExist", "true") }
    }

    /// Writes a key if it matches `expected`. Throws ``EtcdError/Code/compareFailed`` otherwise.
    @discardableResult
    public func compareAndSwap(
        _ key: String, _ expected: Comparison, to value: String, ttl: Duration? = nil
    ) async throws(KVClientError) -> KeysResponse {
        try expected.check()
        return try await put(key, value, ttl) { expected.add(to: &$0) }
    }

    /// Gives a key a new TTL and keeps its value. Watches are not notified.
    @discardableResult
    public func refresh(
        _ key: String, ttl: Duration, if expected: Comparison? = nil
    ) async throws(KVClientError) -> KeysResponse {
        try expected?.check()
        return try await put(key, nil, ttl) { fields in
            fields.add("refresh", "true")
            fields.add("prevExist", "true")
            expected?.add(to: &fields)
        }
    }

    /// Adds a key to a directory. Its name is a number greater than those of the keys before it.
    @discardableResult
    public func createInOrder(
        in directory: String, value: String, ttl: Duration? = nil
    ) async throws(KVClientError) -> KeysResponse {
        var request = keys("POST", directory)
        request.form = Self.form(value, ttl)
        return try await perform(request).response
    }

    /// Creates a directory and any missing parent directories.
    ///
    /// - Parameter replacesKey: whether the directory may replace an existing key.
    @discardableResult
    public func createDirectory(
        _ path: String, ttl: Duration? = nil, replacesKey: Bool = false
    ) async throws(KVClientError) -> KeysResponse {
        try await put(path, nil, ttl) { fields in
            fields.add("dir", "true")
            if !replacesKey { fields.add("prevExist", "false") }
        }
    }

    /// Sets the TTL of a directory, which expires with all its contents. Nil removes the TTL.
    @discardableResult
    public func updateDirectory(
        _ path: String, ttl: Duration?
    ) async throws(KVClientError) -> KeysResponse {
        try await put(path, nil, ttl) { fields in
            fields.add("dir", "true")
            fields.add("prevExist", "true")
        }
    }

    /// Deletes a key.
    ///
    /// - Parameter expected: a condition that the key must meet. The call throws
    ///   ``EtcdError/Code/compareFailed`` if it does not.
    @discardableResult
    public func delete(
        _ key: String, if expected: Comparison? = nil
    ) async throws(KVClientError) -> KeysResponse {
        try expected?.check()
        var request = keys("DELETE", key)
        expected?.add(to: &request.query)
        return try await perform(request).response
    }

    /// Deletes a directory. It must be empty unless `recursive` is true.
    @discardableResult
    public func deleteDirectory(
        _ path: String, recursive: Bool = false
    ) async throws(KVClientError) -> KeysResponse {
        var request = keys("DELETE", path)
        request.query.add(recursive ? "recursive" : "dir", "true")
        return try await perform(request).response
    }

    private func put(
        _ key: String, _ value: String?, _ ttl: Duration?,
        _ conditions: (inout FormFields) -> Void = { _ in }
    ) async throws(KVClientError) -> KeysResponse {
        var request = keys("PUT", key)
        var form = Self.form(value, ttl)
        conditions(&form)
        request.form = form
        return try await perform(request).response
    }

    private static func form(_ value: String?, _ ttl: Duration?) -> FormFields {
        var form = FormFields()
        if let value { form.add("value", value) }
        // A fraction counts as a whole second: a TTL of 0 would delete the key at once.
        if let (seconds, fraction) = ttl?.components {
            form.add("ttl", seconds + (fraction > 0 ? 1 : 0))
        }
        return form
    }
}

extension KVClient {
    /// A condition that a key must meet for a write to succeed.
    public enum Comparison: Sendable, Hashable {
        /// The key has this value, which must not be empty.
        case value(String)
        /// The key's ``Node/modifiedIndex`` equals this index, which must not be 0.
        case modifiedIndex(UInt64)

        /// Servers treat the index 0 as no condition, and would write unconditionally.
        func check() throws(KVClientError) {
            guard self == .modifiedIndex(0) else { return }
            throw .configuration("no key has the index 0, so it cannot be a condition")
        }

        func add(to fields: inout FormFields) {
            switch self {
            case .value(let value): fields.add("prevValue", value)
            case .modifiedIndex(let index): fields.add("prevIndex", index)
            }
        }
    }
}

extension KVClient {
    func keys(_ method: String, _ key: String) -> APIRequest {
        let path = PercentEncoding.canonicalPath(Array(key.utf8))
        return APIRequest(method, path: "/v2/keys" + PercentEncoding.path(path))
    }

    func perform(
        _ request: APIRequest
    ) async throws(KVClientError) -> (response: KeysResponse, next: String?) {
        let answer = try await send(request)
        guard answer.status < 300 else { throw refusal(answer) }
        guard let body = KeysBody(answer.body) else { throw notEtcd() }
        let index = answer.headers["X-Etcd-Index"].flatMap { UInt64($0) } ?? body.node.modifiedIndex
        let response = KeysResponse(
            action: body.action, node: body.node, previousNode: body.prevNode, storeIndex: index)
        return (response, body.next)
    }

    func refusal(_ answer: HTTPAnswer) -> KVClientError {
        if let error = JSON.decode(EtcdError.self, answer.body) { return .etcd(error) }
        if let body = JSON.decode(RefusalBody.self, answer.body) {
            return .refused(status: answer.status, message: body.message)
        }
        guard answer.status != 404 else { return notEtcd() }
        // kvd responds with a plain-text error when a TLS port receives plain HTTP.
        let isText = answer.headers["Content-Type"]?.hasPrefix("text/plain") == true
        let text = isText ? String(decoding: answer.body.prefix(200), as: UTF8.self) : ""
        return .refused(status: answer.status, message: text)
    }

    func notEtcd() -> KVClientError {
        .notEtcd(EndpointFailure(members.inOrder[0], "the answer is not one of the v2 API"))
    }
}
