internal import V3Model

// Within `KVClient.V3`, its own types hide those of the messages.
private typealias WirePermission = Permission

extension KVClient.V3 {
    /// The right to read or to write a range of keys.
    public struct Permission: Equatable, Sendable {
        public enum Access: Sendable { case read, write, readWrite }

        public var access: Access
        public var keys: Keys

        public init(_ access: Access, _ keys: Keys) { (self.access, self.keys) = (access, keys) }
    }

    public func isAuthEnabled() async throws(V3ClientError) -> Bool {
        (try await read("auth/status", EmptyMessage()) as AuthStatusResponse).enabled
    }

    /// Needs a user `root` with the role `root`.
    public func enableAuth() async throws(V3ClientError) {
        try await change("auth/enable", EmptyMessage())
    }

    public func disableAuth() async throws(V3ClientError) {
        try await change("auth/disable", EmptyMessage())
        client.v3Token.value = nil
    }

    public func listUsers() async throws(V3ClientError) -> [String] {
        (try await read("auth/user/list", EmptyMessage()) as AuthUserListResponse).users
    }

    public func roles(of user: String) async throws(V3ClientError) -> [String] {
        (try await read("auth/user/get", AuthUserGetRequest(name: user)) as AuthUserGetResponse)
            .roles
    }

    /// - Parameter password: nil for a user who is known only by the name in a certificate.
    public func createUser(_ name: String, password: String?) async throws(V3ClientError) {
        let options = UserAddOptions(noPassword: password == nil)
        try await change(
            "auth/user/add",
            AuthUserAddRequest(name: name, password: password ?? "", options: options))
    }

    public func setPassword(_ password: String, of user: String) async throws(V3ClientError) {
        try await change(
            "auth/user/changepw", AuthUserChangePasswordRequest(name: user, password: password))
    }

    public func deleteUser(_ name: String) async throws(V3ClientError) {
        try await change("auth/user/delete", AuthUserDeleteRequest(name: name))
    }

    public func grant(role: String, to user: String) async throws(V3ClientError) {
        try await change("auth/user/grant", AuthUserGrantRoleRequest(user: user, role: role))
    }

    public func revoke(role: String, from user: String) async throws(V3ClientError) {
        try await change("auth/user/revoke", AuthUserRevokeRoleRequest(name: user, role: role))
    }

    public func listRoles() async throws(V3ClientError) -> [String] {
        (try await read("auth/role/list", EmptyMessage()) as AuthRoleListResponse).roles
    }

    public func permissions(of role: String) async throws(V3ClientError) -> [Permission] {
        let found: AuthRoleGetResponse = try await read(
            "auth/role/get", AuthRoleGetRequest(role: role))
        return found.perm.compactMap { permission in
            switch permission.permType {
            case .read: Permission(.read, Keys(permission.range))
            case .write: Permission(.write, Keys(permission.range))
            case .readWrite: Permission(.readWrite, Keys(permission.range))
            case .unknown: nil
            }
        }
    }

    public func createRole(_ name: String) async throws(V3ClientError) {
        try await change("auth/role/add", AuthRoleAddRequest(name: name))
    }

    public func deleteRole(_ name: String) async throws(V3ClientError) {
        try await change("auth/role/delete", AuthRoleDeleteRequest(role: name))
    }

    /// Replaces a permission of the role for the same keys.
    public func grant(_ permission: Permission, to role: String) async throws(V3ClientError) {
        let access: WirePermission.Access =
            switch permission.access {
            case .read: .read
            case .write: .write
            case .readWrite: .readWrite
            }
        let range = permission.keys.range
        let message = WirePermission(permType: access, key: range.key, rangeEnd: range.end)
        try await change(
            "auth/role/grant", AuthRoleGrantPermissionRequest(name: role, perm: message))
    }

    /// Removes the role's permission for exactly these keys.
    public func revokePermission(for keys: Keys, from role: String) async throws(V3ClientError) {
        let request = AuthRoleRevokePermissionRequest(
            role: role, key: keys.range.key, rangeEnd: keys.range.end)
        try await change("auth/role/revoke", request)
    }
}
