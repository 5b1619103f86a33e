import StateMachine
import V2Store
import RaftModel
import StateRecovery
import Storage
import StorageIO

extension Recovery {
    /// Starts a member whose log has entries.
    static func start(
        _ directory: DataDirectory<IO>, _ options: Options
    ) throws(RecoveryError) -> Recovery {
        try run(directory, options) { _ throws(RecoveryError) in
            throw RecoveryError("etcdserver", "the log is empty")
        } failure: {
            $0
        }
    }
}

extension Recovery<SimulatedStorage> {
    /// Returns the data dir of a member whose log has the entries 1 ... 10 of term 1.
    static func makeMember(
        _ ids: WALMetadata, on storage: SimulatedStorage, commit: UInt64
    ) throws -> DataDirectory<SimulatedStorage> {
        let directory = try DataDirectory.open("/data", storage: storage)
        let wal = try WAL.create(
            in: directory.walPath, storage: storage, metadata: ids, options: Options.forTests.wal)
        try wal.append(
            hardState: HardState(term: 1, vote: .none, commit: commit),
            entries: (1...10).map { Entry(term: 1, index: $0) })
        try wal.sync()
        try wal.close()
        return directory
    }
}

extension Recovery<SimulatedStorage>.Options {
    static var forTests: Self {
        var wal = WALOptions()
        wal.segmentBytes = 1 << 16
        return Self(store: StateOptions(), wal: wal, monotonic: 0, unixSeconds: 1)
    }
}
