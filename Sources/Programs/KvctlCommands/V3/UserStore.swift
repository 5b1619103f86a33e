internal import KVClient

/// The users and roles of one API.
protocol UserStore {
    func isAuthEnabled() async throws -> Bool
    func enableAuth() async throws
    func disableAuth() async throws
    func listUsers() async throws -> [KVClient.User]
    func user(_ name: String) async throws -> KVClient.User
    func createUser(_ name: String, password: String) async throws
    func setPassword(_ password: String, of user: String) async throws
    func deleteUser(_ name: String) async throws
    func grant(_ roles: [String], to user: String) async throws
    func revoke(_ roles: [String], from user: String) async throws
    func listRoles() async throws -> [KVClient.Role]
    func role(_ name: String) async throws -> KVClient.Role
    func createRole(_ name: String) async throws
    func deleteRole(_ name: String) async throws
    func grant(read: [String], write: [String], to role: String) async throws
    func revoke(read: [String], write: [String], from role: String) async throws
}

extension KVClient: UserStore {}

extension ConnectionOptions {
    func users() throws -> any UserStore { isV3 ? V3Users(v3: try client().v3) : try client() }
}

/// The users of v3, with the patterns of v2: a key, or a prefix that ends in `*`.
private struct V3Users: UserStore {
    let v3: KVClient.V3

    /// With auth on, v3 refuses a caller without a name, which is the answer too.
    func isAuthEnabled() async throws -> Bool {
        do throws(V3ClientError) { return try await v3.isAuthEnabled() } catch {
            guard error.status == .userNameEmpty else { throw error }
            return true
        }
    }

    func enableAuth() async throws { try await v3.enableAuth() }
    func disableAuth() async throws { try await v3.disableAuth() }
    func deleteUser(_ name: String) async throws { try await v3.deleteUser(name) }
    func createRole(_ name: String) async throws { try await v3.createRole(name) }
    func deleteRole(_ name: String) async throws { try await v3.deleteRole(name) }

    func listUsers() async throws -> [KVClient.User] {
        var users: [KVClient.User] = []
        for name in try await v3.listUsers() { users.append(try await user(name)) }
        return users
    }

    func user(_ name: String) async throws -> KVClient.User {
        KVClient.User(name: name, roles: try await v3.roles(of: name))
    }

    /// As in v2, the user root gets the role root.
    func createUser(_ name: String, password: String) async throws {
        try await v3.createUser(name, password: password)
        if name == "root" { try await v3.grant(role: name, to: name) }
    }

    func setPassword(_ password: String, of user: String) async throws {
        try await v3.setPassword(password, of: user)
    }

    func grant(_ roles: [String], to user: String) async throws {
        for role in roles { try await v3.grant(role: role, to: user) }
    }

    func revoke(_ roles: [String], from user: String) async throws {
        for role in roles { try await v3.revoke(role: role, from: user) }
    }

    func listRoles() async throws -> [KVClient.Role] {
        var roles: [KVClient.Role] = []
        for name in try await v3.listRoles() { roles.append(try await role(name)) }
        return roles
    }

    func role(_ name: String) async throws -> KVClient.Role {
        let all = try await v3.permissions(of: name)
        return KVClient.Role(
            name: name, readable: all.filter { $0.access != .write }.map { Self.pattern($0.keys) },
            writable: all.filter { $0.access != .read }.map { Self.pattern($0.keys) })
    }

    func grant(read: [String], write: [String], to role: String) async throws {
        try await change(role, read: read, write: write, to: true)
    }

    func revoke(read: [String], write: [String], from role: String) async throws {
        try await change(role, read: read, write: write, to: false)
    }

    /// v3 has one permission for a range, so the right that is not named has to be carried over.
    private func change(_ role: String, read: [String], write: [String], to isAllowed: Bool)
        async throws
    {
        for pattern in Set(read + write).sorted() {
            // Each grant can change their order.
            let present = try await v3.permissions(of: role)
            let shown = present.first { Self.pattern($0.keys) == pattern }?.keys
            let keys: KVClient.V3.Keys =
                shown
                ?? (pattern.hasSuffix("*")
                    ? .prefix(ByteString(pattern.utf8.dropLast())) : .key(ByteString(pattern)))
            let old = present.filter { $0.keys == keys }.map(\.access)
            let mayRead = read.contains(pattern) ? isAllowed : old.contains { $0 != .write }
            let mayWrite = write.contains(pattern) ? isAllowed : old.contains { $0 != .read }
            // A grant replaces only the first permission that begins at its key.
            let isReplaced =
                old.count == 1 && present.first { $0.keys.key == keys.key }?.keys == keys
            if !isAllowed, !isReplaced || !(mayRead || mayWrite) {
                try await v3.revokePermission(for: keys, from: role)
            }
            guard mayRead || mayWrite else { continue }
            try await v3.grant(
                .init(mayRead && mayWrite ? .readWrite : mayRead ? .read : .write, keys), to: role)
        }
    }

    private static func pattern(_ keys: KVClient.V3.Keys) -> String {
        if keys == .all { return "*" }
        if keys == .key(keys.key) { return keys.key.description }
        if keys == .prefix(keys.key) { return "\(keys.key)*" }
        return "[\(keys.key),\(keys.rangeEnd.bytes == [0] ? "" : keys.rangeEnd.description))"
    }
}
