import Cluster
import EtcdFiles
import MemberEngine
import Models
import Platform
import RaftModel
import StateMachine
import Storage
import StorageIO
import V3Store

/// A start on the data dir of an etcd 3, and the time until the cluster has adopted its data.
extension Host {
    private static let databasePath = "\(dataDirectory)/member/snap/db"

    /// Leaves the files of an etcd that was killed. Its log, commit index, database and snapshot
    /// each end at an entry of their own.
    func runEtcd(_ history: EtcdHistory, _ random: inout SplitMix64) throws {
        let founders = Int64(simulator.conditions.members)
        func someIndex(upTo last: UInt64) -> UInt64 {
            random.chance(percent: 30) ? last : UInt64(random.between(founders, Int64(last)))
        }
        let end = slot > founders / 2 ? someIndex(upTo: history.lastIndex) : history.lastIndex
        let entries = Array(history.entries.prefix(Int(end)))
        let state = HardState(term: Bootstrap.term, vote: .none, commit: someIndex(upTo: end))
        let directory = try DataDirectory.open(Self.dataDirectory, storage: storage)
        let wal = try WAL.create(
            in: directory.walPath, storage: storage,
            metadata: WALMetadata(memberID: id, clusterID: Self.clusterID), options: walOptions)
        try wal.append(hardState: state, entries: entries)
        if random.coin() {
            let index = someIndex(upTo: state.commit)
            writeEtcdSnapshot(after: entries.prefix(Int(index)), in: directory.snapPath)
            try wal.append(WALSnapshotRecord(index: index, term: Bootstrap.term))
        }
        try wal.sync()
        try wal.close()
        let index = someIndex(upTo: end)
        var stream = DatabaseStream(keys: history.keys(at: index), users: UserTable(), index: index)
        storage.replaceContents(of: Self.databasePath, with: stream.next(bytesMin: .max) ?? [])
        storage.crash(keeping: .everything)
        durable.write(snapshot: nil, entries: entries, hardState: state)
        runsEtcd = true
    }

    private func writeEtcdSnapshot(after entries: ArraySlice<Entry>, in folder: String) {
        let state = MemberState()
        for entry in entries { _ = state.apply(entry, monotonic: 0, wall: 0) }
        let name = SnapshotName(term: Bootstrap.term, index: state.appliedIndex, format: .etcd)
        storage.replaceContents(of: "\(folder)/\(name)", with: EtcdSnapshot.encode(state.image()))
    }

    /// Whether no start on etcd's files has succeeded yet.
    var isImporting: Bool {
        incarnation == 0 && isFounder && simulator.scenario.profile.has(.etcdImport)
    }

    /// Lets the power fail within most starts that import.
    func endangerImport() {
        runsEtcd = false
        guard isImporting, !simulator.faultsAreOver, simulator.diskRandom.chance(percent: 70) else {
            return
        }
        // Most calls read the database, so every second run counts only the syncs.
        let nth = simulator.diskRandom.below(150)
        storage.inject(
            simulator.scenario.seed.isMultiple(of: 2)
                ? StorageFault(nth: 1 + nth, .powerFailure)
                : StorageFault(.sync, nth: 1 + nth % 6, .powerFailure))
    }

    /// Called in each turn.
    func checkTakeover(_ process: MemberProcess) throws(Violation) {
        guard simulator.scenario.profile.has(.etcdImport), !process.hasTakenOver else { return }
        if simulator.hosts.count(where: \.runsEtcd) > simulator.conditions.members / 2,
            simulator.now - startedAt > 2 * Simulation.second
        {
            throw Violation("no kvd serves beside a majority of etcd 3", "\(id) goes on")
        }
        let state = process.engine.state
        // In a shared log, the database may stay until the state has an entry that etcd lacked.
        guard state.v3.outline.takesWrites,
            state.logMode == .own || state.appliedIndex > process.lastIndexAtStart
        else { return }
        process.hasTakenOver = true
        // The power can fail while this check reads the placeholder.
        guard EtcdDatabaseName.current.exists(in: parentPath(of: Self.databasePath), storage),
            !storage.isPoweredOff
        else { return }
        throw Violation("etcd's database loses its name", "\(id) takes v3 writes beside it")
    }

    /// The member has found that its peers still run etcd. Its unit starts it again.
    func stopBesideEtcd() {
        simulator.coverage.count(.stoppedBesideEtcd)
        let end = { [self] in
            kill()
            restartLater()
        }
        simulator.schedule(.timer(slot, incarnation, end), after: 0)
    }
}
