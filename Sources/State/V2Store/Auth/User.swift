/// A user, as stored.
package struct User: Equatable, Sendable {
    package var name: [UInt8]
    /// The result of `PasswordHash.make`.
    package var passwordHash: [UInt8]
    /// Names of roles, which need not exist. nil and empty differ, because etcd's answers do.
    package var roles: [[UInt8]]?

    package init(name: [UInt8], passwordHash: [UInt8], roles: [[UInt8]]? = nil) {
        (self.name, self.passwordHash, self.roles) = (name, passwordHash, roles)
    }

    var isRoot: Bool { roles?.contains(V2Auth.rootName) ?? false }

    /// The user root always has the role root, whatever its entry says.
    var withRootsRole: User {
        guard name == V2Auth.rootName, !isRoot else { return self }
        var user = self
        user.roles = (roles ?? []) + [V2Auth.rootName]
        return user
    }

    /// Returns this user with the request's changes.
    ///
    /// - Parameter newHash: the hash of the request's password, if it has one.
    func changed(by request: UserRequest, newHash: [UInt8]?) throws(AuthError) -> User {
        var names = Set(roles ?? [])
        for role in request.grant ?? [] {
            guard names.insert(role).inserted else {
                throw .conflict("Granting duplicate role ", role, " for user ", name)
            }
        }
        for role in request.revoke ?? [] {
            guard names.remove(role) != nil else {
                throw .conflict("Revoking ungranted role ", role, " for user ", name)
            }
        }
        let new = User(
            name: name, passwordHash: newHash ?? passwordHash,
            roles: names.sorted { $0.lexicographicallyPrecedes($1) })
        // As in `Role`: the new list is sorted and never nil.
        guard new != self else { throw .userUnchanged }
        return new
    }
}

/// A client's request to create or change a user.
package struct UserRequest: Equatable, Sendable {
    package var name: [UInt8]
    package var password: [UInt8] = []
    package var roles: [[UInt8]]?
    package var grant: [[UInt8]]?
    package var revoke: [[UInt8]]?

    package init(
        name: [UInt8], password: [UInt8] = [], roles: [[UInt8]]? = nil, grant: [[UInt8]]? = nil,
        revoke: [[UInt8]]? = nil
    ) {
        (self.name, self.password, self.roles) = (name, password, roles)
        (self.grant, self.revoke) = (grant, revoke)
    }

    var changesRoles: Bool { !(grant ?? []).isEmpty || !(revoke ?? []).isEmpty }
    var hasRoles: Bool { !(roles ?? []).isEmpty }

    func newUser(hash: [UInt8]) -> User {
        User(name: name, passwordHash: hash, roles: roles).withRootsRole
    }
}
