import MemberEngine
import Passwords
import V2Store

/// The rights of clients, as one event loop knows them.
///
/// The engine counts a new revision with each change below `/2` of the store, whichever member it
/// came from. While auth is off, a request costs one comparison of revisions. After a change,
/// decoded users and roles are dropped. Results of hashing passwords stay, because they are bound
/// to a stored hash (`CredentialCache`).
struct AuthGate {
    enum Mode {
        case off, on
        /// The switch is malformed, and all requests are denied.
        case unreadable(AuthError)
    }

    /// The revision at which auth is known to be off, and the keys to be open.
    var openRevision = UInt64.max
    /// The revision of `mode`, `tree` and `directory`.
    var revision = UInt64.max
    /// The revision that open watches were checked for.
    var watchesRevision = UInt64.max
    var mode = Mode.off
    /// It has only users and roles, so a check makes no write copy nodes.
    var tree = Tree()
    var directory = AuthDirectory()
    var cache: CredentialCache
    /// Requests that wait for the check of their credentials. Many connections may send the same
    /// ones.
    var waiting: [CredentialCache.Fingerprint: [Ticket]] = [:]
    /// The access of the watch that was checked last.
    var watchAccess: WatchAccess?
    /// The user of the request that was checked last; nil for a guest, and while auth is off.
    var user: [UInt8]?

    /// - Parameter cache: shares its key with those of the other event loops.
    init(_ cache: CredentialCache) { self.cache = cache }

    static let deniedText = "Insufficient credentials"
}

/// The access of a watch. It is checked again whenever a user, a role or the switch changes.
enum WatchAccess {
    case v2(AuthDirectory.Identity, key: [UInt8], isRecursive: Bool)
    /// v3 auth had closed the keys when the watch began.
    case v3(V3Root)
}

/// Why a client may not make a request.
enum AuthRefusal: Error {
    case denied
    case mustWait(seconds: Int)
    /// Too many passwords wait for their check.
    case busy
    case unreadable(AuthError)
}
