import Cluster
import MemberEngine
import MemberDriver
import Models
import Platform
import Raft
import RaftModel

/// A change of the membership that the operator requests.
enum MembershipRequest: Equatable {
    case add(slot: Int)
    case remove(MemberID)
    case update(MemberID)
}

/// Members that must be removed. The operator repeats the request until they are.
struct PendingRemovals {
    private var members: [MemberID] = []

    mutating func add(_ member: MemberID) {
        if !members.contains(member) { members.append(member) }
    }

    func isDone(_ membership: Membership) -> Bool { next(membership) == nil }

    func next(_ membership: Membership) -> MemberID? {
        members.first { membership[$0] != nil }
    }
}

extension Simulator {
    private static let membersMax = 7

    /// Repeats unfinished removals. Runs once a second.
    func operate() {
        schedule(.operate, after: Simulation.second)
        for workload in workloads { workload.secondPassed() }
        guard let id = removals.next(checker.reference.membership) else { return }
        let running = hosts.filter(\.isRunning)
        if !running.isEmpty { propose(.remove(id), on: clientRandom.pick(running)) }
    }

    func operate(_ fault: Fault, _ random: inout SplitMix64) {
        guard let host = pickRunningHost(&random) else { return }
        let membership = checker.reference.membership
        switch fault.kind {
        case .addMember:
            guard membership.ids.count < Self.membersMax, hosts.count < Network.hostsMax else {
                return
            }
            let slot = hosts.count
            addHost(isFounder: false, slot: slot)
            propose(.add(slot: slot), on: host)
            hosts[slot].isStarting = true
            schedule(.start(slot), after: fault.duration)
        case .removeMember:
            // A cluster of two may be stuck after a removal: the last member needs the vote of the
            // removed one until it hears of the removal.
            guard membership.ids.count > 2, removals.isDone(membership),
                !hosts.contains(where: \.isDamaged)
            else { return }
            let id = random.pick(membership.ids)
            removals.add(id)
            propose(.remove(id), on: host)
        case .updateMember: propose(.update(random.pick(membership.ids)), on: host)
        case .transfer:
            let host = leaderHost ?? host
            host.advance()
            if host.engine?.handOverLeadership() == true {
                coverage.count(.leadershipTransferred)
            }
            host.needsTurn()
        default:
            if random.chance(percent: 30) {
                host.loseNewestSnapshot()
            } else {
                host.process?.driver.replaceSnapshot()
            }
        }
    }

    private func propose(_ request: MembershipRequest, on host: Host) {
        guard let process = host.process else { return }
        lastOperatorTicket += 1
        let ticket = Ticket(connection: .max, request: lastOperatorTicket)
        process.memberChanges[ticket] = request
        host.advance()
        process.engine.propose(confChange(request), ticket: ticket)
        host.needsTurn()
    }

    private func confChange(_ request: MembershipRequest) -> ConfChange {
        switch request {
        case .add(let slot):
            var member = Host.member(inSlot: slot)
            member.name = ""
            return ConfChange(
                kind: .add, member: member.id, context: MemberJSON.context(member))
        case .remove(let id): return ConfChange(kind: .remove, member: id)
        case .update(let id):
            let urls = ["http://m\(id):\(2380 + clientRandom.below(1000))"]
            return ConfChange(
                kind: .update, member: id,
                context: MemberJSON.context(Member(id: id, peerURLs: urls)))
        }
    }

    /// Passes a member's answer to the operator or the workload that waits for it.
    func receive(_ outcome: Outcome, _ ticket: Ticket, from host: Host) throws(Violation) {
        guard let request = host.process?.memberChanges.removeValue(forKey: ticket) else {
            for workload in workloads { try workload.receive(outcome, ticket, from: host) }
            return
        }
        guard case .memberChange(_, let result) = outcome else {
            throw Violation("answers fit their requests", "\(outcome) for \(request)")
        }
        answered(request, result)
    }

    private func answered(
        _ request: MembershipRequest, _ result: Result<Membership.Effect, MemberChangeError>
    ) {
        switch result {
        case .success(.added): coverage.count(.memberAdded)
        case .success(.updated): coverage.count(.memberUpdated)
        case .success(.removed): break
        case .failure(.refused): coverage.count(.memberChangeAmbiguous)
        case .failure:
            coverage.count(.memberChangeRefused)
            if case .add(let slot) = request, !isListed(hosts[slot].id) {
                hosts[slot].giveUp()
            }
        }
    }

    private func isListed(_ id: MemberID) -> Bool {
        let membership = checker.reference.membership
        return membership[id] != nil || membership.learner(id) != nil
    }

    /// A removed member learns of its removal when it connects to another one.
    func tellRemoved(_ slot: Int) {
        let host = hosts[slot]
        guard host.isRunning else { return }
        schedule(.end(slot, host.incarnation), after: network.delay(conditions))
    }
}
