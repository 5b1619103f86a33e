import MemberEngine
import Models
import Platform
import V3Model

/// Clients that each keep one lease alive, often until its last moment. At times they let it
/// expire, or revoke it and grant its ID again. `LeaseChecker` judges what they are told.
final class LeaseHolders: Workload {
    static let ids: [Int64] = [1, 2, 3, 4, 0x1ff, -1]

    private unowned let simulator: Simulator
    private unowned let calls: V3Calls

    init(_ simulator: Simulator, _ calls: V3Calls) {
        (self.simulator, self.calls) = (simulator, calls)
    }

    /// The holders stop when the faults end, and all leases must then expire.
    var backlog: String? {
        let count = simulator.checker.v3.model.leases.count
        return count == 0 ? nil : "\(count) leases do not expire"
    }

    func begin() { for id in Self.ids { soon { [self] in grant(id, on: $0) } } }

    private func after(_ delay: Int64, _ step: @escaping (Host) -> Void) {
        simulator.schedule(after: delay) { [self] in
            guard !simulator.faultsAreOver else { return }
            if let host = simulator.pickV3Host() { step(host) } else { soon(step) }
        }
    }

    private func soon(_ step: @escaping (Host) -> Void) {
        after(simulator.clientRandom.around(100 * Simulation.millisecond), step)
    }

    private func grant(_ id: Int64, on host: Host) {
        let ttl: Int64 = simulator.clientRandom.pick([1, 1, 2, 4])
        calls.write(.leaseGrant(LeaseGrantRequest(ttl: ttl, id: id)), on: host) { [self] result in
            if case .success? = result { return hold(id, ttl: ttl) }
            let exists = result == .failure(.leaseExists)
            soon { [self] in exists ? renew(id, on: $0) : grant(id, on: $0) }
        }
    }

    /// The lease was granted or renewed just now.
    private func hold(_ id: Int64, ttl: Int64) {
        let whole = ttl * Simulation.second
        // The leader finds an expired lease at its next tick.
        let aroundExpiry = whole + simulator.clientRandom.between(0, 110 * Simulation.millisecond)
        switch simulator.clientRandom.below(10) {
        case 0..<3:
            after(simulator.clientRandom.between(0, whole)) { [self] in renew(id, on: $0) }
        case 3..<6:
            after(aroundExpiry) { [self] in renew(id, on: $0) }
        case 6..<8:
            after(aroundExpiry) { [self] host in
                calls.write(.leaseRevoke(LeaseRevokeRequest(id: id)), on: host) { _ in }
                grant(id, on: host)
            }
        default:
            soon { [self] in waitForExpiry(of: id, on: $0) }
        }
    }

    private func renew(_ id: Int64, on host: Host) {
        calls.ask(about: id, renews: true, on: host) { [self] ttl in
            guard let ttl else { return soon { [self] in renew(id, on: $0) } }
            guard ttl != LeaderQuestion.noLease else { return soon { [self] in grant(id, on: $0) } }
            simulator.coverage.count(.leaseRenewed)
            hold(id, ttl: ttl)
        }
    }

    private func waitForExpiry(of id: Int64, on host: Host) {
        calls.ask(about: id, renews: false, on: host) { [self] seconds in
            after(simulator.clientRandom.around(400 * Simulation.millisecond)) { [self] in
                seconds == LeaderQuestion.noLease
                    ? grant(id, on: $0) : waitForExpiry(of: id, on: $0)
            }
        }
    }
}
