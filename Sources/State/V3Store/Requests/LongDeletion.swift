package import V3Model

/// Deletes a range, or revokes a lease, a part of the keys at a time. It works on a copy of the
/// store, so readers see none of it before the end.
package struct LongDeletion {
    private enum Target {
        case range(DeleteRangeRequest)
        case lease(Int64)
    }

    /// The keys that it deletes.
    package let keyCount: Int
    private let target: Target
    private var draft: RevisionView
    private var step: Step
    private var deletedCount = 0
    private var prevKvs: [KeyValue] = []

    /// Returns nil for any other command, for a single key, and if the store would refuse it.
    init?(_ command: V3Command, in view: RevisionView) {
        switch command {
        case .deleteRange(let request) where !request.range.isSingleKey:
            (target, keyCount) = (.range(request), view.count(in: request.range, at: 0))
        case .leaseRevoke(let request) where view.lease(request.id) != nil:
            (target, keyCount) = (.lease(request.id), view.keyCount(ofLease: request.id))
        default: return nil
        }
        guard !view.hasAlarm(.corrupt) else { return nil }
        (draft, step) = (view, Step(view.revision))
    }

    /// Deletes as many keys as `budget` allows. After the last one, returns the new version of the
    /// store and the answer, which equal those of `RevisionStore.apply`.
    package mutating func advance(budget: inout Int) -> (view: RevisionView, result: V3Result)? {
        let count = min(budget, keyCount - deletedCount)
        (budget, deletedCount) = (budget - count, deletedCount + count)
        switch target {
        case .range(let request):
            let versions = Array(draft.keys(in: request.range, at: 0).prefix(count))
            for kv in versions { kv.withKey { step.delete($0, in: &draft) } }
            if request.prevKv { prevKvs += versions }
            guard deletedCount == keyCount else { return nil }
            let response = DeleteRangeResponse(
                header: draft.header, deleted: Int64(keyCount), prevKvs: prevKvs)
            return (draft, .deleteRange(response))
        case .lease(let id):
            for key in draft.leaseTable.keys(of: id, countMax: count) {
                key.withKey { step.delete($0, in: &draft) }
            }
            guard deletedCount == keyCount else { return nil }
            draft.leaseTable.remove(id)
            return (draft, .done(revision: draft.revision))
        }
    }
}
