/// etcd 2.3's users, roles and permissions, as values and functions without I/O.
///
/// The replicated store holds the state in etcd's own format, so kvd reads the users of an etcd
/// data dir, and an etcd in the same cluster reads kvd's:
///
///     /2/enabled        true | false
///     /2/users/NAME     {"user":"u","password":"$2a$10$…","roles":["r"]}
///     /2/roles/NAME     {"role":"r","permissions":{"kv":{"read":["/a/*"],"write":null}}}
///
/// How a request is checked:
///
///     Authorization ─▶ BasicCredentials ─▶ CredentialCache ── known ──▶ Identity
///                                               │ unknown                  │
///                                               ▼                          ▼
///                                     PasswordHash (slow, elsewhere)   AuthDirectory.allows
///                                                                          │ KeyPattern
///                                                                          ▼
///                                                                   allowed, denied, unreadable
///
/// How users and roles change: `AuthChange` is the client's request. `AuthPlan` turns it into the
/// commands to propose, given the current store. Each command compares with the index that the plan
/// was made from, so concurrent changes are not lost: the later one is planned again.
///
/// Names, keys and patterns are bytes throughout. Swift compares strings by canonical equivalence,
/// which would make two names with different bytes equal.
///
/// The directory and the cache belong to the client port's event loop. The target `Passwords` has
/// the cache and the hashing. Source: `docs/reference/client-api.md` §11.
package enum V2Auth {
    /// The root of the auth entries in the store.
    package static let root = Array("/2".utf8)
    static let enabledPath = Array("/2/enabled".utf8)
    static let usersPath = Array("/2/users".utf8)
    static let rolesPath = Array("/2/roles".utf8)

    /// The user that must exist before auth can be enabled, and the role with all permissions.
    package static let rootName = Array("root".utf8)
    /// The role of requests without credentials.
    package static let guestName = Array("guest".utf8)

    /// Whether a name is a single path component. No user or role has any other name.
    static func isComponent(_ name: [UInt8]) -> Bool {
        let (slash, dot) = (UInt8(ascii: "/"), UInt8(ascii: "."))
        return !name.isEmpty && name != [dot] && name != [dot, dot] && !name.contains(slash)
    }
}
