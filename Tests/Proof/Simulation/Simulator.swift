import Cluster
import MemberEngine
import MemberDriver
package import Models
import Platform
import Raft
import RaftModel
import StorageIO

/// A cluster and its environment: time, network, power, clients and an operator.
///
/// `run` takes one event after the other from the queue, and checks what each one leads to before
/// it takes the next.
package final class Simulator: World {
    package let scenario: Scenario
    var conditions: RunConditions
    private var queue = EventQueue<SimulatorEvent>()
    /// Virtual nanoseconds since the start of the run.
    package private(set) var now: Int64 = 0
    /// The number of events so far.
    package private(set) var step: UInt64 = 0
    private var digest = Digest()
    package var coverage = Coverage()
    var checker: InvariantChecker
    var hosts: [Host] = []
    var network: Network
    private(set) var workloads: [any Workload] = []
    var removals = PendingRemovals()
    package var trace: Trace
    /// At the end of a run nothing fails any more, and the cluster must come to rest.
    private(set) var faultsAreOver = false
    var diskRandom: SplitMix64
    var clientRandom: SplitMix64
    /// The number of the operator's last request.
    var lastOperatorTicket: UInt32 = 0

    // MARK: Active faults, by their index in the plan

    /// The pairs of hosts that a fault disconnects.
    var cutPairs: [Int: [Int]] = [:]
    /// The host whose disk a fault affects.
    var diskFaults: [Int: Int] = [:]
    /// How often a flapping connection will still be cut.
    var flapsLeft: [Int: Int] = [:]
    /// The cluster must come to rest without it.
    var absentMember: MemberID?

    /// Set by callbacks that cannot throw. `run` throws it after the event.
    var violation: Violation?

    init(_ scenario: Scenario, trace: Trace) {
        self.scenario = scenario
        conditions = scenario.conditions
        checker = InvariantChecker(
            historyEventsMax: scenario.conditions.historyEventsMax,
            expiry: ExpiryChecker(scenario), v3: V3Checker(scenario))
        network = Network(SplitMix64(seed: scenario.seed, purpose: 2))
        diskRandom = SplitMix64(seed: scenario.seed, purpose: 3)
        clientRandom = SplitMix64(seed: scenario.seed, purpose: 4)
        self.trace = trace
        begin()
    }

    /// Differs between any two runs that are not the same to the last bit.
    package var fingerprint: UInt64 { digest.value }

    private func begin() {
        for slot in 0..<conditions.members { addHost(isFounder: true, slot: slot) }
        if scenario.profile.has(.etcdImport) {
            beginAsEtcd()
        } else {
            checker.begins(with: Bootstrap.entries(founders))
        }
        for host in hosts {
            let swap = host.slot == 0 ? 0 : conditions.swapMilliseconds
            let delay = Int64(host.slot) * 1000 + Int64(swap) * Simulation.millisecond
            schedule(.start(host.slot), after: delay)
        }
        for (i, fault) in scenario.faults.enumerated() { schedule(.fault(i), at: fault.at) }
        schedule(.operate, after: Simulation.second)
        workloads = makeV2Workloads() + makePortWorkloads() + [FinalReads(self)]
        for workload in workloads { workload.begin() }
    }

    private func beginAsEtcd() {
        var random = SplitMix64(seed: scenario.seed, purpose: 7)
        let history = EtcdHistory(
            founders, isRestored: conditions.isRestored, SplitMix64(seed: random.next()))
        checker.begins(with: history)
        do { for host in hosts { try host.runEtcd(history, &random) } } catch {
            preconditionFailure("no disk fails before the run: \(error)")
        }
    }

    func addHost(isFounder: Bool, slot: Int) {
        precondition(slot == hosts.count)
        hosts.append(Host(slot: slot, isFounder: isFounder, seed: scenario.seed, self))
    }

    var founders: [Member] { (0..<conditions.members).map(Host.member(inSlot:)) }

    func slot(of id: MemberID) -> Int? {
        let slot = Int(truncatingIfNeeded: id.rawValue) - 1
        return hosts.indices.contains(slot) ? slot : nil
    }

    func schedule(_ event: SimulatorEvent, at time: Int64) { queue.add(event, at: max(time, now)) }

    func schedule(_ event: SimulatorEvent, after delay: Int64) {
        queue.add(event, at: now + max(0, delay))
    }

    /// Plans a step of a workload. A step on a host waits while that is paused.
    func schedule(
        after delay: Int64, on host: Host? = nil, _ step: @escaping () throws(Violation) -> Void
    ) {
        schedule(.workload(host: host?.slot, step), after: delay)
    }

    // MARK: Running

    /// Runs the scenario to its end, ends all faults, and waits for the cluster to come to rest.
    package func run() throws(Violation) {
        defer { for host in hosts { host.closePort() } }
        while step < scenario.steps { try next() }
        endAllFaults()
        let limit = step + UInt64(Self.restingStepsMax)
        let until = now + Self.restingTimeMax
        while !isAtRest {
            guard step < limit, now < until else { throw notAtRest }
            try next()
        }
        try checkEnd()
    }

    /// Clients retry for up to a minute, while a file job that began on a slow disk runs.
    private static let restingStepsMax = 2_000_000
    private static let restingTimeMax = 300 * Simulation.second

    private func next() throws(Violation) {
        guard let (event, time) = queue.popFirst() else {
            preconditionFailure("members tick for ever")
        }
        if let slot = event.host, hosts[slot].pausedUntil > time, hosts[slot].isRunning {
            queue.add(event, at: hosts[slot].pausedUntil)
            now = time
            return
        }
        (now, checker.now) = (time, time)
        step += 1
        digest.add(UInt64(bitPattern: time) << 5 | event.kind)
        try handle(event)
        if let violation { throw violation }
    }

    private func handle(_ event: SimulatorEvent) throws(Violation) {
        switch event {
        case .tick(let slot, let incarnation):
            if let host = runningHost(slot, incarnation) { host.tick() }
        case .turn(let slot, let incarnation):
            runningHost(slot, incarnation)?.process?.driver.turn()
        case .deliver(let message, let claim, let slot): try deliver(message, claim, to: slot)
        case .committed(let slot, let incarnation):
            if let host = runningHost(slot, incarnation) { try host.commitGroup() }
        case .reported(let slot, let incarnation, let sequence):
            if let host = runningHost(slot, incarnation) { try host.report(through: sequence) }
        case .idle(let slot, let incarnation):
            if let host = runningHost(slot, incarnation) { try host.idle() }
        case .segmentJob(let slot, let incarnation, let job):
            if let host = runningHost(slot, incarnation) { try host.run(job) }
        case .fileJob(let slot, let incarnation):
            if let host = runningHost(slot, incarnation) { try host.runFileJob() }
        case .indexJob(let slot, let incarnation, let job):
            if let host = runningHost(slot, incarnation) { try host.run(job) }
        case .timer(let slot, let incarnation, let action):
            if runningHost(slot, incarnation) != nil { action() }
        case .transfer(let transfer): try begin(transfer)
        case .transferEnds(let transfer): try end(transfer)
        case .transferred(let slot, let incarnation, let member, let succeeded):
            runningHost(slot, incarnation)?.process?.driver.snapshotFinished(
                member, succeeded: succeeded)
        case .stop(let slot, let incarnation, let delay):
            if let host = runningHost(slot, incarnation) { try host.stop(startingAfter: delay) }
        case .end(let slot, let incarnation):
            if let host = runningHost(slot, incarnation) { host.leave() }
        case .start(let slot): try hosts[slot].start()
        case .fault(let i): begin(scenario.faults[i], number: i)
        case .faultEnds(let i): end(scenario.faults[i], number: i)
        case .workload(_, let step): try step()
        case .operate: operate()
        }
    }

    /// The host in `slot`, or nil if its process is not the one that the event was meant for.
    func runningHost(_ slot: Int, _ incarnation: UInt32) -> Host? {
        let host = hosts[slot]
        return host.incarnation == incarnation && host.isRunning ? host : nil
    }

    /// Runs a check inside a call that cannot throw. Only the first violation is kept.
    func checking(_ check: () throws(Violation) -> Void) {
        guard violation == nil else { return }
        do throws(Violation) { try check() } catch { violation = error }
    }

    func addToFingerprint(_ word: UInt64) { digest.add(word) }

    // MARK: The end

    private func endAllFaults() {
        faultsAreOver = true
        trace.note(now) { "all faults end" }
        for i in scenario.faults.indices where scenario.faults[i].at <= now {
            end(scenario.faults[i], number: i)
        }
        for host in hosts {
            host.endFaults()
            if !host.isRunning, host.isStartable { schedule(.start(host.slot), after: 0) }
        }
        for workload in workloads { workload.faultsEnded() }
        conditions.speaksEtcd = false
        conditions.lossPerMille = 0
        conditions.duplicatePerMille = 0
        conditions.answerLossPerMille = 0
        conditions.delayMax = min(conditions.delayMax, 1000)
    }

    /// Whether every member has every committed entry, and every client has its answer.
    private var isAtRest: Bool {
        guard step % 32 == 0, removals.isDone(checker.reference.membership) else { return false }
        guard workloads.allSatisfy({ $0.backlog == nil }) else { return false }
        // Learners must have become voters, if their host still exists.
        guard
            checker.reference.membership.learners.allSatisfy({ learner in
                slot(of: learner.id).map { hosts[$0].isGone } ?? true
            })
        else { return false }
        let ids = checker.reference.membership.ids.filter { $0 != absentMember }
        guard let first = slot(of: ids[0]), let leader = hosts[first].engine?.leader,
            leader != .none
        else { return false }
        return ids.allSatisfy { id in
            guard let slot = slot(of: id), let engine = hosts[slot].engine else { return false }
            return engine.leader == leader && engine.appliedIndex == checker.committedCount
                && engine.lastLogIndex == checker.committedCount
        }
    }

    private var notAtRest: Violation {
        let lines = workloads.compactMap(\.backlog) + hosts.filter { !$0.isGone }.map(\.status)
        return Violation(
            "comes to rest when nothing fails",
            """
            after \(now / Simulation.second) s: \(checker.committedCount) committed, members \
            \(checker.reference.membership.ids); \(lines.joined(separator: "; "))
            """)
    }

    private func checkEnd() throws(Violation) {
        for workload in workloads { try workload.checkEnd() }
        coverage.count(.keyExpired, checker.reference.expiredCount)
        coverage.count(.expiryStep, checker.reference.stepCount)
        coverage.count(.endedInAgreement)
        trace.note(now) { "at rest" }
    }
}
