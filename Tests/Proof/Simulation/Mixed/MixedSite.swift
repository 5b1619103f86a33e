import Cluster
import MemberDriver
import MemberEngine
import Models
import Platform
import RaftModel
import StateMachine
import StorageIO
import V3Model

/// One kvd as a learner, voter or leader among models of etcd 3, for the profile `mixed`.
///
///     MixedSite       takes the next event, and checks the rules
///        ├─ Etcd3Model          an etcd's messages and calls
///        ├─ MixedMember         a run of the kvd, on a disk that loses power
///        └─ PlantedDifference   makes the kvd's state differ
final class MixedSite: World {
    static let cluster = ClusterID(7)
    static let version = SemanticVersion(3, 5, 30)

    let scenario: Scenario
    private(set) var conditions: RunConditions
    private var queue = EventQueue<() -> Void>()
    private(set) var now: Int64 = 0
    private(set) var step: UInt64 = 0
    private var digest = Digest()
    var coverage = Coverage()
    var trace: Trace
    private var network: Network
    var random: SplitMix64
    private var requests: RandomV3Requests
    private var violation: Violation?
    private var faultsEndedAt: Int64?

    /// The kvd is the first.
    let members: [Member]
    let storage: SimulatedStorage
    private(set) var etcds: [Etcd3Model] = []
    private(set) var kvd: MixedMember?
    /// From the planting until the kvd is equal again.
    private(set) var hasDifference = false
    private(set) var lastCutEnd = Int64.min / 2
    /// The etcds' v3 states, by index.
    private var hashes: [UInt64: UInt64] = [:]

    init(_ scenario: Scenario, trace: Trace) {
        (self.scenario, conditions, self.trace) = (scenario, scenario.conditions, trace)
        network = Network(SplitMix64(seed: scenario.seed, purpose: 2))
        random = SplitMix64(seed: scenario.seed, purpose: 3)
        requests = RandomV3Requests(
            random: SplitMix64(seed: scenario.seed, purpose: 4), keysCount: 20)
        requests.leaseIDs = []
        storage = SimulatedStorage(seed: scenario.seed)
        members = (0..<conditions.members).map(Host.member(inSlot:))
        guard random.coin() else { return }
        // Members that were cut off then get a database.
        (conditions.snapshotEntries, conditions.catchUpEntries, conditions.trimLogBytes) = (
            10, 0, 500
        )
        (conditions.flow.cachedBytes, conditions.flow.catchUpSlackBytes) = (0, -(1 << 20))
    }

    var fingerprint: UInt64 { digest.value }
    var clocks: Clocks {
        Clocks(monotonic: Simulation.second + now, wall: Simulation.wallAtStart + now)
    }

    func schedule(after delay: Int64, _ event: @escaping () -> Void) {
        queue.add(event, at: now + max(0, delay))
    }

    func note(_ line: @autoclosure () -> String) { trace.note(now) { line() } }

    /// Ends the run after this event, unless the condition holds.
    func require(_ condition: Bool, _ rule: String, _ details: @autoclosure () -> String) {
        if !condition, violation == nil { violation = Violation(rule, details()) }
    }

    func configuration(of member: Member) -> EngineConfiguration {
        conditions.plainConfiguration(
            of: member.id, named: member.name, in: Self.cluster, seed: random.next())
    }

    // MARK: Running

    func run() throws(Violation) {
        defer {
            kvd?.end()
            queue = EventQueue()
        }
        etcds = members.dropFirst().map { [entries = firstEntries] in Etcd3Model($0, entries, self)
        }
        startKvd(after: 0)
        for fault in scenario.faults {
            schedule(after: fault.at) { [self] in if faultsEndedAt == nil { begin(fault) } }
        }
        write()
        while step < scenario.steps { try next() }
        try comeToRest()
    }

    /// With an even number of members, the kvd is a learner.
    private var firstEntries: [Entry] {
        let isLearner = members.count.isMultiple(of: 2)
        var entries = Bootstrap.entries(Array(members.dropFirst(isLearner ? 1 : 0)))
        entries.append(
            Entry(data: ClusterCommand.setVersion(Self.version.withoutPatch).entryData(id: 1)))
        if isLearner {
            let change = ConfChange.adding(learner: members[0], learnersMax: 1)
            entries.append(Entry(kind: .confChange, data: change.encoded()))
        }
        for place in entries.indices {
            (entries[place].term, entries[place].index) = (Bootstrap.term, UInt64(place + 1))
        }
        return entries
    }

    private func next() throws(Violation) {
        guard let (event, time) = queue.popFirst() else { preconditionFailure("members tick") }
        (now, step) = (time, step + 1)
        digest.add(UInt64(time))
        event()
        if storage.isPoweredOff { stopKvd(losingPower: true, for: 200 * Simulation.millisecond) }
        if hasDifference, isKvdEqual {
            hasDifference = false
            note("the kvd is equal again")
        }
        if let violation { throw violation }
    }

