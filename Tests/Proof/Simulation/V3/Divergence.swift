import MemberEngine
import Models
import Platform
import StateMachine
import V3Model
import V3Store

/// Gives a running follower other v3 keys than its cluster has, as a restore from another backup
/// does. The members must find that at their regular comparison or at the next start of any of
/// them, and repair it.
///
/// No other fault may occur, because a leader with such a store would pass it on.
final class Divergence: Workload {
    private static let restartsMax = 5

    private unowned let simulator: Simulator
    private var restartsCount = 0

    init(_ simulator: Simulator) { self.simulator = simulator }

    private var diverged: Host? { simulator.hosts.first(where: \.hasDiverged) }

    var backlog: String? { diverged.map { "\($0.id) keeps its wrong keys" } }

    func begin() {
        simulator.schedule(after: 2 * Simulation.second) { [self] () throws(Violation) in
            begin()
            let followers = simulator.hosts.filter {
                $0.takesClients && $0.engine?.isLeader == false && $0.engine?.isReadable == true
            }
            guard !followers.isEmpty else { return }
            let follower = simulator.clientRandom.pick(followers)
            if let diverged {
                guard diverged.engine?.needsStateTransfer == false else { return }
                guard hasConverged(diverged, with: follower) else { return try restart(follower) }
                diverged.hasDiverged = false
            } else if !simulator.faultsAreOver, followers.count == simulator.hosts.count - 1 {
                changeKeys(of: follower)
            }
        }
    }

    private func changeKeys(of host: Host) {
        guard let state = host.engine?.state, state.usesV3, !state.isWithinEntry,
            host.submitted.allSatisfy({ $0.snapshot == nil })
        else { return }
        let store = RevisionStore()
        store.restore(state.v3.view.keys)
        for _ in 0..<3 { _ = try? store.apply(.put(PutRequest(key: [0xfe]))) }
        state.v3.restore(V3View(keys: store.view, users: state.v3.users))
        (host.hasDiverged, restartsCount) = (true, 0)
        host.divergenceCount += 1
        host.process?.deliveredRevision = nil
        simulator.coverage.count(.storeDiverged)
        simulator.trace.note(simulator.now) { "the keys of \(host.id) change" }
    }

    /// Clients can delete and compact the extra key, and their compares can even out the revisions.
    private func hasConverged(_ host: Host, with other: Host) -> Bool {
        guard let own = host.engine?.state, let theirs = other.engine?.state else { return false }
        return own.appliedIndex == theirs.appliedIndex && own.contentHash == theirs.contentHash
    }

    private func restart(_ host: Host) throws(Violation) {
        restartsCount += 1
        guard restartsCount <= Self.restartsMax else {
            throw Violation("members compare their stores at each start", backlog ?? "")
        }
        host.kill()
        host.restartLater()
    }
}
