import Cluster
import MemberDriver
import MemberEngine
import Models
import Platform
import RaftModel
import StateMachine
import Storage
import StorageIO
import V2Store
import V3Model
import V3Store

/// One run of a member on a `Machine`. Each state that it reaches is compared with its `Timeline`.
final class SiteMember {
    unowned let site: Site
    let volume: Volume
    let engine: Engine
    let files: DriverFiles<SimulatedStorage>
    /// nil after its end.
    private(set) var driver: MemberDriver<SiteMember>?
    private(set) lazy var links = SiteLinks(self)
    /// The log of the leader whose snapshot has come last.
    var offeredLog = LogRecord()
    private unowned let machine: Machine
    private let group: GroupCommit<SimulatedStorage>
    private var archiver: SiteArchiver?
    private var batches: [LogBatch] = []
    /// File jobs run in their order.
    private var jobsEndAt: Int64 = 0
    private var checked: (index: UInt64, chain: UInt64)?

    init(
        on machine: Machine, _ volume: Volume, _ start: MemberStart<SimulatedStorage>,
        _ engine: Engine, _ group: GroupCommit<SimulatedStorage>
    ) {
        (self.machine, site, self.volume) = (machine, machine.site, volume)
        (self.engine, self.group) = (engine, group)
        files = DriverFiles(
            start.directory, identity: start.identity,
            snapshotsMax: machine.site.conditions.snapshotFilesMax)
        driver = MemberDriver(start, engine: engine, files: files, io: self)
        archiver = SiteArchiver(self, start.identity)
        engine.isReachable = { [unowned self] in links.isConnected(to: $0) }
        volume.log.record(start.log.entries)
    }

    var status: String {
        "\(volume) is at \(engine.appliedIndex) of \(engine.lastLogIndex) in term \(engine.term), "
            + "follows \(engine.leader), claims \(driver?.historyClaim.text ?? "")"
    }

    func begin() {
        driver?.begin()
        later(100 * Simulation.millisecond) { $0.tick() }
    }

    func end() {
        (driver, archiver) = (nil, nil)
        links.closeAll()
    }

    /// Runs `step` after the delay, unless the member has ended.
    func later(_ delay: Int64, _ step: @escaping (SiteMember) -> Void) {
        site.schedule(after: delay) { [self] in if driver != nil { step(self) } }
    }

    private func tick() {
        links.dial()
        driver?.tick()
        archiver?.tick()
        let started = engine.membership.members.filter { !$0.clientURLs.isEmpty }.map(\.id)
        if !volume.acquaintances.isSuperset(of: started) {
            later(Simulation.second) { $0.volume.acquaintances.formUnion(started) }
        }
        later(100 * Simulation.millisecond) { $0.tick() }
    }

    // MARK: Clients

    func propose(_ write: Write) {
        let ticket = Ticket(connection: UInt32(write.number), request: 0)
        driver?.advance()
        if !write.isV3 {
            Request(method: .put, path: write.key, value: write.value)
                .withView { engine.propose(Proposal(.v2($0)), ticket: ticket) }
        } else if engine.state.v3.outline.takesWrites {
            let entry = V3Entry(.put(PutRequest(key: write.key, value: write.value)), by: Caller())
            engine.propose(Proposal(.v3(entry)), ticket: ticket)
        } else {
            engine.propose(
                Proposal(.v3Switch), ticket: Ticket(connection: 0, request: ticket.connection))
        }
        driver?.needsTurn()
    }

    func add(_ member: Member) {
        driver?.advance()
        engine.propose(
            ConfChange(kind: .add, member: member.id, context: MemberJSON.context(member)),
            ticket: Ticket(connection: 0, request: 0))
        driver?.needsTurn()
    }

    // MARK: Checks

    private static let lossRule = "no history loses an acknowledged write"

    private func checkState() {
        links.joinLeader()
        links.vouch()
        let index = engine.appliedIndex
        volume.durablyApplied = max(volume.durablyApplied, engine.durablyAppliedIndex)
        let before = exchange(&checked, with: (index, volume.log.chain(at: index)))
        guard before?.index != index else { return }
        site.branches.place(volume, at: index, after: before)
        let timeline = volume.timeline
        while timeline.lastIndex < index { timeline.commit(nextOf: volume.log, now: site.now) }
        if index == timeline.lastIndex { timeline.membership = engine.membership }
        site.digest.add(index ^ engine.state.contentHash)
        site.require(
            timeline.confirm(engine.state), Self.lossRule,
            "\(volume) has \(Keys(of: engine.state)) at \(index), not \(timeline[index] as Any)")
        if index > timeline.firstIndex, let name = engine.state.history.name { check(name) }
    }

