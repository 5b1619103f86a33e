import Cluster
import Platform
import V2Store
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import Testing

@Suite struct RecoveryTests {
    private static let ids = WALMetadata(memberID: MemberID(1), clusterID: ClusterID(0xc1))
    private let storage = SimulatedStorage(seed: 1)

    private let options = Recovery<SimulatedStorage>.Options.forTests

    /// Up to 5 of the log's 10 entries are committed.
    private func makeMember() throws -> DataDirectory<SimulatedStorage> {
        try Recovery.makeMember(Self.ids, on: storage, commit: 5)
    }

    private static func entries(_ indices: ClosedRange<UInt64>, _ term: UInt64) -> [Entry] {
        indices.map { Entry(term: term, index: $0) }
    }

    private func writeSnapshot(
        _ index: UInt64, term: UInt64, in directory: DataDirectory<SimulatedStorage>,
        first: [Entry] = [], history: ClusterHistory = .inherited
    ) throws {
        let state = MemberState()
        for entry in first + Self.entries(UInt64(first.count + 1)...index, term) {
            _ = state.apply(entry, monotonic: 0, wall: 0)
        }
        state.history = history
        let image = state.image()
        let snapshots = SnapshotDirectory(directory.snapPath, storage: storage)
        let writer = try snapshots.create(
            SnapshotHeader(image, member: MemberID(2), cluster: ClusterID(0xc1), createdAt: 0))
        var encoder = StateEncoder(image)
        while try encoder.next({ try writer.append($0) }) {}
        _ = try writer.finish()
    }

    /// The member was killed after it stored a leader's snapshot and before its log named it. The
    /// log ends before the snapshot, or has an entry of another term at its index.
    @Test(arguments: [(20, 2), (8, 2)] as [(UInt64, UInt64)])
    func passesOverASnapshotThatIsNotInTheLog(index: UInt64, term: UInt64) throws {
        let directory = try makeMember()
        try writeSnapshot(index, term: term, in: directory)
        let found = try Recovery.start(directory, options)
        #expect(found.snapshot.index == 0 && found.log.lastIndex == 10)
    }

    /// etcd's tool writes entries of term 1, and its member gets the snapshot from a leader.
    ///
    /// - Parameters:
    ///   - noted: the name of the history in which the member has run, if it has.
    ///   - next: the term of the entries after the snapshot, whose own is 2.
    @Test(
        arguments: [
            (1, nil, 3, false), (2, nil, 3, true), (2, 7, 3, true), (2, 8, 3, false),
            (1, 8, 2, true),
        ] as [(UInt64, UInt64?, UInt64, Bool)])
    func aRestoreIsRefusedAboveALogThatHadReceivedItsSource(
        term: UInt64, noted: UInt64?, next: UInt64, isRefused: Bool
    ) throws {
        let directory = try DataDirectory.open("/data", storage: storage)
        let founder = Member(id: Self.ids.memberID, peerURLs: ["http://127.0.0.1:2380"])
        var source = ClusterHistory(origin: .new)
        source.name = .init(7)
        var history = source.child(.restored, index: 20, revision: 0)
        (history.startHash, history.founders) = (1, [founder.id])
        if let noted {
            var earlier = noted == 7 ? source : history
            earlier.name = .init(noted)
            _ = try VoteRecord.open(directory.votePath, storage: storage, member: founder.id)
            try HistoryFile(in: directory.memberPath, storage: storage)
                .save(HistoryClaim(of: founder.id, .settled, in: earlier))
        }
        try writeSnapshot(
            20, term: 2, in: directory, first: Bootstrap.entries([founder]), history: history)
        let wal = try WAL.create(
            in: directory.walPath, storage: storage, metadata: Self.ids, options: options.wal)
        try wal.append(hardState: nil, entries: Self.entries(1...10, term))
        try wal.append(WALSnapshotRecord(index: 20, term: 2))
        try wal.append(
            hardState: HardState(term: next, vote: .none, commit: 22),
            entries: Self.entries(21...22, next))
        try wal.close()
        for _ in 0..<2 {
            var refusal = ""
            do { try Recovery.start(directory, options).wal.close() } catch { refusal = "\(error)" }
            #expect(isRefused ? refusal.contains("is from a restore") : refusal.isEmpty)
        }
    }