    private func comeToRest() throws(Violation) {
        note("all faults end")
        faultsEndedAt = now
        storage.removeFaults()
        (conditions.lossPerMille, conditions.delayMax) = (0, min(conditions.delayMax, 1000))
        let deadline = max(now, lastCutEnd) + 30 * Simulation.second
        while !isKvdEqual
            || etcds.contains(where: { $0.engine.appliedIndex != kvd?.engine.appliedIndex })
        {
            require(
                now < deadline, "a kvd that differs is equal again within 30 s",
                "\(kvd?.driver?.keyCheck as Any) at \(kvd?.engine.appliedIndex ?? 0), "
                    + "and the etcds at \(etcds.map(\.engine.appliedIndex))")
            try next()
        }
        coverage.count(.endedInAgreement)
    }

    private var isKvdEqual: Bool {
        guard let kvd, kvd.driver?.keyCheck.verdict == .equal else { return false }
        return hashes[kvd.engine.appliedIndex] == kvd.engine.state.v3.view.contentHash
            && kvd.engine.state.etcdFacts.members == etcds[0].engine.state.etcdFacts.members
    }

    /// Called after each turn of an etcd.
    func check(_ state: MemberState) {
        let (index, hash) = (state.appliedIndex, state.v3.view.contentHash)
        guard index >= state.importedIndex else { return }
        let known = hashes.updateValue(hash, forKey: index) ?? hash
        require(known == hash, "no etcd is changed", "two etcds differ at index \(index)")
        require(state.etcdFacts.alarms.isEmpty, "no etcd is changed", "an alarm at index \(index)")
    }

    private func write() {
        guard faultsEndedAt == nil else { return }
        let etcd = random.pick(etcds)
        let space = etcd.engine.state.v3Space
        (requests.revision, requests.compactRevision) = (space.revision, space.compactRevision)
        switch random.below(40) {
        case 0: etcd.propose(.compaction(CompactionRequest(revision: max(1, space.revision - 40))))
        case 1: etcd.propose(.auth(.roleAdd(.init(name: "r\(step)"))))
        default: etcd.propose(requests.write())
        }
        let pause = random.around((random.chance(percent: 2) ? 3000 : 100) * Simulation.millisecond)
        schedule(after: pause) { [self] in write() }
    }

    // MARK: The network

    private func slot(of id: MemberID) -> Int { members.firstIndex { $0.id == id } ?? 0 }

    func etcd(_ id: MemberID) -> Etcd3Model? { etcds.first { $0.engine.memberID == id } }

    func isCut(_ a: MemberID, _ b: MemberID) -> Bool { network.isCut(slot(of: a), slot(of: b)) }

    func send(_ message: Message) {
        guard !isCut(message.from, message.to),
            let arrival = network.arrivals(
                from: slot(of: message.from), to: slot(of: message.to), now: now, conditions,
                &coverage)
        else { return }
        schedule(after: arrival.first - now) { [self] in
            trace.message(now) { "\(message.from) → \(message.to)  \(message.summary)" }
            if let etcd = etcd(message.to) {
                etcd.receive(message)
            } else {
                kvd?.driver?.receive([message])
            }
        }
    }

    // MARK: Faults

    private func begin(_ fault: Fault) {
        note("fault: \(fault.kind)")
        switch fault.kind {
        case .kill, .powerLoss: stopKvd(losingPower: fault.kind == .powerLoss, for: fault.duration)
        case .powerLossAtCall: storage.failPower(within: 30, &random)
        case .split: cut(random.below(members.count), for: 5 * fault.duration)
        case .transfer:
            for etcd in etcds { try? etcd.engine.handOverLeadership(to: members[0].id) }
        case .snapshot: kvd?.driver?.replaceSnapshot()
        default: plant()
        }
    }

    private func cut(_ slot: Int, for duration: Int64) {
        let pairs = members.indices.flatMap { [Network.pair($0, slot), Network.pair(slot, $0)] }
        network.cut(pairs)
        lastCutEnd = max(lastCutEnd, now + duration)
        schedule(after: duration) { [self] in network.heal(pairs) }
    }

    private func plant() {
        guard let engine = kvd?.engine, !hasDifference, isKvdEqual, engine.isComparable else {
            return
        }
        let difference = random.pick(PlantedDifference.allCases)
        note("the kvd gets \(difference) at index \(engine.appliedIndex)")
        difference.plant(in: engine.state)
        hasDifference = true
        kvd?.plantedCount += 1
        coverage.count(engine.isLeader ? .leaderDiverged : .storeDiverged)
    }

    func stopKvd(losingPower: Bool, for duration: Int64) {
        kvd.take()?.end()
        storage.removeFaults()
        if losingPower { storage.crash() } else { storage.killProcess() }
        startKvd(after: duration)
    }

    private func startKvd(after delay: Int64) {
        schedule(after: delay) { [self] in
            guard kvd == nil else { return }
            do { kvd = try MixedMember(self) } catch {
                require(storage.isPoweredOff, "members start after a crash", "\(error)")
            }
        }
    }
}
