import Models
import StateMachine
import Cluster
import MemberEngine
import V2Store
import Logging
import MemberDriver
import RaftModel
import StateRecovery
import Storage
import StorageIO

extension Host {
    static let dataDirectory = "/data"
    static let silent = Logger(label: "kvd-sim") { _ in SwiftLogNoOpLogHandler() }
    static let clusterID = ClusterID(0xc1)

    func start() throws(Violation) {
        isStarting = false
        guard process == nil, !isGone else { return }
        endangerImport()
        do throws(RecoveryError) {
            try start(rejoining: false)
        } catch {
            try startFailed(error)
        }
    }

    private func startFailed(_ failure: RecoveryError) throws(Violation) {
        simulator.coverage.count(.startFailed)
        simulator.trace.note(simulator.now) { "\(id) does not start: \(failure)" }
        guard !storage.isPoweredOff else {
            simulator.coverage.count(isImporting ? .importInterrupted : .powerLostInCall)
            losePower(keeping: .any)
            return restartLater()
        }
        storage.killProcess()
        if let error = failure.storage {
            guard isInjected(error) else {
                throw Violation("disks that work are enough", "\(id): \(failure)")
            }
            restartLater()
        } else if failure.label == SimulatedOrigin.label {
            restartLater()
        } else {
            guard hasBitRot else {
                throw Violation("members start after a crash", "\(failure)")
            }
            simulator.coverage.count(.rotRefused)
            rejoin()
        }
    }

    /// Does what an operator does when a start refuses damaged files: starts with `--rejoin`, and
    /// replaces the member if that fails.
    private func rejoin() {
        do throws(RecoveryError) {
            try start(rejoining: true)
            simulator.coverage.count(.rotSalvaged)
        } catch {
            storage.killProcess()
            guard error.storage == nil else { return restartLater() }
            simulator.coverage.count(.memberReplaced)
            giveUp()
            simulator.removals.add(id)
        }
    }

    private func start(rejoining: Bool) throws(RecoveryError) {
        if simulator.conditions.ignoresSyncs {
            storage.inject(StorageFault(.sync, on: ".wal", repeats: true, .lie))
        }
        let directory: DataDirectory<SimulatedStorage>
        do throws(DataDirectoryError) {
            directory = try DataDirectory.open(Self.dataDirectory, storage: storage)
        } catch {
            throw RecoveryError(error)
        }
        var options = Recovery<SimulatedStorage>.Options(
            store: engineConfiguration.store, wal: walOptions, monotonic: monotonic,
            unixSeconds: wall / Simulation.second, logger: Self.silent)
        (options.walLog, options.rejoins) = (Self.silent, rejoining)
        options.keptTail.entryCount = simulator.conditions.keptTailEntries
        options.directoryTag = max(1, engineConfiguration.seed)
        var origin = SimulatedOrigin(host: self)
        let start = try MemberStart.run(directory, options, &origin)
        checkRecovery(start)
        let group = GroupCommit(start.wal, start.vote)
        do throws(WALError) { try group.begin() } catch { throw RecoveryError(error) }
        begin(start, group)
    }