    @Test func aForcedStartThatLacksMemoryLeavesTheLog() throws {
        let directory = try makeMember()
        try AppliedIndexFile(directory, of: Self.ids.memberID).write(20)
        let name = try #require(try storage.list(directory.walPath).first { $0.hasSuffix(".wal") })
        let path = "\(directory.walPath)/\(name)"
        let end = try #require(storage.contents(of: path).lastIndex { $0 != 0 })
        storage.flipBit(0, ofByte: end, in: path)
        let (before, wasShort) = (storage.contents(of: path), Flag())
        var options = options
        options.forcesNewCluster = true
        // Only the first read, which holds all entries, does not fit.
        options.memory = MemoryCeiling(
            bytesMax: 1 << 30, onShortage: { wasShort.set() },
            residentBytes: { wasShort.isSet ? 0 : 2 << 30 })
        let error = #expect(throws: RecoveryError.self) {
            _ = try Recovery.start(directory, options)
        }
        #expect(error?.isMemoryShortage == true)
        #expect(storage.contents(of: path) == before)
    }

    /// A restore was interrupted, or a new member was killed while it took its leader's snapshot.
    @Test func anEmptyLogBesideASnapshotFoundsNoCluster() throws {
        let directory = try emptyLogBesideASnapshot()
        let error = #expect(throws: RecoveryError.self) {
            _ = try Recovery.start(directory, options)
        }
        #expect(error.map { "\($0)".contains("interrupted restore") } == true)
        try directory.leave(.joining)
        #expect(try !Recovery.start(directory, options).isFounding)
    }

    @Test func aMemberThatWasKilledWhileItJoinedIsNotForced() throws {
        let directory = try emptyLogBesideASnapshot()
        try directory.leave(.joining)
        var options = options
        options.forcesNewCluster = true
        #expect(try !Recovery.start(directory, options).isForced)
    }

    private func emptyLogBesideASnapshot() throws -> DataDirectory<SimulatedStorage> {
        let directory = try DataDirectory.open("/data", storage: storage)
        try writeSnapshot(20, term: 2, in: directory)
        try WAL.create(
            in: directory.walPath, storage: storage, metadata: Self.ids, options: options.wal
        ).close()
        return directory
    }

    @Test func aRefusedFoundingLeavesTheSnapshots() throws {
        let directory = try emptyLogBesideASnapshot()
        try AppliedIndexFile(directory, of: Self.ids.memberID).write(20)
        let founder = Member(id: Self.ids.memberID, peerURLs: ["http://127.0.0.1:2380"])
        #expect(throws: RecoveryError.self) {
            _ = try Recovery.run(directory, options) { _ throws(RecoveryError) in
                [founder]
            } failure: {
                $0
            }
        }
        #expect(try SnapshotDirectory(directory.snapPath, storage: storage).list().count == 1)
    }

    /// A member can acknowledge writes before it writes its mark. One that crashes right after it
    /// has settled leaves the same notes, but its own log.
    @Test(arguments: [false, true])
    func aSettledNoteCountsOnlyBesideItsOwnLog(isRestoredAgain: Bool) throws {
        let directory = try DataDirectory.open("/data", storage: storage)
        let founder = Member(id: Self.ids.memberID, peerURLs: ["http://127.0.0.1:2380"])
        try writeSnapshot(20, term: 2, in: directory, first: Bootstrap.entries([founder]))
        func restoreLog() throws {
            let wal = try WAL.create(
                in: directory.walPath, storage: storage, metadata: Self.ids, options: options.wal)
            try wal.append(WALSnapshotRecord(index: 20, term: 2))
            try wal.append(hardState: HardState(term: 2, vote: .none, commit: 20), entries: [])
            try wal.close()
        }
        func start(tag: UInt64) throws -> HistoryClaim {
            var options = options
            options.directoryTag = tag
            let found = try Recovery.start(directory, options)
            try found.wal.close()
            return found.claim
        }
        try restoreLog()
        var claim = try start(tag: 1)
        #expect(try claim.stage == .fresh && start(tag: 2).tag == 1)
        claim.stage = .settled
        try HistoryFile(in: directory.memberPath, storage: storage).save(claim)

        if isRestoredAgain {
            for name in try storage.list(directory.walPath) {
                try storage.remove("\(directory.walPath)/\(name)")
            }
            try restoreLog()
        }
        claim = try start(tag: 3)
        #expect((claim.stage, claim.tag) == (isRestoredAgain ? (.fresh, 3) : (.settled, 1)))
    }

    @Test(arguments: 1...6) func aSalvageDoesNotGoOnWithoutAnUnreadableSnapshot(nth: Int) throws {
        let directory = try makeMember()
        try writeSnapshot(4, term: 1, in: directory)
        let segment = try #require(
            try storage.list(directory.walPath).first { $0.hasSuffix(".wal") })
        try AppliedIndexFile(directory, of: Self.ids.memberID).write(20)
        storage.flipBit(1, ofByte: 200, in: "\(directory.walPath)/\(segment)")
        storage.inject(StorageFault(.open, on: "ksnap", nth: nth, .fail(5)))
        var options = options
        (options.rejoins, options.forcesNewCluster) = (true, true)
        do { #expect(try Recovery.start(directory, options).snapshot.index == 4) } catch {
            #expect(error.mayPass)
        }
    }

    /// It may be too large for the member, which would then be killed at each start.
    @Test func doesNotReadASnapshotThatIsNotInTheLog() throws {
        let directory = try makeMember()
        try writeSnapshot(20, term: 2, in: directory)
        storage.inject(StorageFault(.read, on: "ksnap", .fail(5)))
        #expect(try Recovery.start(directory, options).snapshot.index == 0)
    }

    /// The snapshot got its name, but the sync of the directory failed. The next process sees it,
    /// and may write a log that depends on it (`--rejoin`).
    @Test func aListedSnapshotIsDurable() throws {
        let directory = try makeMember()
        storage.inject(StorageFault(.syncDirectory, on: "snap", .fail(5)))
        #expect(throws: SnapshotError.self) { try writeSnapshot(4, term: 1, in: directory) }
        storage.killProcess()
        let again = try DataDirectory.open("/data", storage: storage)
        let snapshots = SnapshotDirectory(again.snapPath, storage: storage)
        #expect(try snapshots.list().map(\.index) == [4])
        storage.crash(keeping: .nothing)
        #expect(try snapshots.list().map(\.index) == [4])
    }

    /// The member was killed after it answered and before it wrote the new commit index.
    @Test func aForcedClusterKeepsWritesAfterTheCommitIndex() throws {
        var options = options
        options.forcesNewCluster = true
        let found = try Recovery.start(try makeMember(), options)
        let (log, applied) = (found.log, found.state.appliedIndex)
        try #require(applied < 10, "some entries are not known to be committed")
        #expect(log.entries.filter { $0.kind == .normal } == Self.entries(applied + 1...10, 1))
        #expect(found.state.history.fork.index == 10)
        #expect(log.hardState.commit == log.lastIndex)
    }

    /// Without that history, the old members would not be fenced.
    @Test(arguments: [false, true])
    func aCrashAfterTheRemovalsKeepsTheForcedHistory(isForcedAgain: Bool) throws {
        let directory = try DataDirectory.open("/data", storage: storage)
        let members = (1...2).map { Member(id: MemberID($0), peerURLs: ["http://m\($0):2380"]) }
        let wal = try WAL.create(
            in: directory.walPath, storage: storage, metadata: Self.ids, options: options.wal)
        try wal.append(hardState: Bootstrap.hardState(members), entries: Bootstrap.entries(members))
        try wal.close()
        var old = ClusterHistory(origin: .new)
        old.name = .init(7)
        let file = HistoryFile(in: directory.memberPath, storage: storage)
        let claim = HistoryClaim(of: Self.ids.memberID, .settled, in: old, tag: 1)
        var options = options
        options.forcesNewCluster = true
        try file.save(claim)
        try Recovery.start(directory, options).wal.close()
        try file.save(claim)

        options.forcesNewCluster = isForcedAgain
        let history = try Recovery.start(directory, options).state.history
        #expect(history.origin == .forced && history.dissolved == old.name)
    }

    @Test(arguments: [(1, 2), (3, 4)] as [(UInt64, UInt64)])
    func aForcedClusterEndsAtAnUncommittedConfChange(commit: UInt64, last: UInt64) {
        var entries = Self.entries(1...4, 1)
        entries[2].kind = .confChange
        #expect(ForcedCluster.kept(entries, commit: commit).last?.index == last)
    }

    @Test(arguments: DataDirectoryNote.allCases)
    func aForcedClusterDropsLeftoverNotes(_ note: DataDirectoryNote) throws {
        let directory = try makeMember()
        try directory.leave(note)
        var options = options
        options.forcesNewCluster = true
        #expect(try !Recovery.start(directory, options).isRejoining && !directory.has(note))
    }

    @Test func loadsTheNewestSnapshotThatIsInTheLog() throws {
        let directory = try makeMember()
        try writeSnapshot(4, term: 1, in: directory)
        try writeSnapshot(8, term: 2, in: directory)
        let found = try Recovery.start(directory, options)
        #expect(found.snapshot.index == 4 && found.log.entries.map(\.index) == Array(5...10))
    }
}
