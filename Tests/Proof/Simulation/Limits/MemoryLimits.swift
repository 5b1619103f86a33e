import MemberEngine
import Models
import Platform
import RaftModel
import StateMachine

/// Tells members how much of their memory they use, and checks which writes they take.
///
/// The simulator's messages must be neither lost nor long delayed, because a member learns from
/// heartbeats that another one is full.
final class MemoryLimits: Workload {
    private enum Write { case addition, replacement, deletion }

    /// A member's situation, and when it began.
    private struct Phase {
        struct Facts: Equatable {
            var incarnation: UInt32
            var percent: Int
            var leader: MemberID
            var term: UInt64
        }

        var facts: Facts
        var since: Int64
    }

    private unowned let simulator: Simulator
    private var phases: [Int: Phase] = [:]
    /// The writes that wait for an answer, with the member that must make them fail, if any.
    private var waiting: [Ticket: (write: Write, fullMember: MemberID?)] = [:]
    private var lastRequest: UInt32 = 0
    private var hasGrownAfterFaults = false

    /// Lies above the connections of the other clients.
    private static let connection: UInt32 = 1 << 24
    /// So small that the history of a full member has a few dozen events.
    private static let limitBytes = 1_000_000
    private static let directories = String(repeating: "/d", count: 400)
    private static let interval = 50 * Simulation.millisecond
    /// A report takes two heartbeats, and one more for a member that has just connected.
    private static let reportTime = 600 * Simulation.millisecond

    init(_ simulator: Simulator) { self.simulator = simulator }

    private var isActive: Bool {
        simulator.scenario.profile.faults.contains { $0.kind == .memoryShort }
    }

    var backlog: String? {
        isActive && !hasGrownAfterFaults ? "no key was added since memory is ample again" : nil
    }

    func begin() { if isActive { step() } }

    private func step() {
        for host in simulator.hosts { measure(host) }
        let up = simulator.hosts.filter(\.takesClients)
        if !up.isEmpty, !hasGrownAfterFaults { write(to: simulator.clientRandom.pick(up)) }
        simulator.schedule(after: Self.interval) { [self] in step() }
    }

    private func measure(_ host: Host) {
        guard host.takesClients, let engine = host.engine else { return phases[host.slot] = nil }
        let isShort = !simulator.faultsAreOver && simulator.now < host.memoryShortage.until
        let percent = isShort ? host.memoryShortage.percent : 20
        let bytes = Self.limitBytes / 100 * percent
        host.advance()
        engine.memoryMeasured(
            MemoryUse(limitBytes: Self.limitBytes, usedBytes: bytes, residentBytes: bytes))
        if engine.state.lacksKeys { simulator.coverage.count(.keysDropped) }
        let facts = Phase.Facts(
            incarnation: host.incarnation, percent: percent, leader: engine.leader,
            term: engine.term)
        if phases[host.slot]?.facts != facts {
            phases[host.slot] = Phase(facts: facts, since: simulator.now)
        }
        guard percent > 75, engine.state.historyBytes > Self.limitBytes / 100 else { return }
        simulator.violation = Violation(
            "history goes before writes do",
            "\(host.id) is full, and keeps \(engine.state.historyBytes) bytes of it")
    }

    private func write(to host: Host) {
        lastRequest += 1
        let ticket = Ticket(connection: Self.connection, request: lastRequest)
        let write = simulator.clientRandom.pick([
            Write.addition, .addition, .replacement, .deletion,
        ])
        let number =
            write == .addition ? Int(lastRequest) : simulator.clientRandom.below(Int(lastRequest))
        // Before its report arrives, a member can get an entry that it has no room for.
        let isCostly = write == .addition && phases.values.contains { $0.facts.percent > 85 }
        let path = "/1/growing/\(number)" + (isCostly ? Self.directories : "")
        var request = Request(method: write == .deletion ? .delete : .put, path: Array(path.utf8))
        if write == .replacement { request.previousExists = true }
        let full =
            write == .deletion ? nil : member(above: write == .addition ? 75 : 85, knownTo: host)
        waiting[ticket] = (write, full)
        request.withView { host.engine?.propose(Proposal(.v2($0)), ticket: ticket) }
        host.needsTurn()
    }

    /// Returns a member that uses more than `percent` of its memory, if `host` must know of it.
    private func member(above percent: Int, knownTo host: Host) -> MemberID? {
        guard let own = phases[host.slot] else { return nil }
        if own.facts.percent > percent { return host.id }
        func isSettled(_ slot: Int) -> Bool {
            guard let phase = phases[slot] else { return false }
            return simulator.now - phase.since >= Self.reportTime
                && (phase.facts.leader, phase.facts.term) == (own.facts.leader, own.facts.term)
                && simulator.hosts[slot].engine?.allMembersAreKvd == true
                && simulator.hosts[slot].process?.hasMetAll == true
        }
        guard isSettled(host.slot), simulator.slot(of: own.facts.leader).map(isSettled) == true
        else {
            return nil
        }
        return simulator.hosts.first {
            isSettled($0.slot) && phases[$0.slot]?.facts.percent ?? 0 > percent
        }?.id
    }

    func receive(_ outcome: Outcome, _ ticket: Ticket, from host: Host) throws(Violation) {
        guard let (write, fullMember) = waiting.removeValue(forKey: ticket) else { return }
        switch outcome {
        case .refused(.memoryFull(let member)):
            guard write != .deletion else {
                throw Violation("deletions go on at a memory limit", "\(host.id) refuses one")
            }
            simulator.coverage.count(write == .addition ? .growthRefused : .replacementRefused)
            if member != host.id { simulator.coverage.count(.growthRefusedForOther) }
        case .applied:
            if let fullMember {
                throw Violation(
                    "a member's memory limit holds for all",
                    "\(host.id) takes a write (\(write)) while \(fullMember) is full")
            }
            if write == .addition, simulator.faultsAreOver { hasGrownAfterFaults = true }
            if write == .deletion, host.engine?.memory.isFull == true {
                simulator.coverage.count(.deletedWhileFull)
            }
        default: break
        }
    }
}
