package import V3Model

/// The users and roles of the v3 API, and whether auth is on. A copy costs one reference.
package struct UserTable: Sendable {
    /// A table changes it only while it holds the one reference.
    private final class Content: @unchecked Sendable {
        var accounts: Accounts
        var logins: Logins

        init(_ accounts: Accounts, _ logins: Logins) {
            (self.accounts, self.logins) = (accounts, logins)
        }
    }

    package private(set) var isEnabled: Bool
    /// Counts the changes of users and roles, from 1.
    package private(set) var revision: UInt64
    private var content: Content

    package init() { self.init(isEnabled: false, revision: 1, users: [], roles: []) }

    /// - Parameter revision: 0 counts as 1, as in etcd.
    package init(isEnabled: Bool, revision: UInt64, users: [User], roles: [Role]) {
        var accounts = Accounts()
        for role in roles { accounts.setRole(Name(role.name), to: role) }
        for user in users {
            var account = Account(user)
            account.passwordRevision = revision
            accounts.setUser(Name(user.name), to: account)
        }
        (self.isEnabled, self.revision) = (isEnabled, max(revision, 1))
        content = Content(accounts, Logins())
    }

    /// In the byte order of the names.
    package var users: [User] {
        content.accounts.users.sorted { $0.key < $1.key }.map(\.value.user)
    }
    /// In the byte order of the names.
    package var roles: [Role] { content.accounts.roles.sorted { $0.key < $1.key }.map(\.value) }

    /// Equal on all members at one index. 0 for a table that was never changed.
    package var contentHash: UInt64 {
        content.accounts.hash &+ (revision &- 1) &* 0x9e37_79b9_7f4a_7c15 &+ (isEnabled ? 1 : 0)
    }

    package func user(_ name: String) -> User? { account(name)?.user }
    package func role(_ name: String) -> Role? { content.accounts.roles[Name(name)] }

    func account(_ name: String) -> Account? { content.accounts.users[Name(name)] }

    /// Returns the login in the entry at `index`, unless its user was deleted or got a new password
    /// since.
    package func login(at index: UInt64) -> Login? { content.logins[index].flatMap(unlessVoid) }

    /// Whether the caller has logged in before its user got the present password, or was deleted.
    package func hasNewPassword(since caller: Caller) -> Bool {
        caller.authRevision < revision
            && caller.authRevision < account(caller.username)?.passwordRevision ?? .max
    }

    /// Finds a recent login, for the member that has proposed it.
    package func login(withProof proof: String) -> Login? {
        content.logins.last(withProof: proof).flatMap(unlessVoid)
    }

    /// Also judges a login that the table has dropped for newer ones.
    package func unlessVoid(_ login: Login) -> Login? {
        guard login.index >= content.logins.firstIndex, let account = account(login.username) else {
            return nil
        }
        return account.passwordIndex < login.index ? login : nil
    }

    /// Changes nothing if it throws. The caller has to `authorize` the command first.
    ///
    /// - Parameters:
    ///   - index: of the command's entry in the log.
    ///   - sortsAsEtcd: for an entry that etcds apply, too. Otherwise permissions keep their order.
    ///
    /// - Returns: the number of permissions, roles and users that it has visited, roughly.
    @discardableResult
    package mutating func apply(_ command: AuthCommand, index: UInt64, sortsAsEtcd: Bool = false)
        throws(V3Error) -> Int
    {
        let rules = ChangeRules(isEnabled: isEnabled, index: index, sortsAsEtcd: sortsAsEtcd)
        let change = try rules.change(for: command, content.accounts)
        if !isKnownUniquelyReferenced(&content) {
            content = Content(content.accounts, content.logins)
        }
        switch change {
        case .nothing: break
        case .enable: isEnabled = true
        case .login(let login): content.logins.append(login)
        case .disable:
            (isEnabled, content.logins) = (false, Logins())
            revision &+= 1
        case .user(let name, var account):
            if account?.passwordIndex == index { account?.passwordRevision = revision &+ 1 }
            content.accounts.setUser(name, to: account)
            revision &+= 1
            return account?.user.roles.count ?? 0
        case .role(let name, let role):
            content.accounts.setRole(name, to: role)
            revision &+= 1
            return (role?.keyPermission.count ?? 0) + content.accounts.users.count
        }
        return 0
    }
}
