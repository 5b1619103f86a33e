import Cluster
import DataDirTools
import EtcdFiles
import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import Testing
import V3Model
import V3Store

/// Starts on the dir of an etcd 3. Entry 1 sets its version, and the entries 2 to 9 are puts, so
/// that index and revision are equal.
@Suite struct EtcdImportTests {
    private static let ids = WALMetadata(memberID: MemberID(1), clusterID: ClusterID(0xc1))
    private static let (snapPath, databasePath) = ("/data/member/snap", "/data/member/snap/db")
    private var storage = SimulatedStorage(seed: 1)

    private static func put(_ index: UInt64) -> V3Command { .put(PutRequest(key: [UInt8(index)])) }

    private static func version(_ major: Int, at index: UInt64) -> Entry {
        let command = ClusterCommand.setVersion(SemanticVersion(major, 3))
        return Entry(term: 1, index: index, data: command.entryData(id: 1))
    }

    private static let entries =
        [version(3, at: 1)]
        + (2...9).map {
            Entry(term: 1, index: $0, data: Proposal(.v3(V3Entry(put($0)))).entryData(id: $0))
        }

    private func write(_ bytes: [UInt8], to path: String) throws {
        let file = try storage.open(path, for: .replacing)
        try file.write(bytes, at: 0)
        try file.sync()
        try storage.syncDirectory(Self.snapPath)
    }

    /// - Parameter index: 0 gives a file without bytes.
    private func writeDatabase(at index: UInt64, to path: String = databasePath) throws {
        let store = RevisionStore()
        for index in stride(from: 2, through: index, by: 1) { _ = try store.apply(Self.put(index)) }
        var stream = DatabaseStream(keys: store.view, users: UserTable(), index: index)
        try write(index == 0 ? [] : stream.next(bytesMin: .max) ?? [], to: path)
    }

    /// - Parameter snapshotIndex: the log begins after it.
    private func makeLog(
        commit: UInt64, adding more: [Entry] = [], after snapshotIndex: UInt64 = 0
    ) throws {
        let directory = try DataDirectory.open("/data", storage: storage)
        let wal = try WAL.create(
            in: directory.walPath, storage: storage, metadata: Self.ids,
            options: Recovery<SimulatedStorage>.Options.forTests.wal)
        if snapshotIndex > 0 { try wal.append(WALSnapshotRecord(index: snapshotIndex, term: 1)) }
        try wal.append(
            hardState: HardState(term: 1, vote: .none, commit: commit),
            entries: Self.entries.dropFirst(Int(snapshotIndex)) + more)
        try wal.sync()
        try wal.close()
    }

    /// Writes a snapshot without v3 data, as etcd and an older kvd do.
    private func writeSnapshot(at index: UInt64, _ format: SnapshotName.Format) throws {
        let state = MemberState()
        for entry in Self.entries.prefix(Int(index)) {
            _ = state.apply(entry, monotonic: 0, wall: 0)
        }
        let image = state.image()
        let header = SnapshotHeader(
            image, member: MemberID(1), cluster: ClusterID(0xc1), createdAt: 0)
        var stream = SnapshotStream(image, header, pieceBytes: .max)
        try write(
            format == .etcd ? EtcdSnapshot.encode(image) : try stream.next() ?? [],
            to: "\(Self.snapPath)/\(SnapshotName(term: 1, index: index, format: format))")
    }

    private func start() throws -> Recovery<SimulatedStorage> {
        try Recovery.start(try DataDirectory.open("/data", storage: storage), .forTests)
    }

    /// Returns the revision after all entries.
    private func lastRevision(_ found: Recovery<SimulatedStorage>) -> Int64 {
        for entry in found.log.entries { _ = found.state.apply(entry, monotonic: 0, wall: 0) }
        return found.state.v3.view.keys.revision
    }

