import Cluster
import MemberEngine
import MemberDriver
import Models
import Platform
import RaftModel
import Storage
import StorageIO

/// A machine with its own disk and clocks, and the member that runs on it.
final class Host {
    let slot: Int
    let isFounder: Bool
    let storage: SimulatedStorage
    unowned let simulator: Simulator
    private let seed: UInt64
    /// Counts starts.
    private(set) var incarnation: UInt32 = 0
    private(set) var process: MemberProcess?
    /// The member left the cluster or cannot be repaired. It never starts again.
    private(set) var isGone = false
    var isStarting = false
    private(set) var startedAt: Int64 = 0
    /// Files were damaged, and the member does not have all of its data again yet.
    var hasBitRot = false { didSet { logBeforeRot = hasBitRot ? durable : nil } }
    private(set) var logBeforeRot: ObservedLog?
    /// The member's data dir says that its store is damaged.
    var isVoid = false
    /// Its v3 keys were changed behind its back, and are not replaced yet.
    var hasDiverged = false
    var divergenceCount = 0
    /// No kvd has been started on it yet.
    var runsEtcd = false
    /// Waits for the next write that it acknowledges.
    var loneRestart: Fault?
    var pausedUntil: Int64 = 0
    /// The share of its memory limit that the member uses until then.
    var memoryShortage: (percent: Int, until: Int64) = (0, 0)

    // MARK: Clocks, which run `1 + driftPerMillion / 10⁶` times as fast as virtual time

    private var clockBase: Int64 = 0
    private var clockSince: Int64 = 0
    private var driftPerMillion: Int64 = 0
    private var wallOffset: Int64

    // MARK: What checks know about the member

    /// The part of its log that was reported durable, and the batches that it wrote since.
    var durable = ObservedLog()
    var submitted: [SubmittedBatch] = []
    /// Its log in memory.
    var written = ObservedLog()
    var knownCommit: UInt64 = 0
    var knownApplied: UInt64 = 0
    var lastTermLed: UInt64 = 0
    /// Ticks since the last message of its leader.
    private var ticksWithoutLeader = 0
    /// The oldest applied index at which it may answer a plain read. It has shown this state
    /// before, or some client was told of it before this member started.
    var readIndexMin: UInt64 = 0
    /// The last write that it has acknowledged itself. No read of it may ever lack that.
    var acknowledgedIndex: UInt64 = 0
    /// When it last knew a leader, started, or continued after a long pause.
    var leaderSeenAt: Int64 = 0

    // MARK: The disk

    var diskSlowFactor: Int64 = 1
    var diskFullUntil: Int64 = 0
    var diskStalledUntil: Int64 = 0
    /// Ticks in a row at which entries waited for a stalled disk.
    var ticksStalled = 0
    /// A durable marker covers everything before this byte of this segment.
    var markedDurable: (segment: WALSegmentName, bytes: Int)?

    init(slot: Int, isFounder: Bool, seed: UInt64, _ simulator: Simulator) {
        (self.slot, self.isFounder, self.simulator) = (slot, isFounder, simulator)
        self.seed = seed &+ UInt64(slot) &* 0x1000
        storage = SimulatedStorage(seed: self.seed)
        var random = SplitMix64(seed: self.seed, purpose: 5)
        clockBase = random.between(1, 1000) * Simulation.second
        wallOffset = Simulation.wallAtStart - (simulator.conditions.hasEqualWalls ? clockBase : 0)
    }

    var id: MemberID { MemberID(UInt64(slot) + 1) }
    var engine: Engine? { process?.driver.engine }
    var isDamaged: Bool { hasBitRot || isVoid }
    var isRunning: Bool { process != nil }
    var takesClients: Bool { process?.refusesClients == false && !hasDiverged }
    var isStartable: Bool { !isGone && !isStarting && process == nil }

    static func member(inSlot slot: Int) -> Member {
        Member(
            id: MemberID(UInt64(slot) + 1), peerURLs: ["http://m\(slot + 1):2380"],
            name: "m\(slot + 1)")
    }

    /// One line about the member, for a cluster that does not come to rest.
    var status: String {
        guard let engine else { return "\(id) is down" }
        let status = engine.raftStatus
        return
            "\(id) \(status.role) term \(status.term) leader \(status.leader) commit "
            + "\(status.commit) applied \(engine.appliedIndex) of \(engine.lastLogIndex), members "
            + "\(engine.membership.ids)"
    }

    // MARK: Time

    var monotonic: Int64 {
        let passed = simulator.now - clockSince
        return clockBase + passed + passed / 1_000_000 * driftPerMillion
    }

    var wall: Int64 { monotonic + wallOffset }

