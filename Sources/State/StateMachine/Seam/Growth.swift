import RaftModel
import V2Store
import V3Model
import V3Store

/// What a command does to the memory of the store.
package enum Growth: Sendable {
    /// It deletes or refreshes a key, or changes users and roles, which a deletion may depend on.
    case none
    /// It replaces a value by one that is no larger, or gives a key its first TTL. A snapshot in
    /// progress keeps the old value.
    case replacement
    /// It adds a key, or makes a value larger.
    case addition
}

/// Whether a full member refuses a command of v3.
enum SpaceNeed {
    case never, always
    /// See `CompactionMark`.
    case asMark

    init(_ command: V3Command) {
        self = !command.takesSpace ? .never : CompactionMark.isMark(command) ? .asMark : .always
    }
}

extension MemberState {
    /// Judges by the present state, which earlier commands can still change.
    package func growth(by proposal: Proposal) -> Growth {
        guard proposal.isV3 else {
            let hasTTL = proposal.timeToLive != nil
            return proposal.withV2Request { growth(by: $0, hasTTL: hasTTL) } ?? Growth.none
        }
        return !needsSpace(proposal) ? .none : needsRevision ? .replacement : .addition
    }

    /// The events of the last deletion go only with a compaction at a later revision. If no key is
    /// left, only a put can make one.
    private var needsRevision: Bool {
        let keys = v3.store.view
        return keys.keyCount == 0 && keys.eventCount > 0 && keys.compactRevision == keys.revision
    }

    /// Whether it is a command of v3 that a full member refuses.
    func needsSpace(_ proposal: Proposal) -> Bool {
        proposal.spaceNeed == .asMark
            ? !CompactionMark.hasRoom(in: v3.store) : proposal.spaceNeed == .always
    }

    private func growth(by request: RequestView, hasTTL: Bool) -> Growth {
        guard request.method == .put || request.method == .post,
            !request.path.isOutsideClientNamespace
        else { return .none }
        guard request.method == .put else { return .addition }
        guard let node = try? v2Store.tree.node(at: request.path) else {
            // A write that needs the key gets the store's own error.
            let isCompared = request.previousIndex > 0 || !request.previousValue.isEmpty
            let needsKey = request.previousExists ?? (isCompared || request.refresh == true)
            return needsKey ? .replacement : .addition
        }
        if request.refresh == true { return hasTTL && node.expiration == 0 ? .replacement : .none }
        return request.value.count <= node.valueBytesCount ? .replacement : .addition
    }
}

extension V3Command {
    /// Whether it can add a version or a lease. Even a replacement does, until a compaction.
    fileprivate var takesSpace: Bool {
        switch self {
        case .put, .leaseGrant: true
        case .txn(let txn): Self.hasPut(txn)
        default: false
        }
    }

    private static func hasPut(_ txn: TxnRequest) -> Bool {
        func puts(_ operation: RequestOp) -> Bool {
            switch operation {
            case .put: true
            case .txn(let nested): hasPut(nested)
            default: false
            }
        }
        return txn.success.contains(where: puts) || txn.failure.contains(where: puts)
    }
}
