import MemberEngine
import Models
import Platform
import RaftModel
import StateMachine

/// A client that sends a series of writes on one connection, without waiting for their answers.
final class PipelinedWrites: Workload {
    static let path = Array("/1/pipelined".utf8)

    private unowned let simulator: Simulator
    private let newValue: () -> KeyOperation.Value
    /// Begins above the connections of the other clients.
    private var connection: UInt32 = 1 << 17
    private var target = (slot: 0, incarnation: 0 as UInt32)
    private var sentCount: UInt32 = 0
    private var leftCount = 0
    /// The last acknowledged request of each connection. Members answer in the order of the log.
    private var acknowledged: [UInt32: UInt32] = [:]
    private var waiting: Set<Ticket> = []

    init(_ simulator: Simulator, newValue: @escaping () -> KeyOperation.Value) {
        (self.simulator, self.newValue) = (simulator, newValue)
    }

    func secondPassed() { if simulator.clientRandom.chance(percent: 30) { connect() } }

    func faultBegan() { if simulator.clientRandom.chance(percent: 30) { connect() } }

    func receive(_ outcome: Outcome, _ ticket: Ticket, from host: Host) throws(Violation) {
        guard waiting.remove(ticket) != nil else { return }
        switch outcome {
        case .applied(.v2Event, _): try acknowledge(ticket)
        case .refused: break
        default: throw Violation("answers fit their requests", "\(outcome) for a pipelined write")
        }
    }

    /// Opens a connection, unless the last one still sends.
    private func connect() {
        let up = simulator.hosts.filter(\.takesClients)
        guard leftCount == 0, !simulator.faultsAreOver, !up.isEmpty else { return }
        let host = simulator.clientRandom.pick(up)
        connection += 1
        target = (host.slot, host.incarnation)
        (sentCount, leftCount) = (0, 5 + simulator.clientRandom.below(25))
        simulator.schedule(after: 0) { [self] in send() }
    }

    private func send() {
        guard let host = simulator.runningHost(target.slot, target.incarnation),
            host.takesClients, host.pausedUntil <= simulator.now, let process = host.process
        else { return leftCount = 0 }
        sentCount += 1
        leftCount -= 1
        let ticket = Ticket(connection: connection, request: sentCount)
        waiting.insert(ticket)
        host.advance()
        Request(method: .put, path: Self.path, value: KeySpace.bytes(newValue()))
            .withView { process.engine.propose(Proposal(.v2($0)), ticket: ticket) }
        host.needsTurn()
        guard leftCount > 0 else { return }
        // The series lasts about as long as a change of leader.
        let roundTrip =
            Int64(simulator.conditions.delayMax + simulator.conditions.syncMicroseconds) * 1000
        simulator.schedule(after: simulator.clientRandom.around(roundTrip / 3)) { [self] in send() }
    }

    private func acknowledge(_ ticket: Ticket) throws(Violation) {
        simulator.coverage.count(.writePipelined)
        let last = acknowledged.updateValue(ticket.request, forKey: ticket.connection)
        // A leader that runs etcd appends proposals in any order in which they arrive.
        guard let last, last > ticket.request, !simulator.scenario.conditions.speaksEtcd else {
            return
        }
        throw Violation(
            "a connection's writes keep their order",
            "write \(ticket.request) takes effect after write \(last)")
    }
}
