import RaftModel
import V2Store
import V3Model
import V3Store

/// An upper estimate of the memory that a command needs on each member. It can be a hundred times
/// the size of the request.
package struct MemoryDemand: Sendable {
    /// For new keys and versions, and for a response of v2 that repeats a large value.
    package var bytes = 0
    /// The values that it copies. The commands ahead of it can make them larger.
    package var copyCount = 0
    /// The v3 keys that it deletes. Each takes `deletionBytes` until a compaction.
    package var deletedCount = 0

    package static let deletionBytes = MemoryCost.deletion
}

extension MemberState {
    /// The memory of a file or directory of v2, with its event.
    static let nodeBytes = 256
    /// A response that repeats a smaller value is like any other.
    static let repeatedBytesMin = 4 << 10
    /// The deadline of a lease, which only the leader keeps, in tables that double when they grow.
    private static let deadlineBytes = 128

    /// The memory that entries may need which no member can refuse: the end of all leases with all
    /// keys, and this member's election.
    package var reservedBytes: Int {
        v3.store.keyCount * MemoryCost.deletion + v3.store.leaseCount * Self.deadlineBytes
    }

    /// The least memory in which a snapshot sorts the keys of a compacted store. See `savingBytes`.
    package var orderingBytes: Int {
        max(0, v3.store.keyCount - v3.store.view.eventCount) * MemoryCost.ordering
    }

    /// - Parameter isSaving: whether a snapshot keeps the values that are replaced.
    package func demand(of proposal: Proposal, isSaving: Bool) -> MemoryDemand {
        if let bytes = proposal.fixedBytes { return MemoryDemand(bytes: bytes) }
        switch proposal.v3Command() {
        case nil:
            let hasTTL = proposal.timeToLive != nil
            let bytes = proposal.withV2Request {
                self.bytes(for: $0, hasTTL: hasTTL, isSaving: isSaving)
            }
            return MemoryDemand(bytes: bytes ?? 0)
        case .auth(let command)?:
            return MemoryDemand(bytes: command.isAddition ? 4 * proposal.v3BytesCount : 0)
        case let command?:
            let cost = CommandCost(command, in: v3.store)
            return MemoryDemand(
                bytes: cost.addedBytes, copyCount: cost.copyCount, deletedCount: cost.deletedCount)
        }
    }

    /// Returns the node whose value a refresh, or the error of a comparison, would copy.
    @inline(__always)
    func repeatedNode(of request: RequestView) -> Node? {
        guard request.refresh == true || !request.previousValue.isEmpty else { return nil }
        return try? v2Store.tree.node(at: request.path)
    }

    private func bytes(for request: RequestView, hasTTL: Bool, isSaving: Bool) -> Int {
        var bytes = 0
        let isRefresh = request.refresh == true
        if let node = repeatedNode(of: request) {
            let size = node.valueBytesCount
            if size > Self.repeatedBytesMin { bytes += 3 * size }
            // A refresh copies the value, and a first TTL adds the path to an index.
            if isRefresh, isSaving, size > Self.nodeBytes { bytes += size }
            if isRefresh, hasTTL, node.expiration == 0 {
                bytes += request.path.count + Self.nodeBytes
            }
        }
        guard request.mayAddKeys else { return bytes }
        return bytes + request.value.count + 2 * request.path.count + request.depth * Self.nodeBytes
    }
}

extension RequestView {
    /// A request that creates its key ignores `refresh`.
    var mayAddKeys: Bool {
        method == .post || (method == .put && (refresh != true || previousExists == false))
    }

    var depth: Int { path.count { $0 == UInt8(ascii: "/") } }
}

extension V3View {
    /// A snapshot's buffers for writing and reading back.
    private static let bufferBytes = 2 << 20

    /// The memory that saving a snapshot takes. Finding it can visit each key.
    package var savingBytes: Int {
        let sortedCount =
            keys.compactRevision > 0 ? keys.count(in: .all, at: keys.compactRevision) : 0
        return Self.bufferBytes + sortedCount * MemoryCost.ordering
    }
}

extension AuthCommand {
    fileprivate var isAddition: Bool {
        switch self {
        case .userAdd, .userGrantRole, .roleAdd, .roleGrantPermission: true
        default: false
        }
    }
}
