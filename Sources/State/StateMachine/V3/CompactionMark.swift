internal import V3Model
internal import V3Store

/// Kubernetes compacts only after it has put a revision under this key. A full cluster takes that
/// put, because it could otherwise never free itself.
///
/// The rule decides whether an entry is applied under NOSPACE, so all members must have the same.
enum CompactionMark {
    private static let key = Array("compact_rev_key".utf8)
    /// The digits of an Int64.
    private static let valueBytesMax = 20
    /// The marks since the last compaction, which bounds the space that they take.
    private static let versionsMax: Int64 = 100

    /// Whether the only put of `command` is a mark, and the store has room for one more.
    static func isAllowed(_ command: V3Command, in store: RevisionStore) -> Bool {
        isMark(command) && hasRoom(in: store)
    }

    static func hasRoom(in store: RevisionStore) -> Bool {
        let keys = store.view
        let compacted = keys.find(key, at: max(1, keys.compactRevision))?.version ?? 0
        return (keys.find(key)?.version ?? 0) &- compacted < versionsMax
    }

    static func isMark(_ command: V3Command) -> Bool {
        guard let put = onlyPut(of: command) else { return false }
        return put.key == key && put.value.count <= valueBytesMax && !put.ignoreValue
    }

    private static func onlyPut(of command: V3Command) -> PutRequest? {
        if case .put(let put) = command { return put }
        guard case .txn(let txn) = command, txn.success.count == 1,
            case .put(let put) = txn.success[0],
            txn.failure.allSatisfy({ if case .range = $0 { true } else { false } })
        else { return nil }
        return put
    }
}