    func setDrift(perMillion: Int64) {
        (clockBase, clockSince) = (monotonic, simulator.now)
        driftPerMillion = perMillion
    }

    func jumpWall(by nanoseconds: Int64) { wallOffset += nanoseconds }

    /// Whether it has known no leader for `count` election timeouts.
    func isAlone(forTimeouts count: Double) -> Bool {
        process?.engine.leader == MemberID.none
            && simulator.now - leaderSeenAt >= Int64(count * Double(electionTimeout))
    }

    /// A member notices only a pause that is longer than an election timeout.
    func pause(for duration: Int64) {
        pausedUntil = simulator.now + duration
        if duration > electionTimeout { leaderSeenAt = max(leaderSeenAt, pausedUntil) }
    }

    /// In virtual time.
    private var electionTimeout: Int64 { Int64(simulator.conditions.electionTicks) * tickInterval }

    private var tickInterval: Int64 {
        100 * Simulation.millisecond * 1_000_000 / (1_000_000 + driftPerMillion)
    }

    func advance() {
        // The operator's requests also reach a paused member, which then sees a shorter pause.
        leaderSeenAt = min(leaderSeenAt, simulator.now)
        process?.driver.advance()
    }

    /// Checks that a follower gives up its leader only after an election timeout without a message.
    func tick() {
        guard let process else { return }
        shakeHands(process)
        let (engine, leader) = (process.engine, process.engine.leader)
        process.driver.tick()
        process.port?.tick()
        checkStall(process)
        noteRepairedStore(process)
        ticksWithoutLeader += 1
        simulator.schedule(.tick(slot, incarnation), after: tickInterval)
        guard leader != .none, leader != id, engine.leader == .none,
            ticksWithoutLeader < simulator.conditions.electionTicks
        else { return }
        simulator.violation = Violation(
            "leaders that are heard are followed",
            "\(id) starts an election \(ticksWithoutLeader) ticks after it heard \(leader)")
    }

    func needsTurn() { process?.driver.needsTurn() }

    // MARK: Starts and ends

    func started(_ process: MemberProcess) {
        incarnation += 1
        self.process = process
        (knownCommit, knownApplied, lastTermLed) = (0, 0, 0)
        (startedAt, leaderSeenAt, ticksStalled) = (simulator.now, simulator.now, 0)
        readIndexMin = max(readIndexMin, simulator.checker.acknowledgedIndex)
        simulator.schedule(.tick(slot, incarnation), after: tickInterval)
        process.driver.begin()
        for workload in simulator.workloads { workload.started(self) }
    }

    /// The process ends, whatever the cause.
    func end(_ reason: String) {
        guard process != nil else { return }
        simulator.trace.note(simulator.now) { "\(id) ends: \(reason)" }
        if engine?.isLeader == true { simulator.coverage.count(.leaderLost) }
        let port = process.take()?.port
        port?.close()
        pausedUntil = 0
        for workload in simulator.workloads { workload.lost(self) }
    }

    /// The run is over.
    func closePort() {
        guard let port = process?.port else { return }
        process = nil
        port.close()
    }

    func kill() {
        end("killed")
        storage.killProcess()
        storage.removeFaults()
        if simulator.conditions.forgetsKvds { forgetKvds() }
    }

    func losePower(keeping survivors: SimulatedStorage.Survivors) {
        end("power fails")
        storage.removeFaults()
        storage.crash(keeping: survivors)
        if simulator.conditions.forgetsKvds { forgetKvds() }
    }

    /// Deletes the note of known kvd peers. Older versions of kvd did not write it.
    func forgetKvds() {
        let path = "\(Self.dataDirectory)/member/kvds"
        if (try? storage.kind(of: path)) != nil { storage.loseFile(path) }
    }

    /// Deletes the newest snapshot, unless a start would need it. The next follower that needs a
    /// snapshot has to wait for a new one.
    func loseNewestSnapshot() {
        // The log is about to continue from a leader's snapshot that has arrived.
        guard let process, !process.engine.isTakingSnapshot else { return }
        let snapshots = process.files.snapshots
        guard let names = try? snapshots.list(), names.count > 1,
            names[1].index >= written.baseIndex
        else { return }
        storage.loseFile(snapshots.path(of: names[0]))
        simulator.trace.note(simulator.now) { "\(id) loses its snapshot at \(names[0].index)" }
    }

    /// Ticks before the log has a leader's snapshot, and is killed soon after. What a tick notes in
    /// the data dir must not be ahead of the log.
    func crashWhileInstalling() {
        let action = { [self] in
            ticksWithoutLeader += 1
            process?.driver.tick()
        }
        simulator.schedule(.timer(slot, incarnation, action), after: 0)
        let delay = simulator.diskRandom.between(1, 3 * Simulation.millisecond)
        let end = { [self] in
            simulator.coverage.count(.processKilled)
            kill()
            restartLater()
        }
        simulator.schedule(.timer(slot, incarnation, end), after: delay)
    }

