internal import KVClient

/// The keys of one API, for the commands that work alike on both.
protocol KeySpace: Sendable {
    /// Whether directories are nodes. Otherwise they are only prefixes of keys.
    var hasDirectories: Bool { get }

    /// Reads the latest state of one key.
    func lookUp(_ key: ByteString) async throws -> Presence

    /// Calls `body` with `root` and everything below it, in order, a part at a time.
    ///
    /// - Parameter needsValues: if false, values may be left empty.
    func walk(
        _ root: ByteString, needsValues: Bool, _ body: ([Entry]) throws -> Void
    ) async throws

    /// Returns the keys that begin with `prefix`, each up to and including its next slash.
    func names(beginningWith prefix: String) async throws -> [String]

    /// Writes a key, or a directory if `value` is nil.
    func write(_ key: ByteString, _ value: ByteString?, ttl: Int64?) async throws

    /// Throws if the server would refuse this write to this user, or for its size. Changes no key.
    func checkWrite(_ key: ByteString, _ value: ByteString) async throws

    /// Writes a key if it is still `old`, or still absent, and keeps its expiration. Returns false
    /// if the key has changed.
    func replace(_ old: Entry?, at key: ByteString, by value: ByteString) async throws -> Bool
}

/// A key or a directory.
struct Entry: Equatable, Sendable {
    var key: ByteString
    /// nil for a directory.
    var value: ByteString?
    /// The index or revision of the last write.
    var modified: UInt64 = 0
    var secondsToLive: Int64?
    /// In RFC 3339.
    var expiration: String?
    var hasChildren = false
    /// Whether the v2 API has put U+FFFD in the place of bytes that are not UTF-8.
    var isLossy = false
}

enum Presence: Equatable, Sendable {
    case absent
    case present(Entry)
    /// The path leads through this key, so nothing can be written there.
    case belowKey(ByteString)
}
