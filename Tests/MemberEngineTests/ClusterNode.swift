import Cluster
import MemberEngine
import V2Store
import MemberDriver
import Platform
import Raft
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// A member of an `EngineCluster`. It runs the code of `kvd`, with its log in variables and its
/// snapshots on a simulated disk.
final class ClusterNode {
    /// A change takes effect with the next restart.
    var configuration: EngineConfiguration
    /// Whether waits below a millisecond need the clock, too.
    var timesShortWaits = false
    /// What the process would report at once.
    let residentBytes = SleepingLock<Int?>(nil)
    /// Takes effect with the next restart.
    var claim: HistoryClaim?
    private(set) var disconnected: [MemberID] = []
    private(set) var toldClaim: [MemberID] = []
    /// What each peer lists as its members.
    var listings: [MemberID: [Member]] = [:]
    private unowned let cluster: EngineCluster
    private let i: Int
    private let files: DriverFiles<SimulatedStorage>
    private(set) var engine: Engine
    /// nil while it is stopped.
    private(set) var driver: MemberDriver<ClusterNode>?

    // MARK: Durable state

    var hardState: HardState
    private(set) var entries: [Entry]
    /// The newest snapshot that the log names.
    private(set) var snapshot: StateImage?

    // MARK: Results

    private(set) var answers: [Ticket: Outcome] = [:]
    private(set) var notifications: [V2Store.Notification] = []
    private(set) var discardedCount = 0
    private(set) var releasedIndex: UInt64 = 0
    /// Counts the leaders' snapshots that replaced its state.
    private(set) var installedCount = 0
    /// The index of the last snapshot that was not saved, because the cluster saves none.
    private(set) var unsavedIndex: UInt64?
    /// Whether it has found its state damaged.
    private(set) var wasVoid = false

    // MARK: In progress

    private var written: [LogBatch] = []
    private var jobs: [() -> Void] = []
    private var timers: [(due: Int64, fire: () -> Void)] = []
    /// Whether each other member is a kvd, as the driver was told.
    private var kinds: [MemberID: Bool] = [:]
    private var driversStop: StopReason?
    private var hasSent = false
    private var isTurnScheduled = false

    init(
        _ configuration: EngineConfiguration, _ i: Int, of cluster: EngineCluster,
        _ hardState: HardState, _ entries: [Entry]
    ) {
        (self.configuration, self.i, self.cluster) = (configuration, i, cluster)
        (self.hardState, self.entries) = (hardState, entries)
        let directory: DataDirectory<SimulatedStorage>
        do throws(DataDirectoryError) {
            directory = try DataDirectory.open("/data", storage: SimulatedStorage(seed: UInt64(i)))
        } catch {
            preconditionFailure("a new disk works: \(error)")
        }
        files = DriverFiles(
            directory,
            identity: WALMetadata(
                memberID: configuration.member, clusterID: configuration.cluster),
            snapshotsMax: 2, residentBytes: { [residentBytes] in residentBytes.withLock { $0 } })
        engine = Self.makeEngine(
            configuration, hardState, entries, nil, clocks: cluster.clocks(of: i))
        begin()
    }

    private static func makeEngine(
        _ configuration: EngineConfiguration, _ hardState: HardState, _ entries: [Entry],
        _ image: StateImage?, clocks: Clocks
    ) -> Engine {
        let state = MemberState(options: configuration.store)
        if let image { state.restore(image, monotonic: clocks.monotonic) }
        return Engine(
            configuration: configuration,
            restored: Raft.RestoredState(
                hardState: hardState, snapshot: image?.metadata ?? SnapshotMetadata(),
                entries: entries.filter { $0.index > image?.index ?? 0 }),
            state: state, monotonic: clocks.monotonic, wall: clocks.wall)
    }

    private func begin() {
        driversStop = nil
        let driver = MemberDriver(engine: engine, files: files, claim: claim, io: self)
        self.driver = driver
        driver.begin()
    }

    var isRunning: Bool { driver != nil }
    var stop: StopReason? { engine.stopReason ?? driversStop }
    private var lastIndex: UInt64 { entries.last?.index ?? snapshot?.index ?? 0 }

    var storage: SimulatedStorage { files.directory.storage }

    func loseSnapshotFiles(byDamage: Bool = false) throws {
        for path in try files.snapshots.list().map(files.snapshots.path) {
            guard byDamage else {
                storage.loseFile(path)
                continue
            }
            var bytes = storage.contents(of: path)
            bytes[bytes.count / 2] ^= 1
            storage.replaceContents(of: path, with: bytes)
        }
    }

    func crash() {
        driver = nil
        (written, jobs, timers, kinds) = ([], [], [], [:])
    }

    /// Turns the log into that of a kvd whose SYNC commands have no `WallStamp`.
    func removeWallStamps() {
        for k in entries.indices where entries[k].kind == .normal {
            guard var sync = try? Request.decode(entries[k].data), sync.method == .sync else {
                continue
            }
            (sync.expiration, sync.since) = (0, 0)
            entries[k].data = sync.encoded()
        }
    }

    /// Replaces the disk by a backup, as `kvd-dump restore` does.
    func restore(_ image: StateImage) {
        (snapshot, entries) = (image, [])
        hardState = HardState(term: image.term, vote: .none, commit: image.index)
    }

