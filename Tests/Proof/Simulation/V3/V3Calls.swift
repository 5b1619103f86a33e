import Cluster
import MemberEngine
import Models
import Platform
import RaftModel
import StateMachine
import V3Model
import V3Store

/// Takes the requests of v3 clients to a member's engine as the v3 API does, and has the answers
/// checked. Each callback runs once, with nil if the request got no answer from the store.
final class V3Calls: Workload {
    typealias Then<Value> = (Value?) throws(Violation) -> Void
    private typealias Waiter = (Outcome) throws(Violation) -> Void

    /// Lies above the connections of the other clients.
    private static let connection: UInt32 = 1 << 25

    private unowned let simulator: Simulator
    private var waiters: [UInt32: (slot: Int, then: Waiter)] = [:]
    private var lastRequest: UInt32 = 0
    private var writesCount = 0

    init(_ simulator: Simulator) { self.simulator = simulator }

    private var checker: V3Checker { simulator.checker.v3 }

    /// In some runs the second member is upgraded only after a while.
    func begin() {
        let delay = Int64(simulator.conditions.upgradeMilliseconds) * Simulation.millisecond
        guard delay > 0, simulator.hosts.count > 1 else { return }
        checker.oldMember = simulator.hosts[1].id
        simulator.schedule(after: delay) { [self] in upgrade() }
    }

    private func upgrade() {
        guard let member = checker.oldMember.take() else { return }
        for process in simulator.hosts.compactMap(\.process) where process.metPeers.contains(member)
        {
            process.metPeers.remove(member)
            process.hasMetAll = false
        }
    }

    // MARK: Requests

    func write(
        _ command: V3Command, on host: Host, then: @escaping Then<Result<V3Result, V3Error>>
    ) {
        guard host.engine?.state.v3.outline.takesWrites == true else {
            return switchOn(host) { [self] isOn throws(Violation) in
                if isOn == true { write(command, on: host, then: then) } else { try then(nil) }
            }
        }
        writesCount += 1
        let name = String(writesCount)
        let entry = V3Entry(command, by: Caller(username: name))
        send(to: host) {
            $0.propose(Proposal(.v3(entry)), ticket: $1)
        } then: { [self] outcome throws(Violation) in
            try then(result(of: name, outcome, from: host))
        }
    }

    /// Passes the member's state when it may be read.
    func read(isSerializable: Bool, on host: Host, then: @escaping Then<MemberState>) {
        let floor = isSerializable ? host.acknowledgedIndex : simulator.checker.acknowledgedIndex
        send(to: host) {
            if isSerializable {
                $0.whenReadable(ticket: $1)
            } else {
                $0.readLinearizably(ticket: $1)
            }
        } then: { outcome throws(Violation) in
            guard case .readable = outcome, let state = host.engine?.state else {
                return try then(nil)
            }
            guard state.appliedIndex >= floor else {
                throw Violation(
                    "reads see what was acknowledged",
                    "\(host.id) reads at \(state.appliedIndex), but \(floor) was acknowledged")
            }
            try then(state)
        }
    }

    /// Renews a lease or asks for its time. Passes the leader's answer.
    func ask(about id: Int64, renews: Bool, on host: Host, then: @escaping Then<Int64>) {
        var askedAt = simulator.now
        send(to: host) { [simulator] in
            askedAt = simulator.now
            $0.ask(renews ? .renewLease(id) : .timeOfLease(id), ticket: $1)
        } then: { [self] outcome throws(Violation) in
            guard case .answered(let answer) = outcome else { return try then(nil) }
            let seconds = answer == LeaderQuestion.noLease ? nil : answer
            try checker.leases.answered(id, seconds: seconds, askedAt: askedAt)
            try then(answer)
        }
    }

    private func switchOn(_ host: Host, then: @escaping Then<Bool>) {
        read(isSerializable: false, on: host) { [self] state throws(Violation) in
            guard state?.v3.outline.takesWrites == false else { return try then(state != nil) }
            send(to: host) {
                $0.propose(Proposal(.v3Switch), ticket: $1)
            } then: { [simulator] outcome throws(Violation) in
                guard case .refused(let refusal) = outcome else { return try then(true) }
                if case .memberLacksV3 = refusal { simulator.coverage.count(.v3SwitchRefused) }
                try then(false)
            }
        }
    }

    private func result(
        of name: String, _ outcome: Outcome, from host: Host
    ) throws(Violation) -> Result<V3Result, V3Error>? {
        switch outcome {
        case .applied(.v3Deferred(let deferred), let at):
            let resolved = Outcome.applied(.v3(.success(deferred.resolved())), at)
            return try result(of: name, resolved, from: host)
        case .applied(.v3Plain(let put), let at):
            return try result(of: name, .applied(.v3(.success(put.resolved())), at), from: host)
        case .applied(.v3(let result), let at):
            try simulator.checker.acknowledges(
                at.raftIndex, at.raftTerm, storeIndex: 0, by: host.id)
            try checker.answered(name, result, at: at.raftIndex, by: host.id)
            simulator.coverage.count(.v3WriteAnswered)
            return result
        case .refused(.timedOut), .refused(.timedOutLeaderLost), .refused(.timedOutDiskStalled),
            .refused(.stopped), .refused(.removed):
            return nil
        case .refused(let refusal):
            try checker.refusedForGood(name)
            return refusal == .quotaExceeded ? .failure(.noSpace) : nil
        default:
            throw Violation("answers fit their requests", "\(outcome) for the v3 write \(name)")
        }
    }

    // MARK: Tickets

    /// The request waits while the host is paused. It fails if the process ends.
    private func send(
        to host: Host, _ request: @escaping (Engine, Ticket) -> Void, then: @escaping Waiter
    ) {
        let incarnation = host.incarnation
        simulator.schedule(after: 0, on: host) { [self] () throws(Violation) in
            guard host.incarnation == incarnation, host.takesClients, let engine = host.engine
            else {
                return try then(.refused(.stopped))
            }
            lastRequest += 1
            waiters[lastRequest] = (host.slot, then)
            host.advance()
            request(engine, Ticket(connection: Self.connection, request: lastRequest))
            host.needsTurn()
        }
    }

    func receive(_ outcome: Outcome, _ ticket: Ticket, from host: Host) throws(Violation) {
        guard ticket.connection == Self.connection else { return }
        try waiters.removeValue(forKey: ticket.request)?
            .then(host.hasDiverged ? .refused(.timedOut) : outcome)
    }

    func lost(_ host: Host) {
        for request in waiters.filter({ $0.value.slot == host.slot }).keys.sorted() {
            guard let then = waiters.removeValue(forKey: request)?.then else { continue }
            simulator.checking { () throws(Violation) in try then(.refused(.stopped)) }
        }
    }

    var backlog: String? { waiters.isEmpty ? nil : "\(waiters.count) v3 requests wait" }

    func checkEnd() { simulator.coverage.add(checker.coverage) }
}
