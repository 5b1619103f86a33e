import BackupArchive
import Cluster
import MemberEngine
import Models
import Platform
import RaftModel
import StateMachine
import StorageIO

/// An operator on a bad day, who takes each step at random and stops no other member for it.
final class SiteOperator {
    private unowned let site: Site
    private let tools: SiteTools
    private var backups: [RestoreOrder] = []
    private var lastOrder: RestoreOrder?
    /// Each has a volume for each machine.
    private var copies: [[Volume]] = []

    init(_ site: Site) { (self.site, tools) = (site, SiteTools(site: site)) }

    func act(_ kind: Fault.Kind, on machine: Machine) {
        switch kind {
        case .backup: backUp(machine)
        case .restoreDrill:
            if let order = drawOrder() { tools.restore(order, for: machine)?.isGone = true }
        case .restore: restore()
        case .recover, .force: continueAlone(on: machine, isForced: kind == .force)
        case .wipe: wipe(site.random.coin() ? [machine] : drawMajority())
        case .oldDirectory: bringBack(to: site.random.coin() ? [machine] : site.machines)
        case .beginTwice: beginTwice(on: machine)
        case .copy: copyVolumes()
        case .revert: if !copies.isEmpty { revert(drawMajority(), to: drawCopies()) }
        case .addMember: add(machine)
        default: preconditionFailure("a site has no fault \(kind)")
        }
    }

    /// Starts the machines with empty data dirs.
    func found(on machines: [Machine]) {
        for machine in machines {
            let timeline = Timeline(.empty, at: UInt64(site.machines.count), Keys())
            machine.mount(
                Volume(newDisk(), of: machine.founder.id, on: machine, .founding, in: timeline))
        }
    }

    private func newDisk() -> SimulatedStorage { SimulatedStorage(seed: site.random.next()) }

    /// Returns all machines, or just a majority.
    private func drawMajority() -> [Machine] {
        var chosen = site.machines
        let count = site.random.coin() ? chosen.count : chosen.count / 2 + 1
        while chosen.count > count { chosen.remove(at: site.random.below(chosen.count)) }
        return chosen
    }

    // MARK: Restores

    private func backUp(_ machine: Machine) {
        if let order = (machine.member?.volume).flatMap(tools.backUp) { backups.append(order) }
    }

    /// Some points lie before, behind or between what the archive has.
    private func drawOrder() -> RestoreOrder? {
        if !backups.isEmpty, site.random.chance(percent: 20) { return site.random.pick(backups) }
        guard !site.folders.isEmpty else { return nil }
        let (path, folder) = site.random.pick(site.folders.sorted { $0.key < $1.key })
        let index =
            folder.timeline.firstIndex + UInt64(site.random.below(folder.timeline.points.count))
        guard let point = folder.timeline[index] else { return nil }
        let shift = site.random.between(0, 4 * Simulation.second) - Simulation.second
        var order =
            site.random.coin()
            ? RestoreOrder(source: path, meant: folder) : RestoreOrder(source: Site.archive)
        order.point = site.random.pick([
            .end, .index(index), .revision(point.keys.revision),
            .time(Simulation.wallAtStart + point.committedAt + shift),
        ])
        order.bump = site.random.pick([0, 0, 0, 5, 1_000_000_000])
        return order
    }

    private func restore() {
        for _ in 0..<4 {
            let isRepeated = lastOrder != nil && site.random.chance(percent: 30)
            guard let order = isRepeated ? lastOrder : drawOrder(), restoreMembers(by: order) else {
                continue
            }
            // The second restore may come before the first has a leader or a name.
            if site.random.chance(percent: 25) {
                later(700) { _ = $0.restoreMembers(by: order) }
            }
            return lastOrder = order
        }
    }

    /// Returns false if the restore is refused.
    private func restore(_ machines: [Machine], by order: RestoreOrder) -> Bool {
        let earlier = site.timelines
        for machine in machines {
            guard
                let volume = tools.restore(order, for: machine)
                    ?? tools.restore(order, for: machine)
            else { return false }
            if earlier.contains(where: volume.timeline.beginsLike) {
                site.coverage.count(.restoredTwice)
            }
            machine.mount(volume)
        }
        return true
    }

    private func restoreMembers(by order: RestoreOrder) -> Bool {
        let chosen = drawMajority()
        guard restore(chosen, by: order) else { return false }
        let rest = site.machines.filter { machine in !chosen.contains { $0 === machine } }
        site.coverage.count(rest.isEmpty ? .restoredAll : .restoredMajority)
        for machine in rest where site.random.coin() {
            later(2000) { $0.tools.restore(order, for: machine, isLate: true).map(machine.mount) }
        }
        return true
    }

    private func later(_ milliseconds: Int64, _ step: @escaping (SiteOperator) -> Void) {
        site.schedule(after: site.random.around(milliseconds * Simulation.millisecond)) { [self] in
            if !site.faultsAreOver { step(self) }
        }
    }

    // MARK: Copies

    /// Copies the volumes of one history, with the members running or stopped.
    private func copyVolumes() {
        let running = site.running
        guard running.count == site.machines.count,
            running.allSatisfy({ $0.engine.state.history.name != nil && $0.engine.isCurrent }),
            running.allSatisfy({ $0.volume.timeline === running[0].volume.timeline })
        else { return }
        if site.random.coin() { for machine in site.machines { machine.mount(machine.volume) } }
        copies.append(running.map { $0.volume.copy(on: site) })
        for copy in copies[copies.count - 1] { copy.isGone = true }
    }

