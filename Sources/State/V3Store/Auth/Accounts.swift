internal import V3Model

/// A user, with the rights that its roles add up to.
struct Account: Sendable {
    var user: User
    /// The index of the entry that set the password. Earlier logins are void.
    var passwordIndex: UInt64 = 0
    /// The table's revision after that entry, or that of a later snapshot. Members differ in it, so
    /// applying must not use it.
    var passwordRevision: UInt64 = 0
    fileprivate(set) var isRoot = false
    fileprivate(set) var readable = Rights()
    fileprivate(set) var writable = Rights()

    init(_ user: User, passwordIndex: UInt64 = 0) {
        (self.user, self.passwordIndex) = (user, passwordIndex)
    }

    var hasPassword: Bool { user.options?.noPassword != true }

    func holds(_ role: Name) -> Bool { user.roles.contains { Name($0) == role } }
}

/// The users and roles. Each change keeps the rights of the users and the hash up to date.
struct Accounts: Sendable {
    private(set) var users: [Name: Account] = [:]
    private(set) var roles: [Name: Role] = [:]
    private var covers: [Name: (readable: KeyCover, writable: KeyCover)] = [:]
    /// The sum of the hashes of all users and roles.
    private(set) var hash: UInt64 = 0

    /// - Parameter account: nil deletes the user.
    mutating func setUser(_ name: Name, to account: Account?) {
        if let old = users[name] { hash &-= Self.hash(of: old) }
        if let account { hash &+= Self.hash(of: account) }
        users[name] = account.map(withRights)
    }

    /// - Parameter role: nil deletes the role, and takes it from all users.
    mutating func setRole(_ name: Name, to role: Role?) {
        if let old = roles[name] { hash &-= Self.hash(of: old) }
        if let role { hash &+= Self.hash(of: role) }
        roles[name] = role
        covers[name] = role.map { (Self.cover(of: $0, .read), Self.cover(of: $0, .write)) }
        for (holder, var account) in users.filter({ $0.value.holds(name) }) {
            if role == nil { account.user.roles.removeAll { Name($0) == name } }
            setUser(holder, to: account)
        }
    }

    private static func cover(of role: Role, _ access: Permission.Access) -> KeyCover {
        KeyCover(
            role.keyPermission.filter { $0.permType == access || $0.permType == .readWrite }
                .map(\.range))
    }

    private func withRights(_ account: Account) -> Account {
        let held = account.user.roles.compactMap { covers[Name($0)] }
        var account = account
        account.readable.covers = held.map(\.readable)
        account.writable.covers = held.map(\.writable)
        account.isRoot = account.holds(.root)
        return account
    }

    // MARK: - Hashes

    // Snapshots contain the hash, and members compare it. It is FNV-1a of a tag and the encoding.

    /// Leaves the password out: each member of an etcd 3.4 hashed it with a salt of its own.
    private static func hash(of account: Account) -> UInt64 {
        let user = User(name: account.user.name, roles: account.user.roles)
        return hash([account.hasPassword ? 1 : 2] + user.encoded())
    }

    /// Ignores the order of the permissions, which etcd leaves open for equal keys.
    private static func hash(of role: Role) -> UInt64 {
        role.keyPermission.reduce(hash([3] + role.name)) {
            $0 &+ hash([4] + Role(name: role.name, keyPermission: [$1]).encoded())
        }
    }

    static func hash(_ bytes: [UInt8]) -> UInt64 {
        bytes.reduce(0xcbf2_9ce4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
    }
}