    private func check(_ name: ClusterHistory.Name) {
        guard volume.timeline.name != name else { return }
        site.require(
            volume.timeline.name == nil && !site.timelines.contains { $0.name == name },
            "each history has one name of its own", "\(volume) calls its history \(name)")
        volume.timeline.name = name
    }

    // MARK: The log

    private func commitBatches() {
        let written = exchange(&batches, with: [])
        do throws(WALError) {
            guard try group.commit(written).isSynced, let last = written.last else { return }
            driver?.persisted(through: last.sequence)
        } catch {
            site.require(volume.storage.isPoweredOff, "disks that work are enough", "\(error)")
        }
    }
}

extension SiteMember: MemberIO {
    var clocks: Clocks { machine.clocks }

    func scheduleTurn() { later(site.random.between(1000, 100_000)) { $0.driver?.turn() } }

    func wait(_ duration: Duration, then: @escaping () -> Void) {
        later(duration.inNanoseconds) { _ in then() }
    }

    func write(_ batch: LogBatch) {
        volume.log.record(batch.entries)
        batches.append(batch)
        guard batches.count == 1 else { return }
        later(site.random.around(Int64(site.conditions.syncMicroseconds) * 1000)) {
            $0.group.wal.maintainSegments()
            $0.commitBatches()
        }
    }

    /// The log does not wait for the archive, so that some runs have gaps there.
    func releaseLog(through index: UInt64) { group.wal.release(through: index) }

    func run<Result: Sendable>(
        _ kind: FileJob, _ job: @escaping @Sendable () -> Result, then: @escaping (Result) -> Void
    ) {
        jobsEndAt = max(jobsEndAt, site.now) + site.random.around(5 * Simulation.millisecond)
        later(jobsEndAt - site.now) { member in
            let result = job()
            if !member.volume.storage.isPoweredOff { then(result) }
        }
    }

    func send(_ messages: [Message]) {
        for message in messages {
            if message.kind == .append { site.branches.sent(message.entries, from: volume) }
            links.send(message)
        }
    }

    func send(_ file: OpenSnapshot<SimulatedStorage>, with message: Message) {
        links.send(message, file)
    }

    func disconnect(_ member: MemberID) { links.close(member) }

    func tellClaim(to member: MemberID) {
        links.send(Message(.beat, to: member, from: volume.member))
    }

    func askMembers(of member: Member, then: @escaping ([Member]?) -> Void) {
        wait(.milliseconds(1)) { then([member]) }
    }

    func askVersions(of members: [Member], then: @escaping ([MemberID: MemberVersions?]) -> Void) {
        let versions: MemberVersions? = MemberVersions(server: .served, cluster: nil)
        let all = Dictionary(uniqueKeysWithValues: members.map { ($0.id, versions) })
        wait(.milliseconds(1)) { then(all) }
    }

    func deliver(answers: [(Ticket, Outcome)], changes: StateChanges) {
        for case (let ticket, .applied(_, let at)) in answers where ticket.connection > 0 {
            site.require(
                volume.timeline[at.raftIndex]?.write?.number == Int(ticket.connection),
                Self.lossRule,
                "entry \(at.raftIndex) of \(volume) is not write \(ticket.connection)")
            volume.acknowledgedAt = site.now
            site.coverage.count(.writeAcknowledged)
        }
    }

    func stop(for reason: StopReason) {
        site.require(false, "nothing unknown is committed", "\(volume) stops: \(reason)")
    }

    func note(_ event: MemberEvent) {
        if case .logHandedOver = event { checkState() }
        guard case .snapshotInstalled = event else { return }
        volume.log = offeredLog
        site.coverage.count(.snapshotInstalled)
    }

    func setSpacePressure(_ pressure: SpacePressure) {}
    func membersChanged(_ others: [Member]) {}
    func discard(_ garbage: [Garbage]) {}
    func refuseClients() {}
}
