extension KVClient {
    /// A user of the cluster and its roles.
    public struct User: Equatable, Sendable {
        public let name: String
        public let roles: [String]

        package init(name: String, roles: [String]) { (self.name, self.roles) = (name, roles) }
    }

    /// A role and its read and write permissions. Each is a key, or a prefix that ends in `*`.
    public struct Role: Equatable, Sendable {
        public let name: String
        public let readable: [String]
        public let writable: [String]

        package init(name: String, readable: [String], writable: [String]) {
            (self.name, self.readable, self.writable) = (name, readable, writable)
        }
    }
}

/// Users and roles. With auth turned on, these calls need a user with the role `root`.
extension KVClient {
    public func isAuthEnabled() async throws(KVClientError) -> Bool {
        struct Body: Decodable { var enabled: Bool }
        return try await decoded(Body.self, APIRequest(path: "/v2/auth/enable")).enabled
    }

    /// Turns auth on. There must be a user `root`.
    public func enableAuth() async throws(KVClientError) {
        try await expectSuccess(APIRequest("PUT", path: "/v2/auth/enable"))
    }

    public func disableAuth() async throws(KVClientError) {
        try await expectSuccess(APIRequest("DELETE", path: "/v2/auth/enable"))
    }

    public func listUsers() async throws(KVClientError) -> [User] {
        struct Body: Decodable { var users: [UserBody]? }
        let body = try await decoded(Body.self, APIRequest(path: "/v2/auth/users"))
        return (body.users ?? []).map(\.user)
    }

    public func user(_ name: String) async throws(KVClientError) -> User {
        try await decoded(UserBody.self, APIRequest(path: Self.path("users", name))).user
    }

    public func createUser(_ name: String, password: String) async throws(KVClientError) {
        try await change("users", name, UserChange(user: name, password: password))
    }

    public func setPassword(_ password: String, of user: String) async throws(KVClientError) {
        try await change("users", user, UserChange(user: user, password: password))
    }

    public func deleteUser(_ name: String) async throws(KVClientError) {
        try await expectSuccess(APIRequest("DELETE", path: Self.path("users", name)))
    }

    public func grant(_ roles: [String], to user: String) async throws(KVClientError) {
        try await change("users", user, UserChange(user: user, grant: roles))
    }

    public func revoke(_ roles: [String], from user: String) async throws(KVClientError) {
        try await change("users", user, UserChange(user: user, revoke: roles))
    }

    public func listRoles() async throws(KVClientError) -> [Role] {
        struct Body: Decodable { var roles: [RoleBody]? }
        let body = try await decoded(Body.self, APIRequest(path: "/v2/auth/roles"))
        return (body.roles ?? []).map(\.value)
    }

    public func role(_ name: String) async throws(KVClientError) -> Role {
        try await decoded(RoleBody.self, APIRequest(path: Self.path("roles", name))).value
    }

    public func createRole(_ name: String) async throws(KVClientError) {
        try await change("roles", name, RoleBody(role: name))
    }

    public func deleteRole(_ name: String) async throws(KVClientError) {
        try await expectSuccess(APIRequest("DELETE", path: Self.path("roles", name)))
    }

    /// Adds read or write permissions to a role.
    public func grant(
        read: [String] = [], write: [String] = [], to role: String
    ) async throws(KVClientError) {
        let permissions = RoleBody.Permissions(read, write)
        try await change("roles", role, RoleBody(role: role, grant: permissions))
    }

    public func revoke(
        read: [String] = [], write: [String] = [], from role: String
    ) async throws(KVClientError) {
        let permissions = RoleBody.Permissions(read, write)
        try await change("roles", role, RoleBody(role: role, revoke: permissions))
    }

    private static func path(_ kind: String, _ name: String) -> String {
        "/v2/auth/\(kind)/" + PercentEncoding.path(name.utf8)
    }

    private func change(
        _ kind: String, _ name: String, _ body: some Encodable
    ) async throws(KVClientError) {
        var request = APIRequest("PUT", path: Self.path(kind, name))
        request.json = try Self.encoded(body)
        try await expectSuccess(request)
    }
}

private struct UserChange: Encodable {
    var user: String
    var password: String?
    var grant: [String]?
    var revoke: [String]?
}

/// A user as the API shows it: with its roles in full, or with their names only.
private struct UserBody: Decodable {
    let user: KVClient.User

    private enum CodingKeys: String, CodingKey { case user, roles }

    init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        let name = try fields.decode(String.self, forKey: .user)
        let names = try? fields.decodeIfPresent([String].self, forKey: .roles)
        let whole = try? fields.decodeIfPresent([RoleBody].self, forKey: .roles)
        user = KVClient.User(name: name, roles: names ?? whole?.map(\.role) ?? [])
    }
}

private struct RoleBody: Codable {
    struct Permissions: Codable {
        struct Patterns: Codable {
            var read: [String]?
            var write: [String]?
        }
        var kv: Patterns

        init(_ read: [String], _ write: [String]) { kv = Patterns(read: read, write: write) }
    }

    var role: String
    var permissions: Permissions?
    var grant: Permissions?
    var revoke: Permissions?

    var value: KVClient.Role {
        KVClient.Role(
            name: role, readable: permissions?.kv.read ?? [],
            writable: permissions?.kv.write ?? [])
    }
}