    /// - Parameter logWrittenAt: the time of the log's files.
    func restart(logWrittenAt: Int64? = nil) {
        hardState.commit = min(hardState.commit, lastIndex)
        engine = Self.makeEngine(
            configuration, hardState, entries, snapshot, clocks: cluster.clocks(of: i))
        engine.state.logOrigin = LogOrigin(
            lastIndex: lastIndex, isEtcds: false, writtenAt: logWrittenAt)
        begin()
    }

    // MARK: Turns

    func tick() {
        fireTimers()
        driver?.tick()
    }

    func fireTimers() {
        let due = timers.filter { $0.due <= clocks.monotonic }
        timers.removeAll { $0.due <= clocks.monotonic }
        for timer in due { timer.fire() }
    }

    var isIdle: Bool { !isTurnScheduled && jobs.isEmpty && written.isEmpty }

    /// Returns whether there was anything to do.
    func turn(isStalled: Bool) -> Bool {
        (hasSent, isTurnScheduled) = (false, false)
        driver?.turn()
        let due = jobs
        jobs = []
        for job in due { job() }
        if !isStalled, let last = written.last {
            for batch in written { save(batch) }
            written = []
            driver?.persisted(through: last.sequence)
            return true
        }
        return hasSent || !due.isEmpty
    }

    private func save(_ batch: LogBatch) {
        if let record = batch.snapshot {
            if lastIndex < record.index { entries = [] }
            let name = SnapshotName(term: record.term, index: record.index, format: .kvd)
            snapshot = (try? files.snapshots.load(name))?.image ?? snapshot
        }
        if let first = batch.entries.first {
            while let last = entries.last, last.index >= first.index { entries.removeLast() }
            entries += batch.entries
        }
        hardState = batch.hardState ?? hardState
    }

    // MARK: Peers

    func meet(_ member: MemberID, isKvd: Bool, takesFiles: Bool) {
        guard kinds.updateValue(isKvd, forKey: member) != isKvd else { return }
        driver?.learnt(
            PeerAbilities(
                isKvd: isKvd, takesSnapshotFiles: isKvd && takesFiles, ordersProposals: isKvd),
            of: member)
    }

    /// Takes a snapshot file, before the message that announces it.
    func take(_ file: OpenSnapshot<SimulatedStorage>) -> Bool {
        do {
            let sink = try files.incoming.take(file.metadata, identity: file.identity, offset: 0)
            try withUnsafeTemporaryAllocation(byteCount: file.sizeBytes, alignment: 16) { bytes in
                _ = try file.read(into: bytes, at: 0)
                try sink.append(UnsafeRawBufferPointer(bytes))
            }
            do { try sink.finish() } catch {
                sink.abandon()
                throw error
            }
            return true
        } catch {
            return false
        }
    }
}

extension ClusterNode: MemberIO {
    var clocks: Clocks { cluster.clocks(of: i) }

    func scheduleTurn() { isTurnScheduled = true }

    func wait(_ duration: Duration, then: @escaping () -> Void) {
        // Clocks stand still between ticks, and a turn that continues must not wait for one.
        guard duration >= .milliseconds(1) || timesShortWaits else { return jobs.append(then) }
        timers.append((clocks.monotonic + duration.inNanoseconds, then))
    }

    func write(_ batch: LogBatch) { written.append(batch) }

    func releaseLog(through index: UInt64) { releasedIndex = index }

    func setSpacePressure(_ pressure: SpacePressure) {}

    func run<Result: Sendable>(
        _ kind: FileJob, _ job: @escaping @Sendable () -> Result, then: @escaping (Result) -> Void
    ) {
        guard kind != .saveSnapshot || cluster.keepsSnapshots else {
            unsavedIndex = engine.appliedIndex
            return
        }
        jobs.append { then(job()) }
    }

    func send(_ messages: [Message]) {
        hasSent = true
        let arrives = cluster.send(messages, from: i)
        // A snapshot for an etcd is inside its message.
        for message in messages where message.kind == .snapshot {
            report(message, succeeded: arrives)
        }
    }

    func send(_ file: OpenSnapshot<SimulatedStorage>, with message: Message) {
        report(message, succeeded: cluster.deliver(file, with: message, from: i))
    }

    private func report(_ message: Message, succeeded: Bool) {
        jobs.append { [weak driver] in
            driver?.snapshotFinished(message.to, succeeded: succeeded)
        }
    }

    func membersChanged(_ others: [Member]) {}

    func disconnect(_ member: MemberID) { disconnected.append(member) }

    func tellClaim(to member: MemberID) { toldClaim.append(member) }

    func askMembers(of member: Member, then: @escaping ([Member]?) -> Void) {
        jobs.append { [listings] in then(listings[member.id]) }
    }

    func askVersions(
        of members: [Member], then: @escaping ([MemberID: MemberVersions?]) -> Void
    ) {
        let versions = MemberVersions(server: .served, cluster: nil)
        let all = members.map { ($0.id, versions as MemberVersions?) }
        jobs.append { then(Dictionary(uniqueKeysWithValues: all)) }
    }

    func deliver(answers: [(Ticket, Outcome)], changes: StateChanges) {
        for (ticket, outcome) in answers { self.answers[ticket] = outcome }
        notifications += changes.v2Notifications
    }

    func discard(_ content: [Garbage]) { discardedCount += content.count }
    func refuseClients() {}
    func stop(for reason: StopReason) { driversStop = reason }

    func note(_ event: MemberEvent) {
        switch event {
        case .snapshotInstalled: installedCount += 1
        case .stateIsVoid: wasVoid = true
        case .logHandedOver, .snapshotSaved, .snapshotFailed, .logRead, .rejoined: break
        }
    }
}