    @Test func aFailedLookHidesNoDatabaseFromTheTools() throws {
        try makeLog(commit: 1)
        try writeDatabase(at: 8)
        storage.inject(StorageFault(.inspect, on: Self.snapPath, nth: 1, .fail(5)))
        #expect(throws: DumpError.self) {
            try MemberFiles.find("/data/member/wal", storage: storage)
        }
        storage.inject(
            StorageFault(.inspect, on: Self.databasePath, nth: 1, repeats: true, .fail(5)))
        let report = try Captured.run { [storage] output, progress throws(DumpError) in
            try Verification.run("/data", storage, output, progress)
        }
        #expect(report.text.contains(Self.databasePath), "\(report.text)")
    }

    /// The cluster began with etcd 2.
    @Test(arguments: [1, 2, 3]) func aLogAloneIsRefusedFromItsFirstV3Write(count: Int) throws {
        try storage.createDirectory("/log")
        let wal = try WAL.create(
            in: "/log", storage: storage, metadata: Self.ids,
            options: Recovery<SimulatedStorage>.Options.forTests.wal)
        let entries = [Self.version(2, at: 1), Self.version(3, at: 2), Self.entries[2]]
        try wal.append(hardState: nil, entries: Array(entries.prefix(count)))
        try wal.sync()
        func isRefused() -> Bool {
            let passed: Void? = try? EtcdImport.checkLogIsNotAlone(
                memberPath: "/data/member", walPath: "/log", storage, within: .unlimited)
            return passed == nil
        }
        #expect(isRefused() == (count == 3))
        storage.inject(StorageFault(.inspect, on: "/data/member", nth: 1, .fail(5)))
        #expect(isRefused())
    }

    /// The database is empty, behind the commit index, ahead of it, or ahead of the log.
    @Test(arguments: [0, 4, 8, 11] as [UInt64])
    func eachEntryIsAppliedOnce(databaseIndex: UInt64) throws {
        try makeLog(commit: 6)
        try writeDatabase(at: databaseIndex)
        for _ in 0..<2 {
            let found = try start()
            #expect(found.hasOwnSnapshot && found.snapshot.index == 6)
            #expect(found.log.entries.map(\.index) == [7, 8, 9], "Raft has no committed entry")
            #expect(lastRevision(found) == max(9, Int64(databaseIndex)))
            storage.crash(keeping: .nothing)
        }
        let snapshots = SnapshotDirectory(Self.snapPath, storage: storage)
        #expect(try snapshots.list().map { try snapshots.open($0).header.hasV3 } == [true])
    }

    /// The only v3 write is too large to read, or to decode.
    @Test(arguments: [1 << 20, 4 << 20])
    func aLogThatExceedsTheMemoryLimitDecidesNothing(roomBytes: Int) throws {
        let put = PutRequest(key: [1], value: .init(repeating: 1, count: 4 << 20))
        let data = Proposal(.v3(V3Entry(.put(put)))).entryData(id: 10)
        try makeLog(commit: 10, adding: [Entry(term: 1, index: 10, data: data)], after: 9)
        try writeDatabase(at: 0)
        func fate(within memory: MemoryCeiling) throws -> EtcdImport.Fate? {
            try EtcdImport(
                snapPath: Self.snapPath, walPath: "/data/member/wal",
                after: .init(index: 9, isOwn: false), storage: storage, within: memory)?.fate
        }
        #expect(try fate(within: .unlimited) == .imported)
        let error = #expect(throws: RecoveryError.self) {
            try fate(within: MemoryCeiling(bytesMax: roomBytes, residentBytes: { 0 }))
        }
        #expect(error?.isMemoryShortage == true)
    }

    @Test func aSnapshotOfEtcdThatExceedsTheMemoryLimitIsNotRead() throws {
        try makeLog(commit: 9)
        let path = "\(Self.snapPath)/backup.snap"
        try write(.init(repeating: 1, count: 2 << 20), to: path)
        let memory = MemoryCeiling(bytesMax: 1 << 20, residentBytes: { 0 })
        let error = #expect(throws: SnapshotLoadError.self) {
            try LoadedSnapshot.read(path, storage: storage, within: memory)
        }
        #expect(error?.description == "\(MemoryShortage())")
    }

    @Test func aHandBackReadsNoRecordThatExceedsTheMemoryLimit() throws {
        let large = Entry(term: 1, index: 10, data: .init(repeating: 1, count: 4 << 20))
        try makeLog(commit: 10, adding: [large], after: 9)
        let directory = try DataDirectory.open("/data", storage: storage)
        #expect(try EtcdHandBack(directory, within: .unlimited) == nil)
        #expect(throws: RecoveryError.self) {
            try EtcdHandBack(directory, within: .init(bytesMax: 1 << 20, residentBytes: { 0 }))
        }
    }

    @Test func aPowerFailureInAnyCallIsRepairedByTheNextStart() throws {
        for call in 1...1000 {
            var member = self
            member.storage = SimulatedStorage(seed: UInt64(call))
            try member.makeLog(commit: 6)
            try member.writeDatabase(at: 4)
            let database = member.storage.contents(of: Self.databasePath)
            member.storage.inject(StorageFault(nth: call, .powerFailure))
            let isDone = (try? member.start()) != nil
            member.storage.removeFaults()
            member.storage.crash()
            try #require(lastRevision(try member.start()) == 9, "call \(call)")
            try #require(member.storage.contents(of: Self.databasePath) == database)
            if isDone { return }
        }
        Issue.record("the start does not end")
    }

    /// No member has started in a restored dir, so the import's snapshot looks like a restore's.
    @Test func anImportFromARestoreSurvivesACrashBeforeTheLogNamesItsSnapshot() throws {
        let members = [Member(id: MemberID(1), peerURLs: ["http://m1:2380"], name: "m1")]
        func makeRestoredLog(in path: String) throws {
            let wal = try WAL.create(
                in: path, storage: storage, metadata: Self.ids,
                options: Recovery<SimulatedStorage>.Options.forTests.wal)
            try wal.append(
                hardState: Bootstrap.hardState(members), entries: Bootstrap.entries(members))
            try wal.sync()
            try wal.close()
        }
        let walPath = try DataDirectory.open("/data", storage: storage).walPath
        try makeRestoredLog(in: walPath)
        try writeDatabase(at: 4)
        _ = try start()
        storage.killProcess()
        try storage.rename(walPath, to: "/data/named")
        try storage.createDirectory(walPath)
        try makeRestoredLog(in: walPath)
        #expect(try lastRevision(start()) == 4)
    }

    /// An older kvd was started alone, and has never had a leader.
    @Test func entriesThatAnOlderKvdHasSkippedAreMadeUpFor() throws {
        try makeLog(commit: 7)
        try writeDatabase(at: 3)
        try writeSnapshot(at: 7, .kvd)
        #expect(lastRevision(try start()) == 9)
    }

    @Test(arguments: 2...8) func aReadErrorOfTheLogLosesNoData(nth: Int) throws {
        try makeLog(commit: 7)
        try writeDatabase(at: 3)
        try writeSnapshot(at: 7, .kvd)
        storage.inject(StorageFault(.open, on: ".wal", nth: nth, .fail(5)))
        do { #expect(lastRevision(try start()) == 9) } catch let error as RecoveryError {
            #expect(error.mayPass)
        }
    }

    @Test(arguments: [9, 10] as [UInt64])
    func dataThatAnOlderKvdWentOnWithoutAreNotImported(commit: UInt64) throws {
        try makeLog(commit: commit, adding: [Self.version(2, at: 10)])
        try write([1, 2, 3], to: Self.databasePath)
        try writeSnapshot(at: 9, .kvd)
        #expect(try !start().state.v3.isOn)
    }

    /// etcd died while it installed a leader's snapshot.
    @Test func aDatabaseBehindTheSnapshotNeedsTheLeadersFile() throws {
        try makeLog(commit: 8, after: 7)
        try writeDatabase(at: 3)
        try writeSnapshot(at: 7, .etcd)
        let error = #expect(throws: RecoveryError.self) { try start() }
        #expect(error?.description.contains("ends at index 3") == true)
        try writeDatabase(at: 7, to: "\(Self.snapPath)/0000000000000007.snap.db")
        #expect(lastRevision(try start()) == 9)
    }

    @Test func aDamagedDatabaseStopsTheStart() throws {
        try makeLog(commit: 9)
        try writeDatabase(at: 9)
        for page in 2..<storage.contents(of: Self.databasePath).count / 4096 {
            storage.flipBit(7, ofByte: page * 4096, in: Self.databasePath)
        }
        let error = #expect(throws: RecoveryError.self) { try start() }
        #expect(error?.description.contains("db is damaged") == true)
        #expect(try storage.list(Self.snapPath) == ["db"])
    }

    @Test func theRenamedDatabaseReplacesADamagedSnapshot() throws {
        try makeLog(commit: 9)
        try writeDatabase(at: 4)
        let name = SnapshotName(term: 1, index: try start().snapshot.index, format: .kvd)
        storage.crash(keeping: .nothing)
        try storage.rename(Self.databasePath, to: "\(Self.databasePath).imported")
        try write([1, 2, 3], to: "\(Self.snapPath)/\(name)")
        #expect(lastRevision(try start()) == 9)
    }
}
