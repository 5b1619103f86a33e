import Cluster
import Models
import Platform
import RaftModel
import StorageIO

/// The machines of one cluster over several histories, for the profile `restores`. A `Simulator`
/// checks one log in depth. Here ids, terms and indices repeat, and machines change their disks.
///
///     Site                   takes the next event
///        ├─ Machine            an address, and the `Volume` that is mounted there
///        │   └─ SiteMember       a running member, with `SiteLinks` and a `SiteArchiver`
///        ├─ SiteOperator       restores, recovers, forces, wipes, and brings old volumes back
///        │   └─ RestoreChecker   compares each restore with the point that was asked for
///        ├─ BranchChecker      follows the members once a majority has gone back to copies
///        └─ Timeline           the true states of one history, and the volumes that belong to it
final class Site: World {
    static let archive = "/shared/archive"

    let scenario: Scenario
    private(set) var conditions: RunConditions
    private var queue = EventQueue<() -> Void>()
    private(set) var now: Int64 = 0
    private(set) var step: UInt64 = 0
    var digest = Digest()
    var coverage = Coverage()
    var trace: Trace
    var network: Network
    var random: SplitMix64
    private var violation: Violation?
    private(set) var faultsAreOver = false

    /// All machines have it at `/shared`.
    let shared: SimulatedStorage
    private(set) var machines: [Machine] = []
    /// All that were ever made, the oldest first.
    var volumes: [Volume] = []
    /// The history that has written each folder of the archive, and its last durable entry there.
    var folders: [String: (timeline: Timeline, index: UInt64)] = [:]
    private(set) lazy var branches = BranchChecker(self)
    /// When each write was sent, by its number.
    private(set) var sentAt: [Int64] = [0]

    init(_ scenario: Scenario, trace: Trace) {
        (self.scenario, conditions, self.trace) = (scenario, scenario.conditions, trace)
        network = Network(SplitMix64(seed: scenario.seed, purpose: 2))
        random = SplitMix64(seed: scenario.seed, purpose: 3)
        shared = SimulatedStorage(seed: scenario.seed)
        try? shared.createDirectories(Self.archive)
        machines = (0..<conditions.members).map { Machine(slot: $0, self) }
    }

    var fingerprint: UInt64 { digest.value }
    var wall: Int64 { Simulation.wallAtStart + now }
    var running: [SiteMember] { machines.compactMap(\.member) }
    var status: String { running.map(\.status).joined(separator: "; ") }
    var initialCluster: String { machines.map { "\($0.name)=\($0.url)" }.joined(separator: ",") }

    /// The histories that have committed something, the oldest first.
    var timelines: [Timeline] {
        var seen: Set<ObjectIdentifier> = []
        return volumes.map(\.timeline).filter {
            $0.hasCommits && seen.insert(ObjectIdentifier($0)).inserted
        }
    }

    /// Returns the machine at a member's peer URL, whatever runs there.
    func machine(of id: MemberID) -> Machine? {
        machines.first { $0.founder.id == id }
            ?? volumes.last { $0.member == id }.map { machines[$0.slot] }
    }

    func schedule(after delay: Int64, _ event: @escaping () -> Void) {
        queue.add(event, at: now + max(0, delay))
    }

    func note(_ line: @autoclosure () -> String) { trace.note(now) { line() } }

    /// Ends the run after this event, unless the condition holds.
    func require(_ condition: Bool, _ rule: String, _ details: @autoclosure () -> String) {
        if !condition, violation == nil { violation = Violation(rule, details()) }
    }

    // MARK: Running

    func run() throws(Violation) {
        defer {
            for machine in machines { machine.stop() }
            queue = EventQueue()
        }
        let person = SiteOperator(self)
        person.found(on: machines)
        for fault in scenario.faults {
            schedule(after: fault.at) { [self] in if !faultsAreOver { begin(fault, person) } }
        }
        write()
        while step < scenario.steps { try next() }
        endAllFaults()
        try branches.hasReverted ? person.revertForGood() : person.reviveHistories()
        try person.restoreInTwoSteps()
        if let violation { throw violation }
        coverage.count(.endedInAgreement)
    }

    private func next() throws(Violation) {
        guard let (event, time) = queue.popFirst() else { preconditionFailure("clients go on") }
        (now, step) = (time, step + 1)
        digest.add(UInt64(time))
        event()
        if shared.isPoweredOff {
            coverage.count(.archiveInterrupted)
            shared.crash()
        }
        for machine in machines { machine.restartIfPoweredOff() }
        if let violation { throw violation }
    }

    /// Runs until the volumes are in one history, and each has acknowledged a new write.
    func awaitWrites(on volumes: [Volume], _ rule: String) throws(Violation) {
        let begun = now
        while !volumes.allSatisfy({
            $0.acknowledgedAt > begun && $0.timeline === volumes[0].timeline
        }) {
            require(
                now < begun + 60 * Simulation.second, rule,
                "\(volumes) take no writes: \(status)")
            try next()
        }
    }

    private func write() {
        if let member = random.pick(machines).member {
            member.propose(Write(number: sentAt.count))
            sentAt.append(now)
        }
        let isIdle = !faultsAreOver && random.chance(percent: 1)
        let pause = random.around((isIdle ? 3000 : 120) * Simulation.millisecond)
        schedule(after: pause) { [self] in write() }
    }

    // MARK: Faults

    private func begin(_ fault: Fault, _ person: SiteOperator) {
        note("fault: \(fault.kind)")
        let machine = random.pick(machines)
        switch fault.kind {
        case .kill, .powerLoss:
            machine.stop(losingPower: fault.kind == .powerLoss)
            machine.start(after: fault.duration)
        case .powerLossAtCall:
            (random.coin() ? shared : machine.volume?.storage)?.failPower(within: 30, &random)
        case .split:
            let pairs = machines.flatMap {
                [Network.pair($0.slot, machine.slot), Network.pair(machine.slot, $0.slot)]
            }
            cut(pairs, for: 3 * fault.duration)
        default: person.act(fault.kind, on: machine)
        }
    }

    func cut(_ pairs: [Int], for duration: Int64) {
        network.cut(pairs)
        schedule(after: duration) { [self] in network.heal(pairs) }
    }

    private func endAllFaults() {
        note("all faults end")
        faultsAreOver = true
        for storage in volumes.map(\.storage) + [shared] { storage.removeFaults() }
        (conditions.lossPerMille, conditions.delayMax) = (0, min(conditions.delayMax, 1000))
    }
}

extension SimulatedStorage {
    func failPower(within callCount: Int, _ random: inout SplitMix64) {
        inject(StorageFault(nth: 1 + random.below(callCount), .powerFailure))
    }
}
