package import V3Model
internal import V3Store

extension V3View {
    /// Throws if releases of etcd, or etcd and kvd, could apply the entry differently. A member
    /// keeps such an entry out of a shared log.
    package func checkIsUndisputed(_ entry: V3Entry) throws(V3Error) {
        try users.authorize(entry.command, by: entry.header.caller) {
            keys.firstKey(ofLease: $0, from: $1)
        }
        switch entry.command {
        case .txn(let txn): try checkIsUndisputed(txn)
        // From then on etcd answers its corruption check with the hash of that moment.
        case .compaction(let request) where request.revision <= 0: throw .compacted
        default: break
        }
    }

    private func checkIsUndisputed(_ txn: TxnRequest) throws(V3Error) {
        if keys.hasAlarm(.noSpace), txn.hasOnlyNestedPuts { throw .noSpace }
        for branch in [txn.success, txn.failure] {
            for case .range(let request) in branch where request.revision != 0 {
                if request.revision > keys.revision { throw .futureRevision }
                if request.revision < keys.compactRevision { throw .compacted }
            }
            // etcd loses such a key at a compaction at that revision.
            let operations = Self.flattened(branch)
            for case .deleteRange(let deletion) in operations {
                for case .put(let put) in operations where deletion.range.contains(put.key) {
                    throw .duplicateKey
                }
            }
        }
    }

    /// Decoding has limited the depth.
    private static func flattened(_ operations: [RequestOp]) -> [RequestOp] {
        operations.flatMap {
            if case .txn(let inner) = $0 { flattened(inner.success + inner.failure) } else { [$0] }
        }
    }
}
