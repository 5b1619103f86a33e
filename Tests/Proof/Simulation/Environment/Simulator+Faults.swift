import Cluster
import MemberEngine
import MemberDriver
import Platform
import Raft
import RaftModel
import StorageIO

extension Simulator {
    /// Whether processes may be killed now.
    var crashes: Bool { !faultsAreOver && scenario.profile.faults.contains { $0.kind == .kill } }

    func begin(_ fault: Fault, number: Int) {
        guard !faultsAreOver else { return }
        var random = SplitMix64(seed: fault.draw)
        trace.note(now) { "fault: \(fault.kind.rawValue)" }
        for workload in workloads { workload.faultBegan() }
        switch fault.kind {
        case .split, .oneWay, .bridge, .flapping, .isolateLeader: cut(fault, number, &random)
        case .congestion:
            guard let host = pickRunningHost(&random) else { return }
            network.heldUntil[host.slot] = now + fault.duration / 3
        case .kill, .powerLoss, .powerLossAtCall, .killLeader, .powerLossOfAll, .outage, .stop,
            .loneRestart:
            end(fault, &random)
        case .absence: beginAbsence(fault, number, &random)
        case .diskFull, .diskSlow, .diskError: disturbDisk(fault, number, &random)
        case .diskStall: stallDisks(fault, &random)
        case .memoryShort:
            pickRunningHost(&random)?.memoryShortage = (
                percent: random.pick([68, 78, 78, 88]), until: now + fault.duration * 4
            )
        case .rot: rot(&random)
        case .pause: pause(fault, &random)
        case .clockJump, .clockDrift: disturbClock(fault, &random)
        case .addMember, .removeMember, .updateMember, .transfer, .snapshot:
            operate(fault, &random)
        case .backup, .restore, .restoreDrill, .recover, .force, .wipe, .oldDirectory, .beginTwice,
            .copy, .revert:
            preconditionFailure("only a site has several histories")
        }
    }

    func end(_ fault: Fault, number: Int) {
        if let pairs = cutPairs.removeValue(forKey: number) { network.heal(pairs) }
        if let slot = diskFaults.removeValue(forKey: number) {
            hosts[slot].diskSlowFactor = 1
            hosts[slot].storage.capacityBytes = nil
        }
        if fault.kind == .flapping, !faultsAreOver, let left = flapsLeft[number], left > 0 {
            flapsLeft[number] = left - 1
            begin(fault, number: number)
        }
    }

    func pickRunningHost(_ random: inout SplitMix64) -> Host? {
        let running = hosts.filter { !$0.isGone && $0.isRunning }
        return running.isEmpty ? nil : random.pick(running)
    }

    /// The leader of the latest term.
    var leaderHost: Host? {
        hosts.filter { $0.engine?.isLeader == true }
            .max { ($0.engine?.term ?? 0) < ($1.engine?.term ?? 0) }
    }

    // MARK: The network

    private func cut(_ fault: Fault, _ number: Int, _ random: inout SplitMix64) {
        let slots = hosts.filter { !$0.isGone }.map(\.slot)
        guard slots.count > 1 else { return }
        var pairs: [Int] = []
        func cutBetween(_ a: Int, _ b: Int) {
            pairs += [Network.pair(a, b), Network.pair(b, a)]
        }
        switch fault.kind {
        case .split:
            let side = slots.map { _ in random.coin() }
            for i in slots.indices {
                for j in slots.indices where i < j && side[i] != side[j] {
                    cutBetween(slots[i], slots[j])
                }
            }
            coverage.count(.partitionSplit)
        case .oneWay:
            let from = random.pick(slots)
            for to in slots where to != from && random.chance(percent: 70) {
                pairs.append(
                    random.coin() ? Network.pair(from, to) : Network.pair(to, from))
            }
            coverage.count(.partitionOneWay)
        case .bridge:
            // Only one member can reach both halves.
            guard slots.count > 2 else { return }
            let bridge = random.pick(slots)
            let rest = slots.filter { $0 != bridge }
            let middle = 1 + random.below(rest.count - 1)
            for a in rest[..<middle] { for b in rest[middle...] { cutBetween(a, b) } }
            coverage.count(.partitionBridge)
        case .flapping:
            let (a, b) = (random.pick(slots), random.pick(slots))
            if a != b { cutBetween(a, b) }
            flapsLeft[number, default: 6] += 0
            coverage.count(.partitionFlapping)
        default:
            guard let leader = leaderHost else { return }
            for other in slots where other != leader.slot { cutBetween(leader.slot, other) }
            coverage.count(.leaderIsolated)
        }
        network.cut(pairs)
        cutPairs[number] = pairs
        let duration = fault.kind == .flapping ? fault.duration / 8 : fault.duration * 2
        schedule(.faultEnds(number), after: duration)
    }

