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
    private static let repeatedBytesMin = 4 << 10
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

    package func demand(of proposal: Proposal) -> MemoryDemand {
        if let bytes = proposal.fixedBytes { return MemoryDemand(bytes: bytes) }
        switch proposal.v3Command() {
        case nil: return MemoryDemand(bytes: proposal.withV2Request(bytes) ?? 0)
        case .auth(let command)?:
            return MemoryDemand(bytes: command.isAddition ? 4 * proposal.v3BytesCount : 0)
        case let command?:
            let cost = CommandCost(command, in: v3.store)
            return MemoryDemand(
                bytes: cost.addedBytes, copyCount: cost.copyCount, deletedCount: cost.deletedCount)
        }
    }

    private func bytes(for request: RequestView) -> Int {
        var bytes = 0
        if request.refresh == true || !request.previousValue.isEmpty,
            let size = try? v2Store.tree.node(at: request.path).valueBytesCount,
            size > Self.repeatedBytesMin
        {
            bytes = 3 * size
        }
        guard request.mayAddKeys else { return bytes }
        return bytes + request.value.count + 2 * request.path.count + request.depth * Self.nodeBytes
    }
}

extension RequestView {
    var mayAddKeys: Bool { (method == .put || method == .post) && refresh != true }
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
