import Cluster
import MemberDriver
import MemberEngine
import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// One run of the kvd of a `MixedSite`.
final class MixedMember {
    let engine: Engine
    /// nil after its end.
    private(set) var driver: MemberDriver<MixedMember>?
    /// The differences that this run has had.
    var plantedCount: Int
    private unowned let site: MixedSite
    private let files: DriverFiles<SimulatedStorage>
    private let group: GroupCommit<SimulatedStorage>
    /// Batches and file jobs run in their order.
    private var diskIsFreeAt: Int64 = 0

    private struct Joining: MemberOrigin {
        let identity: WALMetadata

        func newMember() throws(RecoveryError) -> NewMember { NewMember(identity, isJoining: true) }
        func firstMembers(of identity: WALMetadata) throws(RecoveryError) -> [Member] { [] }
        static func failure(_ error: RecoveryError) -> RecoveryError { error }
    }

    init(_ site: MixedSite) throws {
        plantedCount = site.hasDifference ? 1 : 0
        let directory = try DataDirectory.open(Host.dataDirectory, storage: site.storage)
        if let release = EtcdRelease(MixedSite.version) {
            try SharedLogFile(in: directory.memberPath, storage: site.storage).save(release)
        }
        var origin = Joining(
            identity: WALMetadata(memberID: site.members[0].id, clusterID: MixedSite.cluster))
        let start = try MemberStart.run(
            directory, site.conditions.plainRecovery(site.clocks), &origin)
        var configuration = site.configuration(of: site.members[0])
        configuration.v3.corruptCheckInterval = .seconds(10)
        (self.site, engine) = (site, start.makeEngine(configuration, site.clocks))
        files = DriverFiles(
            directory, identity: start.identity, snapshotsMax: site.conditions.snapshotFilesMax)
        group = GroupCommit(start.wal, start.vote)
        try group.begin()
        driver = MemberDriver(start, engine: engine, files: files, io: self)
        begin()
    }

    private func begin() {
        site.note("the kvd starts at index \(engine.appliedIndex)")
        engine.isReachable = { [unowned self] in !site.isCut(engine.memberID, $0) }
        engine.isConnected = engine.isReachable
        driver?.etcdIO = self
        driver?.begin()
        var abilities = PeerAbilities(
            isKvd: false, takesSnapshotFiles: false, ordersProposals: false)
        abilities.version = MixedSite.version
        for etcd in site.members.dropFirst() { driver?.learnt(abilities, of: etcd.id) }
        tickLater()
    }

    func end() { driver = nil }

    private func tickLater() {
        wait(.milliseconds(100)) { [self] in
            driver?.tick()
            tickLater()
        }
    }

    private func onDisk(_ job: @escaping () -> Void) {
        diskIsFreeAt =
            max(diskIsFreeAt, site.now) + 1 + site.random.around(2 * Simulation.millisecond)
        wait(.nanoseconds(diskIsFreeAt - site.now), then: job)
    }

    func install(_ database: [UInt8], of message: Message) throws {
        guard let metadata = message.snapshot?.metadata else { return }
        let sink = files.incoming.takeDatabase(metadata)
        try database.withUnsafeBytes(sink.append)
        sink.finish()
        driver?.receive([message])
    }
}

extension MixedMember: MemberIO {
    var clocks: Clocks { site.clocks }

    func scheduleTurn() { wait(.microseconds(50)) { [self] in driver?.turn() } }

    func wait(_ duration: Duration, then: @escaping () -> Void) {
        site.schedule(after: duration.inNanoseconds) { [self] in if driver != nil { then() } }
    }

    func write(_ batch: LogBatch) {
        onDisk { [self] in
            group.wal.maintainSegments()
            if (try? group.commit([batch]))?.isSynced == true {
                driver?.persisted(through: batch.sequence)
            }
        }
    }

    func run<Result: Sendable>(
        _ kind: FileJob, _ job: @escaping @Sendable () -> Result, then: @escaping (Result) -> Void
    ) {
        onDisk { [self] in
            let result = job()
            if !site.storage.isPoweredOff { then(result) }
        }
    }

    func releaseLog(through index: UInt64) { group.wal.release(through: index) }
    func send(_ messages: [Message]) { for message in messages { site.send(message) } }

    func send(_ file: OpenSnapshot<SimulatedStorage>, with message: Message) {
        site.require(false, "no etcd is ended", "\(message.to) gets a snapshot of kvd")
    }

