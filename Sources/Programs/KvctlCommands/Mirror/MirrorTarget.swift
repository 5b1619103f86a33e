internal import KVClient

/// A key or a directory as it is on one side of a mirror.
struct MirroredNode: Equatable, Sendable {
    /// Nil for a directory.
    var value: ByteString?
    /// The remaining TTL in seconds; nil if the node does not expire.
    var ttl: Int64?
    /// See `Entry.isLossy`.
    var isLossy = false

    init(value: ByteString?, ttl: Int64? = nil) { (self.value, self.ttl) = (value, ttl) }

    init(_ node: Node) {
        // The TTL may have run out already. The source's next event then reports the expiry.
        self.init(
            value: node.isDirectory ? nil : ByteString(node.value ?? ""),
            ttl: node.secondsToLive.map { max(1, $0) })
        isLossy = node.isKeyLossy || node.isValueLossy
    }
}

/// The store that a mirror writes to.
protocol MirrorTarget: Sendable {
    /// Whether the target stores directories as nodes.
    var hasDirectories: Bool { get }
    /// A node and everything below it, by key.
    func contents(of directory: ByteString) async throws(MirrorError) -> [ByteString: MirroredNode]
    func put(_ key: ByteString, _ node: MirroredNode) async throws(MirrorError)
    /// Removes a key, or a directory with its contents. A missing node is not an error.
    func remove(_ key: ByteString, isDirectory: Bool) async throws(MirrorError)
    /// Gives a key a new TTL and keeps its value. Throws if the key has expired.
    func renew(_ key: ByteString, _ node: MirroredNode) async throws(MirrorError)
    /// The key needs no more renewals.
    func forget(_ key: ByteString)
}

/// Why one change was not made.
enum MirrorError: Error, CustomStringConvertible {
    /// The target did not answer in time. The change can be repeated.
    case unavailable(String)
    /// The change is blocked by a conflict that another change of the same batch resolves.
    case obstructed(String)
    /// The value is above the target's limit. The mirror goes on without it.
    case tooLarge(String)
    case refused(String)

    init(_ error: KVClientError) {
        switch error {
        case .unreachable, .outcomeUnknown: self = .unavailable(error.description)
        case .etcd(let refusal):
            switch refusal.code {
            case .notAFile, .notADirectory, .directoryNotEmpty, .keyNotFound:
                self = .obstructed(refusal.description)
            case .invalidForm where refusal.cause.contains("too large"):
                self = .tooLarge(refusal.description)
            case .raftInternal: self = .unavailable(refusal.description)
            default: self = .refused(refusal.description)
            }
        case .refused(let status, _) where status >= 500: self = .unavailable(error.description)
        case .refused(413, _): self = .tooLarge(error.description)
        case .refused, .notEtcd, .configuration, .cancelled: self = .refused(error.description)
        }
    }

    /// - Parameter hasWritten: if so, a refusal for lack of rights means that a role has changed,
    ///   which may be undone.
    init(_ error: V3ClientError, hasWritten: Bool) {
        let text = error.description
        switch error {
        case .unreachable, .outcomeUnknown, .refused(.noSpace): self = .unavailable(text)
        case .refused(.permissionDenied) where hasWritten: self = .unavailable(text)
        case .refused(.requestTooLarge): self = .tooLarge(text)
        case .refused where text.contains("larger than max"): self = .tooLarge(text)
        case .refused
        where ["too many requests", "is old", "invalid auth token"].contains(where: text.hasSuffix):
            self = .unavailable(text)
        case .refused, .notEtcd, .cancelled: self = .refused(text)
        }
    }

    var description: String {
        switch self {
        case .unavailable(let text), .obstructed(let text), .tooLarge(let text), .refused(let text):
            text
        }
    }
}
