import Cluster
import RaftModel
import StateMachine

/// Divides a large expiry into several SYNC commands, so that writes get between them.
///
///     keys by expiration   ··········|··········|··········|······   now
///     the log                      step  PUT  step  PUT  step  PUT   SYNC
///
/// A step is a SYNC with the expiration of the last key that it is to remove. Any member that
/// applies it removes the same keys, also an etcd. The leader proposes the next step when it has
/// applied the last one. Keys of the very same time are in one step, which members apply in several
/// turns (`MemberState.removalBudget`).
struct ExpirySteps {
    private let keyCount: Int
    /// The entry of the last SYNC, if it was a step.
    private var last: (index: UInt64, term: UInt64)?
    /// These kvds would take the end of a step for the cluster's time, and shorten times to live.
    private var olderKvds: Set<MemberID> = []

    init(_ configuration: EngineConfiguration) { keyCount = configuration.expiryStepCount }

    mutating func setIsTolerated(by member: MemberID, _ isTolerated: Bool) {
        if isTolerated { olderKvds.remove(member) } else { olderKvds.insert(member) }
    }

    func isNextDue(applied: UInt64) -> Bool { last.map { applied >= $0.index } ?? false }

    /// Returns `sync`, or a step in its place if too many keys are due.
    ///
    /// - Parameter index: of the entry that the command will be.
    mutating func divide(
        _ sync: ClusterCommand, _ state: MemberState, index: UInt64, term: UInt64
    ) -> ClusterCommand {
        // A step grows by the writes since the last one, so that expiry keeps up at any rate.
        let writeCount = last.take().map { $0.term == term ? index - min(index, $0.index + 1) : 0 }
        guard case .sync(let time, let stamp, _, let naming) = sync,
            !olderKvds.contains(where: { state.membership.enrolled($0) != nil }),
            let end = state.expiryStepEnd(count: keyCount + Int(writeCount ?? 0), at: time)
        else { return sync }
        last = (index, term)
        return .sync(time: time, stamp, stepEnd: end, naming: naming)
    }
}
