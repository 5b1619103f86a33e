import MemberDriver
import MemberEngine
import Platform
import StateMachine
import Testing
import V3Model
import V3Store

extension EngineCluster {
    /// Returns a started cluster in which v3 is on.
    static func withV3(
        size: Int = 3, configure: @escaping (inout EngineConfiguration) -> Void = { _ in }
    ) throws -> (EngineCluster, leader: Int) {
        let (cluster, leader) = try started(size: size, configure: configure)
        cluster[leader].propose(Proposal(.v3Switch), ticket: cluster.nextTicket())
        cluster.tick()
        try #require(cluster.members.allSatisfy { $0.engine.state.v3.isOn })
        return (cluster, leader)
    }

    /// Proposes a command, and runs no member.
    func submit(_ command: V3Command, on i: Int) -> Ticket {
        let ticket = nextTicket()
        self[i].propose(Proposal(.v3(V3Entry(command))), ticket: ticket)
        return ticket
    }

    @discardableResult
    func run(_ command: V3Command, on i: Int) -> Result<V3Result, V3Error>? {
        let ticket = submit(command, on: i)
        settle()
        guard case .applied(let result, _)? = answer(ticket, on: i) else { return nil }
        return result.v3Result
    }

    func grant(_ id: Int64, ttl: Int64, on i: Int) {
        run(.leaseGrant(LeaseGrantRequest(ttl: ttl, id: id)), on: i)
    }

    func ask(_ question: LeaderQuestion, on i: Int) -> Ticket {
        let ticket = nextTicket()
        members[i].driver?.advance()
        self[i].ask(question, ticket: ticket)
        settle()
        return ticket
    }

    func number(_ ticket: Ticket, on i: Int) -> Int64? {
        if case .answered(let number)? = answer(ticket, on: i) { number } else { nil }
    }

    func number(for question: LeaderQuestion, on i: Int) -> Int64? {
        number(ask(question, on: i), on: i)
    }

    func keys(on i: Int) -> RevisionView { self[i].state.v3.view.keys }

    func hasLease(_ id: Int64, on i: Int) -> Bool { keys(on: i).lease(id) != nil }

    func measureMemory(percent: Int, of limitBytes: Int, on i: Int) {
        let bytes = limitBytes / 100 * percent
        members[i].driver?.memoryMeasured(
            MemoryUse(limitBytes: limitBytes, usedBytes: bytes, residentBytes: bytes))
    }

    func tick(times: Int) { for _ in 0..<times { tick() } }

    /// Returns the ticks until a member has lost the lease.
    func ticksUntilEnd(of id: Int64, on i: Int) -> Int {
        let start = monotonic
        _ = tick(until: { !hasLease(id, on: i) }, limit: 400)
        return Int((monotonic - start) / 100_000_000)
    }
}

extension V3Command {
    static func puts(_ numbers: Range<Int>, lease: Int64 = 0) -> V3Command {
        let keys = numbers.map { Array("k\($0)".utf8) }
        return .txn(TxnRequest(success: keys.map { .put(PutRequest(key: $0, lease: lease)) }))
    }
}
