import V3Model
import V3Store

/// A user of v3 that has the role root.
struct V3Root: Equatable {
    let name: [UInt8]
    let passwordHash: [UInt8]

    /// Returns nil if the user is missing or lacks the role.
    init?(_ name: [UInt8], in users: UserTable) {
        let text = String(exactBytes: name)
        guard (try? users.authorizeRoot(Caller(timeless: text))) != nil,
            let hash = users.user(text)?.password
        else { return nil }
        (self.name, passwordHash) = (name, hash)
    }

    /// Whether the user still has the role and the same password.
    func isUnchanged(in users: UserTable) -> Bool { self == V3Root(name, in: users) }
}
