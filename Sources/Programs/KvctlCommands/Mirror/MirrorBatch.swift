internal import KVClient

/// Changes that can be applied concurrently.
///
/// Only the last change of each key is applied. A change of a directory affects all keys below it,
/// so it gets its own batch.
struct MirrorBatch: Sendable {
    enum Change: Equatable, Sendable {
        case put(MirroredNode)
        /// Sets a new TTL and keeps the existing value.
        case renew(MirroredNode)
        case remove(isDirectory: Bool)

        init(_ response: KeysResponse) {
            // When a directory expires, etcd 2 sets `dir` only on the previous node.
            let isDirectory =
                response.node.isDirectory || response.previousNode?.isDirectory == true
            self =
                response.isRemoval
                ? .remove(isDirectory: isDirectory) : .put(MirroredNode(response.node))
        }

        var kind: LateWrites.Kind {
            switch self {
            case .put(let node): node.value != nil ? .key : node.ttl == nil ? .directory : .expiry
            case .renew(let node): node.value != nil ? .key : .renewal
            case .remove(let isDirectory): isDirectory ? .treeRemoval : .key
            }
        }

        var concernsDirectory: Bool {
            switch self {
            case .put(let node), .renew(let node): node.value == nil
            case .remove(let isDirectory): isDirectory
            }
        }
    }

    private(set) var changes: [ByteString: Change] = [:]
    private var isSealed = false

    static let countMax = 1000

    /// Adds a change. Returns false if it has to wait for the next batch.
    mutating func add(_ key: ByteString, _ change: Change) -> Bool {
        guard !isSealed, changes.count < Self.countMax else { return false }
        if change.concernsDirectory {
            guard changes.isEmpty else { return false }
            isSealed = true
        }
        changes[key] = change
        return true
    }

    /// Adds a renewal, unless the key has another change. An omitted renewal becomes due again.
    mutating func renew(_ key: ByteString, _ node: MirroredNode) {
        guard !isSealed, changes[key] == nil else { return }
        changes[key] = .renew(node)
    }

    /// Drops the renewals of nodes that do not expire any more. A renewal that was read just before
    /// such a change would give the node a TTL again.
    mutating func dropRenewals(unless expires: (ByteString) -> Bool) {
        for case (let key, .renew) in changes where !expires(key) { changes[key] = nil }
    }
}
