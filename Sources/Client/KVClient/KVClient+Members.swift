internal import Foundation

extension KVClient {
    /// Returns the members of the cluster, sorted by id.
    public func listMembers() async throws(KVClientError) -> [Member] {
        struct Body: Decodable { var members: [Member] }
        return try await decoded(Body.self, APIRequest(path: "/v2/members")).members
    }

    /// Returns the id of the cluster; nil if the response has none.
    package func clusterID() async throws(KVClientError) -> String? {
        try await send(APIRequest(path: "/v2/members")).headers["X-Etcd-Cluster-Id"]
    }

    /// Returns the leader; nil during an election.
    public func leader() async throws(KVClientError) -> Member? {
        do throws(KVClientError) {
            return try await decoded(Member.self, APIRequest(path: "/v2/members/leader"))
        } catch {
            // During an election every member answers 503.
            if case .unreachable(let failures) = error,
                failures.contains(where: { $0.reason == "During election" })
            {
                return nil
            }
            throw error
        }
    }

    /// Adds a member, which then has to be started with these peer URLs.
    ///
    /// Start each new member before you add the next, because etcd counts it towards the quorum
    /// immediately.
    @discardableResult
    public func addMember(peerURLs: [String]) async throws(KVClientError) -> Member {
        try await decoded(Member.self, try changing("POST", "", PeerURLs(peerURLs: peerURLs)))
    }

    /// Changes the peer URLs of a member.
    public func updateMember(id: String, peerURLs: [String]) async throws(KVClientError) {
        try await expectSuccess(
            try changing("PUT", "/" + PercentEncoding.path(id.utf8), PeerURLs(peerURLs: peerURLs)))
    }

    /// Removes a member, which then stops.
    public func removeMember(id: String) async throws(KVClientError) {
        try await removeMember(id: id, force: false)
    }

    /// Removes a member, which then stops.
    ///
    /// - Parameter force: whether kvd removes it even if the others that it reaches are no quorum.
    public func removeMember(id: String, force: Bool) async throws(KVClientError) {
        var request = APIRequest("DELETE", path: "/v2/members/" + PercentEncoding.path(id.utf8))
        if force { request.json = Array(#"{"force":true}"#.utf8) }
        try await expectSuccess(request)
    }

    private struct PeerURLs: Encodable { var peerURLs: [String] }

    private func changing(
        _ method: String, _ path: String, _ body: PeerURLs
    ) throws(KVClientError) -> APIRequest {
        var request = APIRequest(method, path: "/v2/members" + path)
        request.json = try Self.encoded(body)
        return request
    }
}

extension KVClient {
    func decoded<Body: Decodable>(
        _: Body.Type, _ request: APIRequest
    ) async throws(KVClientError) -> Body {
        let answer = try await send(request)
        guard answer.status < 300 else { throw refusal(answer) }
        guard let body = JSON.decode(Body.self, answer.body) else { throw notEtcd() }
        return body
    }

    func expectSuccess(_ request: APIRequest) async throws(KVClientError) {
        let answer = try await send(request)
        guard answer.status < 300 else { throw refusal(answer) }
        // A gateway can send a page of its own with status 200.
        guard answer.body.isEmpty || answer.headers["X-Etcd-Cluster-Id"] != nil else {
            throw notEtcd()
        }
    }

    static func encoded(_ body: some Encodable) throws(KVClientError) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = .withoutEscapingSlashes
        do { return Array(try encoder.encode(body)) } catch {
            throw .configuration("cannot be written as JSON: \(error)")
        }
    }
}