    // MARK: Processes and power

    private func end(_ fault: Fault, _ random: inout SplitMix64) {
        let host = fault.kind == .killLeader ? leaderHost : pickRunningHost(&random)
        guard let host else { return }
        switch fault.kind {
        case .powerLossOfAll:
            for host in hosts where host.isRunning { losePower(host, fault, &random) }
        case .outage:
            var long = fault
            long.duration *= 10
            coverage.count(.outage)
            for host in hosts where host.isRunning { losePower(host, long, &random) }
        case .loneRestart: host.loneRestart = fault
        case .powerLoss: losePower(host, fault, &random)
        case .stop: host.retire(startingAfter: fault.duration)
        case .powerLossAtCall:
            host.storage.inject(StorageFault(nth: 1 + random.below(60), .powerFailure))
        case .killLeader where random.coin(): losePower(host, fault, &random)
        default:
            coverage.count(.processKilled)
            host.kill()
            restart(host, fault)
        }
    }

    /// The leader comes back without pre-votes, so its term rises while it is cut off.
    private func beginAbsence(_ fault: Fault, _ number: Int, _ random: inout SplitMix64) {
        guard absentMember == nil, let leader = leaderHost, let absent = pickRunningHost(&random),
            absent !== leader
        else { return }
        coverage.count(.memberAbsent)
        absentMember = absent.id
        absent.giveUp()
        let isolation = Fault(.isolateLeader, at: now, duration: fault.duration * 3, draw: 0)
        cut(isolation, number, &random)
        leader.kill()
        leader.forgetKvds()
        restart(leader, fault)
    }

    /// `host` has just acknowledged a write, and its log may not say yet that it is committed.
    func restartAlone(_ host: Host, _ fault: Fault) {
        guard !faultsAreOver else { return }
        coverage.count(.loneRestart)
        for other in hosts where other.isRunning {
            var own = fault
            own.duration *= other === host ? 0 : 5
            other.losePower(keeping: .nothing)
            restart(other, own)
        }
    }

    private func losePower(_ host: Host, _ fault: Fault, _ random: inout SplitMix64) {
        coverage.count(.powerLost)
        let survivors: SimulatedStorage.Survivors =
            switch random.below(4) {
            case 0: .nothing
            case 1: .everything
            default: .any
            }
        host.losePower(keeping: survivors)
        restart(host, fault)
    }

    private func restart(_ host: Host, _ fault: Fault) {
        guard host.isStartable else { return }
        host.isStarting = true
        schedule(.start(host.slot), after: fault.duration)
    }

    private func pause(_ fault: Fault, _ random: inout SplitMix64) {
        let host = random.coin() ? leaderHost : pickRunningHost(&random)
        guard let host else { return }
        coverage.count(.memberPaused)
        host.pause(for: fault.duration * 3)
        // The wall times in messages that wait for the member get stale.
        checker.expiry.wallsDisturbed(until: host.pausedUntil)
    }

    // MARK: Disks and clocks

    private func disturbDisk(_ fault: Fault, _ number: Int, _ random: inout SplitMix64) {
        guard let host = pickRunningHost(&random) else { return }
        switch fault.kind {
        case .diskFull:
            host.diskFullUntil = now + fault.duration * 3
            host.storage.capacityBytes = host.storage.usedBytes + random.below(8192)
        case .diskSlow:
            coverage.count(.diskSlow)
            host.diskSlowFactor = random.pick([10, 100, 1000])
        default:
            coverage.count(.diskError)
            trace.note(now) { "a call to the disk of \(host.id) will fail" }
            let operation: StorageOperation = random.pick([
                .sync, .write, .rename, .open, .syncDirectory,
            ])
            host.storage.inject(
                StorageFault(operation, nth: 1 + random.below(4), .fail(Host.diskErrorCode)))
            return
        }
        diskFaults[number] = host.slot
        schedule(.faultEnds(number), after: fault.duration * 3)
    }

    private func stallDisks(_ fault: Fault, _ random: inout SplitMix64) {
        let one = random.coin() ? leaderHost : pickRunningHost(&random)
        for host in random.chance(percent: 25) ? hosts : one.map({ [$0] }) ?? [] {
            host.diskStalledUntil = max(host.diskStalledUntil, now + fault.duration * 5)
        }
    }

    private func disturbClock(_ fault: Fault, _ random: inout SplitMix64) {
        guard let host = pickRunningHost(&random) else { return }
        if fault.kind == .clockJump {
            coverage.count(.wallClockJumped)
            checker.expiry.wallsDisturbed(until: now)
            host.jumpWall(by: random.between(-3600, 3600) * Simulation.second)
        } else {
            coverage.count(.clockDrifted)
            host.setDrift(perMillion: random.between(-200_000, 200_000))
        }
    }
}
