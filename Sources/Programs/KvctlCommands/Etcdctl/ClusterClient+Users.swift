internal import KVClient

/// The users API. Its bodies have all of Go's fields, as `--debug` shows them.
extension ClusterClient {
    struct RoleBody: Decodable, Equatable {
        struct Permissions: Decodable, Equatable {
            struct Patterns: Decodable, Equatable {
                var read: [String]?
                var write: [String]?
            }
            var kv: Patterns?
        }
        var role: String?
        var permissions: Permissions?
    }

    struct UserBody: Decodable {
        var user: String?
        var roles: [String]

        private enum CodingKeys: String, CodingKey { case user, roles }

        init(from decoder: any Decoder) throws {
            let fields = try decoder.container(keyedBy: CodingKeys.self)
            user = try fields.decodeIfPresent(String.self, forKey: .user)
            if let names = try? fields.decodeIfPresent([String].self, forKey: .roles) {
                roles = names
            } else {
                let whole = try fields.decodeIfPresent([RoleBody].self, forKey: .roles) ?? []
                // etcdctl decodes the list twice, and the first pass leaves an empty name for each
                // role. These names print as spaces.
                roles = whole.map { _ in "" } + whole.map { $0.role ?? "" }
            }
        }
    }

    enum AuthKind: String { case users, roles }

    func list(
        _ kind: AuthKind, until deadline: ContinuousClock.Instant
    ) async throws(ClusterError) -> [String] {
        struct Body: Decodable {
            var users: [UserBody]?
            var roles: [RoleBody]?
        }
        var request = ClusterRequest("GET", "/v2/auth/\(kind.rawValue)")
        request.contentType = "application/json"
        let answer = try await perform(request, until: deadline)
        if answer.status != 200, kind == .users {
            throw ClusterError(try message(answer))
        }
        try expect(answer, 200)
        let body = try decode(Body.self, answer)
        return body.users?.map { $0.user ?? "" } ?? body.roles?.map { $0.role ?? "" } ?? []
    }

    func user(
        _ name: String, until deadline: ContinuousClock.Instant
    ) async throws(ClusterError) -> UserBody {
        try decode(UserBody.self, try await auth("GET", .users, name, nil, 200, until: deadline))
    }

    func role(
        _ name: String, until deadline: ContinuousClock.Instant
    ) async throws(ClusterError) -> RoleBody {
        try decode(RoleBody.self, try await auth("GET", .roles, name, nil, 200, until: deadline))
    }

    /// Sends a request about one user or role.
    ///
    /// - Parameter body: the JSON body; nil if there is none.
    @discardableResult
    func auth(
        _ method: String, _ kind: AuthKind, _ name: String, _ body: String?, _ statuses: Int...,
        until deadline: ContinuousClock.Instant
    ) async throws(ClusterError) -> HTTPAnswer {
        var request = ClusterRequest(method, "/v2/auth/\(kind.rawValue)/\(name)")
        if let body { (request.body, request.contentType) = (body, "application/json") }
        return try await checked(request, statuses, until: deadline)
    }

    func turnAuth(
        on isOn: Bool, until deadline: ContinuousClock.Instant
    ) async throws(ClusterError) {
        let request = ClusterRequest(isOn ? "PUT" : "DELETE", "/v2/auth/enable")
        _ = try await checked(request, [200, 201], until: deadline)
    }

    private func checked(
        _ request: ClusterRequest, _ statuses: [Int], until deadline: ContinuousClock.Instant
    ) async throws(ClusterError) -> HTTPAnswer {
        let answer = try await perform(request, until: deadline)
        guard statuses.contains(answer.status) else {
            throw ClusterError(try message(answer))
        }
        return answer
    }
}
