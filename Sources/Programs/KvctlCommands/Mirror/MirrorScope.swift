internal import KVClient

/// The keys that one run mirrors: those that a listing of its directory shows.
struct MirrorScope: Equatable, Sendable {
    /// Begins with a slash. Only the root ends with one.
    let directory: String
    private let names: [ArraySlice<UInt8>]

    init(_ path: String) {
        names = Self.names(PercentEncoding.canonicalPath(Array(path.utf8)))
        directory = "/" + names.map { String(decoding: $0, as: UTF8.self) }.joined(separator: "/")
    }

    /// Returns scopes without common keys. Two runs would write such keys in any order.
    static func distinct(_ paths: [String]) -> [MirrorScope] {
        var scopes: [MirrorScope] = []
        for scope in paths.map(MirrorScope.init).sorted(by: { $0.names.count < $1.names.count })
        where !scopes.contains(where: { $0.contains(ByteString(scope.directory)) }) {
            scopes.append(scope)
        }
        return scopes
    }

    /// Listings omit names that begin with `_`, but etcd's history has them.
    func contains(_ key: ByteString) -> Bool {
        let path = Self.names(key.bytes)
        return path.starts(with: names)
            && !path.dropFirst(names.count).contains { $0.first == UInt8(ascii: "_") }
    }

    /// Returns the part of a change that concerns this scope, or nil.
    ///
    /// A watch also reports the removal of a directory above it, where the target can have keys of
    /// its own.
    func part(of change: KeysResponse) -> KeysResponse? {
        if contains(ByteString(change.node.key)) { return change }
        guard change.isRemoval, names.starts(with: Self.names(Array(change.node.key.utf8))) else {
            return nil
        }
        var part = change
        (part.node.key, part.node.isDirectory) = (directory, true)
        return part
    }

    private static func names(_ path: [UInt8]) -> [ArraySlice<UInt8>] {
        path.split(separator: UInt8(ascii: "/"))
    }
}