    private func drawCopies() -> [Volume] { site.random.pick(Array(copies.suffix(3))) }

    private func revert(_ machines: [Machine], to copies: [Volume]) {
        site.branches.hasReverted = true
        site.coverage.count(.revertedToCopies)
        for machine in machines { machine.mount(copies[machine.slot].copy(on: site)) }
    }

    // MARK: Other steps

    private func continueAlone(on machine: Machine, isForced: Bool) {
        guard let member = machine.member, member.engine.isMember,
            member.engine.appliedIndex >= member.volume.timeline.firstIndex
        else { return }
        machine.stop(losingPower: site.random.coin())
        if isForced { member.volume.start = .forced }
        machine.mount(isForced ? member.volume : tools.recover(member.volume, on: machine))
    }

    private func wipe(_ machines: [Machine]) {
        for machine in machines { machine.volume?.isGone = true }
        site.coverage.count(.dirWiped)
        found(on: machines)
    }

    private func beginTwice(on machine: Machine) {
        let order = site.random.coin() ? backups.last : nil
        let pause = site.random.around(2500 * Simulation.millisecond)
        begin(site.machines, by: order, cutFor: pause)
        site.schedule(after: pause) { [self] in
            if !site.faultsAreOver { begin([machine], by: order, cutFor: pause) }
        }
    }

    /// Restores or wipes the machines, while each link is down by chance.
    private func begin(_ machines: [Machine], by order: RestoreOrder?, cutFor duration: Int64) {
        for a in site.machines.indices {
            for b in 0..<a where site.random.chance(percent: 30) {
                site.cut([Network.pair(a, b), Network.pair(b, a)], for: duration)
            }
        }
        guard let order else { return wipe(machines) }
        _ = restore(machines, by: order)
    }

    /// Mounts the dirs that the machines had in an earlier history.
    private func bringBack(to machines: [Machine]) {
        let old = site.volumes.filter { !$0.isGone && site.machines[$0.slot].volume !== $0 }
        guard !old.isEmpty else { return }
        let timeline = site.random.pick(old).timeline
        for volume in old where volume.timeline === timeline {
            guard let machine = machines.first(where: { $0.slot == volume.slot }) else { continue }
            site.coverage.count(.oldDirReturned)
            machine.mount(volume)
        }
    }

    /// Grows a recovered or forced cluster.
    private func add(_ machine: Machine) {
        let leader = site.running.first {
            $0.engine.isLeader && $0.volume.timeline.beginning == .alone
        }
        guard let leader, case let timeline = leader.volume.timeline,
            !site.volumes.contains(where: { $0.timeline === timeline && $0.slot == machine.slot })
        else { return }
        let id = MemberID(site.random.next() | 1)
        leader.add(Member(id: id, peerURLs: [machine.url]))
        site.coverage.count(.memberInvited)
        machine.mount(
            Volume(newDisk(), of: id, on: machine, .joining(leader.engine.clusterID), in: timeline))
    }

    // MARK: The end of a run

    /// Each history that still has the dirs of a majority goes on, beside members of the others.
    func reviveHistories() throws(Violation) {
        for timeline in site.timelines {
            let all = site.volumes.filter { $0.timeline === timeline }
            let left = all.filter { !$0.isGone && !$0.isIncomplete && $0.start != .forced }
            // Members pass on the tags that they know, so a refusal can spread to any of them.
            guard left.allSatisfy({ !left.contains(where: $0.mayRefuse) }) else { continue }
            let voters = left.filter { timeline.membership[$0.member] != nil }
            // The log may be about to make any added member a voter.
            guard 2 * voters.count > timeline.membership.ids.count,
                timeline.beginning != .alone || left.count == all.count
            else { continue }
            site.note("\(left) are revived")
            for volume in left { site.machines[volume.slot].mount(volume) }
            try site.awaitWrites(on: voters, "a majority of one history makes progress")
            site.coverage.count(.historyRevived)
        }
    }

    /// A majority of copies serves, and goes on when the members with later dirs return.
    func revertForGood() throws(Violation) {
        let chosen = drawMajority()
        let rest = site.machines.filter { machine in !chosen.contains { $0 === machine } }
        let later = rest.compactMap(\.volume)
        for machine in rest { machine.mount(nil) }
        revert(chosen, to: drawCopies())
        let reverted = chosen.compactMap(\.volume)
        try site.awaitWrites(on: reverted, "a majority of one history makes progress")
        for volume in later { site.machines[volume.slot].mount(volume) }
        for _ in 0..<5 {
            try site.awaitWrites(on: reverted, "a majority of one history makes progress")
        }
        site.coverage.count(.historyRevived)
    }

    /// A restored majority serves beside the old members, which join it once they are restored.
    func restoreInTwoSteps() throws(Violation) {
        guard var order = backups.last else { return }
        // No earlier dir has this state, so none can take a member's place.
        order.bump = 77
        var restored: [Volume] = []
        for machine in site.machines {
            guard let volume = tools.restore(order, for: machine) else {
                throw Violation("a backup and the end of a folder can be restored", order.source)
            }
            machine.mount(volume)
            restored.append(volume)
            guard 2 * restored.count > site.machines.count else { continue }
            try site.awaitWrites(on: restored, "members of one restore form one history")
        }
    }
}
