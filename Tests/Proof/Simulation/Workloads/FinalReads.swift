import Cluster
import MemberEngine
import Models
import RaftModel

/// Asks every member for a linearizable read after the last fault, until it has served one.
///
/// The other clients move on to the next member, so they miss a single one that never serves.
final class FinalReads: Workload {
    private static let connection: UInt32 = 1 << 26

    private unowned let simulator: Simulator
    private var lastRequest: UInt32 = 0
    private var waiting: [MemberID: Ticket] = [:]
    private var served: Set<MemberID> = []

    init(_ simulator: Simulator) { self.simulator = simulator }

    private var unserved: [MemberID] {
        simulator.checker.reference.membership.ids.filter {
            $0 != simulator.absentMember && !served.contains($0)
        }
    }

    var backlog: String? { unserved.isEmpty ? nil : "\(unserved) serve no linearizable read" }

    func faultsEnded() { simulator.schedule(after: 0) { [self] in ask() } }

    func receive(_ outcome: Outcome, _ ticket: Ticket, from host: Host) {
        guard waiting[host.id] == ticket else { return }
        waiting[host.id] = nil
        if case .refused = outcome { return }
        served.insert(host.id)
    }

    func lost(_ host: Host) { waiting[host.id] = nil }

    private func ask() {
        for member in unserved where waiting[member] == nil {
            guard let host = simulator.slot(of: member).map({ simulator.hosts[$0] }),
                host.takesClients, host.pausedUntil <= simulator.now, let engine = host.engine
            else { continue }
            lastRequest += 1
            let ticket = Ticket(connection: Self.connection, request: lastRequest)
            waiting[member] = ticket
            host.advance()
            engine.readLinearizably(ticket: ticket)
            host.needsTurn()
        }
        simulator.schedule(after: 100 * Simulation.millisecond) { [self] in ask() }
    }
}
