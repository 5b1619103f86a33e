internal import Passwords
package import V3Model

/// Decides what a command changes, and refuses it where etcd does, in etcd's order.
struct ChangeRules {
    enum Change {
        case nothing, enable, disable
        case login(Login)
        /// nil deletes.
        case user(Name, Account?)
        case role(Name, Role?)
    }

    let isEnabled: Bool
    let index: UInt64
    /// See `PermissionOrder`.
    let sortsAsEtcd: Bool

    func change(for command: AuthCommand, _ accounts: Accounts) throws(V3Error) -> Change {
        switch command {
        case .enable: try enable(accounts)
        case .disable: isEnabled ? .disable : .nothing
        case .authenticate(let request): try logIn(request, accounts)
        case .userAdd(let request): try addUser(request, accounts)
        case .userDelete(let request): try deleteUser(Name(request.name), accounts)
        case .userChangePassword(let request): try changePassword(request, accounts)
        case .userGrantRole(let request): try grantRole(request, accounts)
        case .userRevokeRole(let request): try revokeRole(request, accounts)
        case .roleAdd(let request): try addRole(Name(request.name), accounts)
        case .roleDelete(let request): try deleteRole(Name(request.role), accounts)
        case .roleGrantPermission(let request): try grantPermission(request, accounts)
        case .roleRevokePermission(let request): try revokePermission(request, accounts)
        }
    }

    private func enable(_ accounts: Accounts) throws(V3Error) -> Change {
        if isEnabled { return .nothing }
        guard let root = accounts.users[.root] else { throw .rootUserMissing }
        guard root.isRoot else { throw .rootRoleMissing }
        return .enable
    }

    private func logIn(
        _ request: InternalAuthenticateRequest, _ accounts: Accounts
    ) throws(V3Error) -> Change {
        guard isEnabled else { throw .authNotEnabled }
        guard accounts.users[Name(request.name)]?.hasPassword == true else { throw .authFailed }
        return .login(Login(index: index, username: request.name, proof: request.simpleToken))
    }

    // MARK: - Users

    private func addUser(
        _ request: AuthUserAddRequest, _ accounts: Accounts
    ) throws(V3Error) -> Change {
        let name = Name(request.name)
        guard !request.name.isEmpty else { throw .userNameEmpty }
        guard accounts.users[name] == nil else { throw .userExists }
        let user = User(name: request.name.exactBytes, options: request.options ?? .init())
        var account = Account(user, passwordIndex: index)
        if account.hasPassword {
            account.user.password = try hash(request.password, request.hashedPassword, of: name)
        }
        return .user(name, account)
    }

    private func deleteUser(_ name: Name, _ accounts: Accounts) throws(V3Error) -> Change {
        if isEnabled, name == .root { throw .invalidAuthManagement }
        guard accounts.users[name] != nil else { throw .userNotFound }
        return .user(name, nil)
    }

    private func changePassword(
        _ request: AuthUserChangePasswordRequest, _ accounts: Accounts
    ) throws(V3Error) -> Change {
        let name = Name(request.name)
        guard var account = accounts.users[name] else { throw .userNotFound }
        if account.hasPassword {
            account.user.password = try hash(request.password, request.hashedPassword, of: name)
        }
        account.passwordIndex = index
        return .user(name, account)
    }

    /// - Parameters:
    ///   - clear: only entries of etcd 3.4 have it. The salt depends on the entry alone, so a
    ///     second replay gives the same hash.
    ///   - hashed: a bcrypt hash in base64.
    private func hash(_ clear: String, _ hashed: String, of name: Name) throws(V3Error) -> [UInt8] {
        if hashed.isEmpty, !clear.isEmpty {
            let salt = UInt128(Accounts.hash(name.text.exactBytes)) << 64 | UInt128(index)
            // No password matches an empty hash.
            return PasswordHash.make(clear.exactBytes, salt: salt) ?? []
        }
        guard let hash = Base64Text.standard.decode(hashed.utf8) else { throw .userHasNoPassword }
        return hash
    }

    private func grantRole(
        _ request: AuthUserGrantRoleRequest, _ accounts: Accounts
    ) throws(V3Error) -> Change {
        let (name, role) = (Name(request.user), Name(request.role))
        guard var account = accounts.users[name] else { throw .userNotFound }
        guard role == .root || accounts.roles[role] != nil else { throw .roleNotFound }
        if account.holds(role) { return .nothing }
        account.user.roles.append(role.text)
        account.user.roles.sort { Name($0) < Name($1) }
        return .user(name, account)
    }

    private func revokeRole(
        _ request: AuthUserRevokeRoleRequest, _ accounts: Accounts
    ) throws(V3Error) -> Change {
        let (name, role) = (Name(request.name), Name(request.role))
        if isEnabled, name == .root, role == .root { throw .invalidAuthManagement }
        guard var account = accounts.users[name] else { throw .userNotFound }
        guard account.holds(role) else { throw .roleNotGranted }
        account.user.roles.removeAll { Name($0) == role }
        return .user(name, account)
    }

    // MARK: - Roles

    private func addRole(_ name: Name, _ accounts: Accounts) throws(V3Error) -> Change {
        guard !name.text.isEmpty else { throw .roleNameEmpty }
        guard accounts.roles[name] == nil else { throw .roleExists }
        return .role(name, Role(name: name.text.exactBytes))
    }

    private func deleteRole(_ name: Name, _ accounts: Accounts) throws(V3Error) -> Change {
        if isEnabled, name == .root { throw .invalidAuthManagement }
        guard accounts.roles[name] != nil else { throw .roleNotFound }
        return .role(name, nil)
    }

    private func grantPermission(
        _ request: AuthRoleGrantPermissionRequest, _ accounts: Accounts
    ) throws(V3Error) -> Change {
        guard let new = request.perm else { throw .permissionNotGiven }
        guard !new.key.isEmpty, !new.range.isEmpty else { throw .invalidAuthManagement }
        let name = Name(request.name)
        guard var role = accounts.roles[name] else { throw .roleNotFound }
        let old = role.keyPermission
        // etcd looks only at the first permission with this key.
        if let first = old.firstIndex(where: { $0.key == new.key }), old[first].range == new.range {
            role.keyPermission[first] = new
        } else if sortsAsEtcd, PermissionOrder.unstableCounts.contains(old.count + 1) {
            role.keyPermission = PermissionOrder.sorted(old + [new])
        } else {
            let next = old.firstIndex { new.key.lexicographicallyPrecedes($0.key) }
            role.keyPermission.insert(new, at: next ?? old.count)
        }
        return .role(name, role)
    }

    private func revokePermission(
        _ request: AuthRoleRevokePermissionRequest, _ accounts: Accounts
    ) throws(V3Error) -> Change {
        let (name, range) = (Name(request.role), KeyRange(key: request.key, end: request.rangeEnd))
        guard var role = accounts.roles[name] else { throw .roleNotFound }
        guard role.keyPermission.contains(where: { $0.range == range }) else {
            throw .permissionNotGranted
        }
        role.keyPermission.removeAll { $0.range == range }
        return .role(name, role)
    }
}

extension V3Error {
    package static let userHasNoPassword = V3Error(
        code: 2, message: "auth: authentication failed, password was given for no password user")
}
