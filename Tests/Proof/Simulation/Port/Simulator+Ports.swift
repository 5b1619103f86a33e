import Cluster
import Models
import Platform

extension Simulator {
    /// Returns a host that serves v3. At the end of a run it is a member.
    func pickV3Host() -> Host? {
        let up = hosts.filter {
            $0.takesClients && $0.id != checker.v3.oldMember
                && (!faultsAreOver || checker.reference.membership[$0.id] != nil)
        }
        return up.isEmpty ? nil : clientRandom.pick(up)
    }

    /// Plans a client's step on the port of any host, after about this time.
    func onSomePort(
        milliseconds: Int64, _ step: @escaping (Host, SimulatedPort) throws(Violation) -> Void
    ) {
        schedule(after: clientRandom.around(milliseconds * Simulation.millisecond)) {
            [unowned self] () throws(Violation) in
            guard let host = pickV3Host(), host.pausedUntil <= now, let port = host.process?.port
            else { return onSomePort(milliseconds: 100, step) }
            try step(host, port)
        }
    }
}

/// No member may keep a call that has ended, nor its watchers or its waiters.
final class CallLeaks: Workload {
    private unowned let simulator: Simulator

    init(_ simulator: Simulator) { self.simulator = simulator }

    var backlog: String? {
        let count = simulator.hosts.reduce(0) { $0 + ($1.process?.port?.census.endedCount ?? 0) }
        return count == 0 ? nil : "\(count) calls have ended and are not freed"
    }
}
