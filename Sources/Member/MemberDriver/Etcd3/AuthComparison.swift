import Cluster
import StateMachine

/// Compares the roles and users that have changed with those of one etcd. No hash covers them, and
/// each call adds an entry to the log. Times are monotonic nanoseconds.
///
/// A response has no index, so a mismatch counts when it repeats while this member's table rests.
final class AuthComparison {
    private static let batchMax = 32

    private var authHash: UInt64?
    private var confirmed: Set<AuthProbe> = []
    private var open: [AuthProbe] = []
    private var mismatch: (probe: AuthProbe, count: Int)?
    private var isAsking = false
    private var failureCount = 0
    private var dueAt = Int64.min
    private(set) var failure: String?

    var difference: String? { mismatch.flatMap { $0.count > 1 ? $0.probe.difference : nil } }

    /// Whether another round is needed. It is not for a member that was never asked.
    func isOpen(_ state: MemberState) -> Bool {
        !open.isEmpty || authHash ?? state.authHash != state.authHash
    }

    /// To be called once a round, when this member has applied as far as the etcd.
    func advance(_ state: MemberState, asking etcd: Member, _ io: any EtcdPeerIO, now: Int64) {
        guard !isAsking else { return }
        if exchange(&authHash, with: state.authHash) != state.authHash {
            let all = state.authProbes
            confirmed.formIntersection(all)
            (open, mismatch) = (all.filter { !confirmed.contains($0) }, nil)
        }
        guard !open.isEmpty, difference == nil, now >= dueAt else { return }
        let batch = mismatch.map { [$0.probe] } ?? Array(open.prefix(Self.batchMax))
        isAsking = true
        io.ask(batch, of: etcd) { [self] result in
            isAsking = false
            do throws(EtcdAccessError) { take(try result.get(), to: batch) } catch {
                (failure, failureCount) = (error.description, failureCount + 1)
                dueAt = now + 1_000_000_000 << min(failureCount, 10)
            }
        }
    }

    private func take(_ responses: [[UInt8]], to batch: [AuthProbe]) {
        (failure, failureCount) = (nil, 0)
        let count = mismatch.take()?.count ?? 0
        for (probe, response) in zip(batch, responses) {
            if probe.matches(response) {
                confirmed.insert(probe)
            } else {
                mismatch = (probe, count + 1)
            }
        }
        open.removeAll(where: confirmed.contains)
    }
}