    /// The member was removed from the cluster.
    func leave() {
        end("removed from its cluster")
        storage.killProcess()
        isGone = true
        simulator.coverage.count(.memberRemoved)
    }

    /// The member never starts again, although it may still be in the cluster.
    func giveUp() {
        kill()
        isGone = true
        simulator.trace.note(simulator.now) { "\(id) is given up" }
    }

    func restartLater() {
        guard isStartable else { return }
        isStarting = true
        let delay = simulator.diskRandom.around(300 * Simulation.millisecond)
        simulator.schedule(.start(slot), after: delay)
    }

    func endFaults() {
        pausedUntil = 0
        diskSlowFactor = 1
        (diskFullUntil, diskStalledUntil) = (0, 0)
        storage.capacityBytes = nil
        storage.removeFaults()
        // The members connect again, and learn that all of them are kvds.
        if simulator.conditions.speaksEtcd, let process {
            (process.metPeers, process.hasMetAll) = ([], false)
        }
    }

    // MARK: Peers

    var historyClaim: HistoryClaim? { process?.driver.historyClaim }

    /// The transport asks this before it takes anything from a connection.
    func admits(_ member: MemberID, _ claim: HistoryClaim?) -> Bool {
        process?.driver.admit(member, claim: claim, isKvd: true) == nil
    }

    func receive(_ message: Message, _ claim: HistoryClaim?, from peer: Int) {
        guard let process else { return }
        // The transport refuses removed members, and tells them why.
        if process.engine.membership.removed.contains(message.from) {
            return simulator.tellRemoved(peer)
        }
        guard admits(message.from, claim) else { return }
        meet(message.from, process)
        let isLeaders =
            [.append, .heartbeat].contains(message.kind) && message.term >= process.engine.term
        process.hasDisconnected = false
        process.driver.receive([message])
        if isLeaders, !awaitsClaim(after: message, process) { ticksWithoutLeader = 0 }
    }

    /// A member may briefly drop a leader's messages, to get its present claim.
    private func awaitsClaim(after message: Message, _ process: MemberProcess) -> Bool {
        guard process.hasDisconnected else { return false }
        if process.awaitedClaim?.term != message.term {
            process.awaitedClaim = (message.term, simulator.now)
        }
        return process.awaitedClaim.map { simulator.now - $0.since < electionTimeout / 2 } ?? false
    }

    /// Members learn each other's abilities when they connect, even if they have nothing to send.
    private func shakeHands(_ process: MemberProcess) {
        guard !process.hasMetAll else { return }
        process.hasMetAll = true
        for member in process.engine.membership.listed where member.id != id {
            guard !process.metPeers.contains(member.id) else { continue }
            if simulator.isReachable(member.id, from: slot),
                simulator.diskRandom.chance(percent: 40),
                let other = simulator.slot(of: member.id),
                admits(member.id, simulator.hosts[other].historyClaim)
            {
                meet(member.id, process)
            } else {
                process.hasMetAll = false
            }
        }
    }

    /// Some pairs of members exchange snapshots in etcd's form.
    func meet(_ member: MemberID, _ process: MemberProcess) {
        guard process.metPeers.insert(member).inserted else { return }
        let conditions = simulator.conditions
        let takesFiles = !simulator.diskRandom.chance(percent: conditions.etcdSnapshotPercent)
        var abilities = PeerAbilities(
            isKvd: !conditions.speaksEtcd, takesSnapshotFiles: takesFiles && !conditions.speaksEtcd,
            ordersProposals: !conditions.speaksEtcd)
        if member == simulator.checker.v3.oldMember { abilities.supportsV3 = false }
        abilities.keepsByteNames = abilities.supportsV3
        // Such members share an imported log until the leader has heard all of them.
        abilities.sharesLogs = abilities.supportsV3 && simulator.scenario.seed.isMultiple(of: 2)
        process.driver.learnt(abilities, of: member)
        process.engine.setToleratesExpirySteps(member, conditions.toleratesExpirySteps)
    }

    /// Whether the transport would send `message`: messages that etcd does not know go only to
    /// members that said they are kvds (see `PeerLink.isKvd`).
    func maySend(_ message: Message, _ process: MemberProcess) -> Bool {
        guard message.kind.isKvds else { return true }
        if simulator.conditions.speaksEtcd { return false }
        return process.metPeers.contains(message.to)
            || !process.engine.membership.listed.contains { $0.id == message.to }
    }
}
