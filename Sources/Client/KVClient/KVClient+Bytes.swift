/// Values of v2 that need not be UTF-8. The API stores such bytes, but never returns them.
extension KVClient {
    /// Sends a request for one key.
    ///
    /// The body has only the value, in its shortest form. So any value fits that has once fitted
    /// the server's limit.
    package func request(
        _ method: String, key: String, value: [UInt8]? = nil, _ query: [String: String] = [:]
    ) async throws(KVClientError) {
        var request = keys(method, key)
        for (name, text) in query.sorted(by: { $0.key < $1.key }) { request.query.add(name, text) }
        request.encodedForm = value.map { Array("value=".utf8) + PercentEncoding.shortest($0) }
        _ = try await perform(request)
    }
}