    private func begin(
        _ start: MemberStart<SimulatedStorage>, _ group: GroupCommit<SimulatedStorage>
    ) {
        let files = DriverFiles(
            start.directory, identity: start.identity,
            snapshotsMax: simulator.conditions.snapshotFilesMax)
        let engine = start.makeEngine(engineConfiguration, clocks)
        let driver = MemberDriver(start, engine: engine, files: files, io: self)
        durable = ObservedLog(
            base: start.replayed.end, entries: start.log.entries, hardState: start.log.hardState)
        (written, submitted) = (durable, [])
        engine.onRaftEvent = { [unowned simulator] in simulator.count($0) }
        engine.isReachable = { [unowned self] in simulator.isReachable($0, from: slot) }
        group.wal.noteOutOfSpace = { [unowned self] _ in ranOutOfSpace() }
        group.wal.waitForSpace = { [unowned self] in waitForSpace() }
        if start.isRestart { simulator.coverage.count(.restarted) }
        if start.replayed.entryCount > 0 { simulator.coverage.count(.logStreamed) }
        if start.log.report.cut != nil { simulator.coverage.count(.tornTailCut) }
        simulator.trace.note(simulator.now) {
            let log = start.log
            return "\(id) starts: snapshot \(start.snapshot.index), log up to \(log.lastIndex) of "
                + "term \(log.lastTerm), term \(log.hardState.term), vote \(log.hardState.vote)"
        }
        let process = MemberProcess(driver, files, group)
        if simulator.scenario.profile.hasPort { process.port = SimulatedPort(self, engine) }
        started(process)
        startJobs()
    }

    var walOptions: WALOptions { simulator.conditions.walOptions }

    private var engineConfiguration: EngineConfiguration {
        var options = EngineConfiguration(
            member: id, cluster: Self.clusterID,
            attributes: MemberAttributes(
                name: "m\(slot + 1)", clientURLs: ["http://m\(slot + 1):2379"]),
            electionTicks: simulator.conditions.electionTicks,
            heartbeatInterval: .milliseconds(100),
            seed: simulator.scenario.seed &* 31 &+ UInt64(slot) << 32 &+ UInt64(incarnation))
        options.snapshotEntryCount = simulator.conditions.snapshotEntries
        options.snapshotSlackBytes = simulator.conditions.snapshotSlackBytes
        options.verifyEntryCount = simulator.conditions.verifyEntries
        options.store.historyEventsMax = simulator.conditions.historyEventsMax
        // With a short history, forget the keys of dropped events early, too.
        if options.store.historyEventsMax <= 100 { options.store.v2.historyKeysMax = 3 }
        options.catchUpEntries = simulator.conditions.catchUpEntries
        options.flow = simulator.conditions.flow
        options.expiryStepCount = simulator.conditions.expiryStepCount
        options.trimLogBytes = simulator.conditions.trimLogBytes
        options.refusesUnsafeReconfiguration = simulator.conditions.isStrictAboutMembers
        options.v3 = simulator.conditions.v3Duties
        options.hold = Self.hold(seed: simulator.scenario.seed)
        (options.serverLog, options.raftLog) = (Self.silent, Self.silent)
        return options
    }

    /// The server's settings, or ones under which the few clients of a simulation cause holds, too.
    private static func hold(seed: UInt64) -> HoldSettings {
        var hold = HoldSettings()
        if seed % 3 > 0 { (hold.limit, hold.runLengthMin) = (.milliseconds(30), 1) }
        if seed % 3 > 1 { hold.exemption = .zero }
        return hold
    }
}

/// Tells a new member what its data dir does not. Founders know the cluster from flags. Others ask
/// a member of the cluster that was told to add them.
struct SimulatedOrigin: MemberOrigin {
    /// Labels the error if no such member answers.
    static let label = "origin"

    unowned let host: Host

    func newMember() throws(RecoveryError) -> NewMember {
        let identity = WALMetadata(memberID: host.id, clusterID: Host.clusterID)
        guard !host.isFounder else { return NewMember(identity, isJoining: false) }
        let isListed = host.simulator.hosts.contains { other in
            host.simulator.isReachable(other.id, from: host.slot)
                && other.engine?.membership.listed.contains { $0.id == host.id } ?? false
        }
        guard isListed else {
            throw RecoveryError(Self.label, "no member that answers lists \(host.id)")
        }
        host.simulator.coverage.count(.memberInvited)
        return NewMember(identity, isJoining: true)
    }

    func firstMembers(of identity: WALMetadata) throws(RecoveryError) -> [Member] {
        host.simulator.founders
    }

    static func failure(_ error: RecoveryError) -> RecoveryError { error }
}
