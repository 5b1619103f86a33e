/// Lists of key patterns, as stored. nil and empty lists differ, because etcd's answers show them
/// differently.
package struct Permissions: Equatable, Sendable {
    package var read: [[UInt8]]?
    package var write: [[UInt8]]?

    package init(read: [[UInt8]]? = nil, write: [[UInt8]]? = nil) {
        (self.read, self.write) = (read, write)
    }

    var isEmpty: Bool { (read ?? []).isEmpty && (write ?? []).isEmpty }

    static let everything = Permissions(read: [Array("/*".utf8)], write: [Array("/*".utf8)])
}

/// A role, as stored and as clients send it.
package struct Role: Equatable, Sendable {
    package var name: [UInt8]
    package var permissions = Permissions()
    /// Only in requests. A request that grants and revokes nothing creates the role, and these
    /// fields are stored with it.
    package var grant: Permissions?
    package var revoke: Permissions?

    package init(
        name: [UInt8], permissions: Permissions = Permissions(), grant: Permissions? = nil,
        revoke: Permissions? = nil
    ) {
        (self.name, self.permissions) = (name, permissions)
        (self.grant, self.revoke) = (grant, revoke)
    }

    /// The built-in role. It is not in the store.
    static let root = Role(name: V2Auth.rootName, permissions: .everything)
    /// The role that enabling auth creates if there is no guest role.
    static let guest = Role(name: V2Auth.guestName, permissions: .everything)

    /// Whether a request creates a role rather than changes one.
    var createsRole: Bool { (grant?.isEmpty ?? true) && (revoke?.isEmpty ?? true) }

    /// Returns this role with the request's grants and revocations.
    func changed(by request: Role) throws(AuthError) -> Role {
        var new = Role(name: name)
        new.permissions.read = try Self.changed(
            permissions.read, grant: request.grant?.read, revoke: request.revoke?.read, "read")
        new.permissions.write = try Self.changed(
            permissions.write, grant: request.grant?.write, revoke: request.revoke?.write, "write")
        // The new lists are sorted and never nil. A role that is stored in another form counts as
        // changed for that reason alone, as in etcd.
        guard new != self else { throw .roleUnchanged }
        return new
    }

    private static func changed(
        _ old: [[UInt8]]?, grant: [[UInt8]]?, revoke: [[UInt8]]?, _ kind: String
    ) throws(AuthError) -> [[UInt8]] {
        var patterns = Set(old ?? [])
        for pattern in grant ?? [] {
            guard patterns.insert(pattern).inserted else {
                throw .conflict("Granting duplicate \(kind) permission ", pattern)
            }
        }
        for pattern in revoke ?? [] { patterns.remove(pattern) }
        return patterns.sorted { $0.lexicographicallyPrecedes($1) }
    }
}
