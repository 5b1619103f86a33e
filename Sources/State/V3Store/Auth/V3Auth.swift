internal import V3Model

/// The users, roles and permissions of the v3 API, as a value without I/O.
///
///     AuthCommand ─▶ UserTable.apply ─┬─ Accounts   users and roles; a role has the KeyCover
///                                     │             of its permissions, and a user their Rights
///                                     └─ Logins     the simple tokens that were given out
///
///     V3Command or KeyRange, Caller ─▶ UserTable.authorize ─▶ nothing, or etcd's error
///
/// The checks are those of etcd 3.5.33. While auth is off, each is one test of a flag. The table
/// does not find out who a caller is: the API does, from a token or a certificate.
package enum V3Auth {
    /// The user that must exist while auth is on, and the role with all permissions.
    package static let rootName = "root"
}

/// The name of a user or role. It compares bytes, where `String` would take two spellings of a
/// letter as equal.
struct Name: Hashable, Comparable, Sendable {
    static let root = Name(V3Auth.rootName)

    let text: String

    init(_ text: String) { self.text = text }
    init(_ bytes: [UInt8]) { text = String(exactBytes: bytes) }

    static func == (one: Name, other: Name) -> Bool {
        var (one, other) = (one.text, other.text)
        return one.withUTF8 { one in other.withUTF8 { one.elementsEqual($0) } }
    }

    static func < (one: Name, other: Name) -> Bool {
        one.text.exactBytes.lexicographicallyPrecedes(other.text.exactBytes)
    }

    func hash(into hasher: inout Hasher) {
        var text = text
        text.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
    }
}
