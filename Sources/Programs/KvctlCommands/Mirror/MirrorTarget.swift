internal import KVClient

/// A key or a directory as it is on one side of a mirror.
struct MirroredNode: Equatable, Sendable {
    /// Nil for a directory.
    var value: String?
    /// The remaining TTL in seconds; nil if the node does not expire.
    var ttl: Int64?

    init(value: String?, ttl: Int64? = nil) { (self.value, self.ttl) = (value, ttl) }

    init(_ node: Node) {
        // The TTL may have run out already. The source's next event then reports the expiry.
        self.init(
            value: node.isDirectory ? nil : node.value ?? "",
            ttl: node.secondsToLive.map { max(1, $0) })
    }
}

/// The store that a mirror writes to.
protocol MirrorTarget: Sendable {
    /// Whether the target stores directories as nodes.
    var hasDirectories: Bool { get }
    /// Everything below a directory, by key.
    func contents(of directory: String) async throws(MirrorError) -> [String: MirroredNode]
    func put(_ key: String, _ node: MirroredNode) async throws(MirrorError)
    /// Removes a key, or a directory with its contents. A missing node is not an error.
    func remove(_ key: String, isDirectory: Bool) async throws(MirrorError)
    /// Gives a key a new TTL and keeps its value. Throws if the key has expired.
    func renew(_ key: String, _ node: MirroredNode) async throws(MirrorError)
}

/// Why one change was not made.
enum MirrorError: Error, CustomStringConvertible {
    /// The target did not answer in time. The change can be repeated.
    case unavailable(String)
    /// The change is blocked by a conflict that another change of the same batch resolves.
    case obstructed(String)
    case refused(String)

    init(_ error: KVClientError) {
        switch error {
        case .unreachable, .outcomeUnknown: self = .unavailable(error.description)
        case .etcd(let refusal):
            switch refusal.code {
            case .notAFile, .notADirectory, .directoryNotEmpty, .keyNotFound:
                self = .obstructed(refusal.description)
            case .raftInternal: self = .unavailable(refusal.description)
            default: self = .refused(refusal.description)
            }
        case .refused(let status, _) where status >= 500: self = .unavailable(error.description)
        case .refused, .notEtcd, .configuration, .cancelled: self = .refused(error.description)
        }
    }

    var description: String {
        switch self {
        case .unavailable(let text), .obstructed(let text), .refused(let text): text
        }
    }
}