    /// A kvd cannot tell differences in quick succession from repairs that do not help.
    func stop(for reason: StopReason) {
        guard case .keepsDiffering(let repairCount) = reason, plantedCount > repairCount else {
            return site.require(false, "a repair helps", "\(reason)")
        }
        wait(.zero) { [site] in site.stopKvd(losingPower: false, for: Simulation.second) }
    }

    func note(_ event: MemberEvent) {
        guard case .stateIsVoid = event else { return }
        let reason = driver?.keyCheck.difference ?? ""
        site.note("the kvd stops serving: \(reason)")
        site.require(site.hasDifference, "a kvd that is equal keeps serving", reason)
    }

    func askMembers(of member: Member, then: @escaping ([Member]?) -> Void) { then([]) }

    func askVersions(of members: [Member], then: @escaping ([MemberID: MemberVersions?]) -> Void) {}
    func deliver(answers: [(Ticket, Outcome)], changes: StateChanges) {}
    func setSpacePressure(_ pressure: SpacePressure) {}
    func membersChanged(_ others: [Member]) {}
    func disconnect(_ member: MemberID) {}
    func tellClaim(to member: MemberID) {}
    func discard(_ garbage: [Garbage]) {}
    func refuseClients() {}
}

extension MixedMember: EtcdPeerIO {
    /// Calls `step` when a request has reached the etcd, or with nil.
    private func call(_ id: MemberID, _ step: @escaping (Etcd3Model?) -> Void) {
        wait(.nanoseconds(site.random.around(30 * Simulation.millisecond))) { [self] in
            step(engine.isReachable(id) ? site.etcd(id) : nil)
        }
    }

    /// An etcd reads its figures at different times, in any order.
    func sample(_ etcd: Member, then: @escaping (Result<EtcdSample, EtcdAccessError>) -> Void) {
        func read(_ model: Etcd3Model?) -> EtcdSample? {
            guard let engine = model?.engine else { return nil }
            return EtcdSample(
                engine.state.etcdFacts, appliedIndex: engine.appliedIndex,
                commitIndex: engine.commitIndex)
        }
        let first = read(site.etcd(etcd.id))
        call(etcd.id) { [self] in
            guard let first, let second = read($0) else {
                return then(.failure(EtcdAccessError("it is cut off")))
            }
            let (a, b) = site.random.coin() ? (first, second) : (second, first)
            then(
                .success(
                    EtcdSample(a.facts, appliedIndex: b.appliedIndex, commitIndex: b.commitIndex)))
        }
    }

    func hash(of member: MemberID, at revision: Int64, then: @escaping (KeyHash?) -> Void) {
        guard member != engine.memberID else {
            return then(try? engine.state.hashedKeys.hash(at: revision))
        }
        call(member) { then(try? $0?.engine.state.hashedKeys.hash(at: revision)) }
    }

    func ask(
        _ probes: [AuthProbe], of etcd: Member,
        then: @escaping (Result<[[UInt8]], EtcdAccessError>) -> Void
    ) {
        call(etcd.id) { model in
            let known = model?.engine.state.authProbes ?? []
            let found = probes.compactMap { probe in known.first { $0.request == probe.request } }
            guard found.count == probes.count else {
                return then(.failure(EtcdAccessError("it is cut off, or lacks a role")))
            }
            then(.success(found.map(\.response)))
        }
    }

    func fetchDatabase(
        of etcd: Member, into sink: @escaping DatabaseSink,
        then: @escaping (Result<[Member], EtcdAccessError>) -> Void
    ) {
        call(etcd.id) { [self] model in
            guard let model, (try? sink(model.database)) != nil else {
                return then(.failure(EtcdAccessError("the transfer has broken off")))
            }
            site.coverage.count(.storeReplaced)
            then(.success(model.engine.membership.listed))
        }
    }

    func send(_ database: OutgoingDatabase, with message: Message) {
        var bytes = [UInt8](repeating: 0, count: database.sizeBytes)
        _ = bytes.withUnsafeMutableBytes { database.read(into: $0, at: 0) }
        // No protocol could confirm the state while the other etcds are cut off.
        let isUnconfirmable =
            site.hasDifference && site.now < site.lastCutEnd + 50 * Simulation.millisecond
        call(message.to) { [self] model in
            let succeeded = !isUnconfirmable && (try? model?.install(bytes, of: message)) != nil
            if succeeded { site.coverage.count(.snapshotSent) }
            driver?.snapshotFinished(message.to, succeeded: succeeded)
        }
    }

    func ask(_ batch: QuestionBatch, of leader: MemberID) {}
    func answered(_ number: UInt64, with answers: [Int64]) {}
}
