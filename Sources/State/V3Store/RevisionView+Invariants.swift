internal import V3Model

/// The invariants of a whole version. Assertions guard each change; this walk takes O(n), so tests
/// and the simulator call it.
extension RevisionView {
    /// Returns the first invariant that does not hold, or nil.
    package var brokenInvariant: String? {
        space.tree.brokenInvariant ?? brokenHistoryInvariant ?? brokenSlotInvariant
            ?? brokenSumInvariant ?? leaseTable.brokenInvariant(keys: keys(in: .all, at: 0))
    }

    private var brokenHistoryInvariant: String? {
        let history = space.history
        var last: (main: Int64, sub: UInt32) = (0, 0)
        for position in history.start..<history.end {
            let change = history.log[position]
            guard (change.main, change.sub) > last else { return "changes are in order" }
            last = (change.main, change.sub)
            guard change.main >= compactRevision, change.main <= revision else {
                return "changes are between the compacted and the newest revision"
            }
            guard change.previous < position, change.skip <= change.previous else {
                return "a change leads to earlier ones"
            }
            guard change.previous >= history.start else { continue }
            guard history.log[change.previous].kv.key == change.kv.key else {
                return "a change leads to one of the same key"
            }
        }
        return nil
    }

    private var brokenSlotInvariant: String? {
        let history = space.history
        for position in history.start..<history.end {
            let change = history.log[position]
            // Tidying removes a deleted key at the compacted revision, whose event stays.
            guard change.main > compactRevision else { continue }
            guard let slot = change.kv.withKey(space.tree.find), slot.position >= position else {
                return "a key's slot is its newest change"
            }
            guard slot.position == position else { continue }
            guard slot.isLive != change.isDeletion, !slot.isLive || slot.kv == change.kv else {
                return "a slot has the version of its change"
            }
        }
        return nil
    }

    private var brokenSumInvariant: String? {
        var sum = ContentSum()
        for record in records() {
            let deletion = record.kv.withKey { KeyValue(deletionOf: $0, at: record.main) }
            sum += .of(record.isDeletion ? deletion : record.kv, sub: UInt32(clamping: record.sub))
        }
        return sum == space.content ? nil : "the hash and the size are those of the records"
    }
}
