import RaftModel
import Storage
import StorageIO
import Testing

@testable import MemberDriver
@testable import MemberEngine

/// The state has 1000 bytes, and so has each of the snapshots at the indices 10 to 50.
@Suite struct VolumeTests {
    private let storage = SimulatedStorage(seed: 1)
    private let directory: DataDirectory<SimulatedStorage>

    init() throws {
        directory = try DataDirectory.open("/data", storage: storage)
        for index in stride(from: 10 as UInt64, through: 50, by: 10) {
            add("\(SnapshotName(term: 1, index: index, format: .kvd))")
        }
    }

    private func add(_ name: String) {
        let bytes = [UInt8](repeating: 1, count: 1000)
        storage.replaceContents(of: "\(directory.snapPath)/\(name)", with: bytes)
    }

    private func makeFiles(snapshotsMax: Int = 5) -> DriverFiles<SimulatedStorage> {
        let identity = WALMetadata(memberID: MemberID(1), clusterID: ClusterID(1))
        return DriverFiles(directory, identity: identity, snapshotsMax: snapshotsMax)
    }

    private func sweep(
        free: Int, safeIndex: UInt64 = 50, files: DriverFiles<SimulatedStorage>? = nil
    ) -> VolumeSweep<SimulatedStorage>.Outcome {
        storage.capacityBytes = storage.usedBytes + free
        return VolumeSweep(
            files: files ?? makeFiles(),
            demand: SpaceDemand(stateBytes: 1000, logBytes: 0, logBytesMax: 8000, writtenShare: 0),
            safeIndex: safeIndex, appliedIndex: 60, isFull: false
        ).run()
    }

    @Test(arguments: [(9000, nil), (7500, 30), (0, 50)] as [(Int, UInt64?)])
    func theOldestSnapshotsGoUntilThereIsRoom(free: Int, oldest: UInt64?) {
        #expect(sweep(free: free).oldestIndex == oldest)
    }

    @Test func aSnapshotThatTheLogLacksReplacesNoOther() {
        #expect(sweep(free: 0, safeIndex: 45).oldestIndex == 40)
    }

    @Test(arguments: [60, 61] as [UInt64])
    func anInterruptedTransferGoesOnceItsStateIsApplied(index: UInt64) throws {
        let files = makeFiles()
        _ = files.incoming.recover()
        var metadata = SnapshotMetadata()
        (metadata.term, metadata.index) = (1, index)
        let part = try files.incoming.take(metadata, identity: "a", offset: 0)
        try [UInt8](repeating: 1, count: 10).withUnsafeBytes(part.append)
        part.suspend()
        _ = sweep(free: 0, files: files)
        let hasPart = try storage.list(directory.snapPath).contains { $0.hasSuffix(".part") }
        #expect(hasPart == (index > 60))
    }

    @Test func theFlagThatKeepsAllSnapshotsHolds() {
        #expect(sweep(free: 0, files: makeFiles(snapshotsMax: 0)).removedPaths == [])
    }

    /// An unreadable database may have had auth on.
    @Test func etcdsImportedDatabaseGoesLastAndLeavesItsSign() {
        for name in ["db.imported", "db.unused"] { add(name) }
        _ = sweep(free: 0)
        #expect(directory.etcdDatabases == [.imported, .unused])
        _ = sweep(free: 0)
        #expect(directory.etcdDatabases == [.unused, .emptiedWithAuth])
        #expect(storage.contents(of: "\(directory.snapPath)/db.emptied-auth") == [])
    }

    @Test func anUnusedDatabaseIsNeverReplaced() throws {
        for byte: UInt8 in 1...3 {
            try storage.open("\(directory.snapPath)/db", for: .replacing).write([byte], at: 0)
            try directory.renameEtcdDatabase(.current, to: .unused)
        }
        let paths = ["", ".2", ".3"].map { "\(directory.snapPath)/db.unused\($0)" }
        #expect(paths.map(storage.contents) == [[1], [2], [3]])
    }

    @Test func anImportedDatabaseIsNeverReplaced() throws {
        for byte: UInt8 in 1...2 {
            try storage.open("\(directory.snapPath)/db", for: .replacing).write([byte], at: 0)
            try directory.renameEtcdDatabase(.current, to: .imported)
        }
        let paths = ["imported", "unused"].map { "\(directory.snapPath)/db.\($0)" }
        #expect(paths.map(storage.contents) == [[1], [2]])
    }

    @Test func aSnapshotBeginsAndEndsBeforeTheLogTakesItsSpace() {
        var policy = SnapshotPolicy()
        policy.measured(roomBytes: 40 << 20, snapshotBytes: 10 << 20)
        policy.applied(entryBytes: 19 << 20)
        #expect(!policy.isDue)
        policy.applied(entryBytes: 1 << 20)
        #expect(policy.isDue)
        let begun = policy.begin()
        policy.applied(entryBytes: 10 << 20)
        #expect(policy.debt(since: begun) == 1)
    }
}
