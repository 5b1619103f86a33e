import Cluster
import Platform
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO
import Testing
import V3Model
import V3Store

@Suite struct StreamedReplayTests {
    private static let ids = WALMetadata(memberID: MemberID(1), clusterID: ClusterID(0xc1))
    private let storage = SimulatedStorage(seed: 1)
    private var options = Recovery<SimulatedStorage>.Options.forTests

    init() { options.keptTail = KeptTail(entryCount: 0) }

    /// The entries 1 to 3.
    private static let founding = Bootstrap.entries(
        (1...3).map { Member(id: MemberID($0), peerURLs: ["http://m\($0):1"], name: "m\($0)") })

    private static func puts(_ indices: ClosedRange<UInt64>, term: UInt64, bytes: Int = 10)
        -> [Entry]
    {
        indices.map { index in
            let value = [UInt8](repeating: UInt8(term), count: bytes)
            let put = Request(method: .put, path: Array("/1/\(index)".utf8), value: value)
            return Entry(term: term, index: index, data: put.encoded())
        }
    }

    private static func removal(of member: UInt64, at index: UInt64) -> Entry {
        let change = ConfChange(kind: .remove, member: MemberID(member))
        return Entry(kind: .confChange, term: 1, index: index, data: change.encoded())
    }

    private static func state(after entries: [Entry]) -> MemberState {
        let state = MemberState()
        for entry in founding + entries { _ = state.apply(entry, monotonic: 0, wall: 0) }
        return state
    }

    private func start(
        _ batches: [[Entry]], commit: UInt64,
        prepare: (DataDirectory<SimulatedStorage>) throws -> Void = { _ in }
    ) throws -> Recovery<SimulatedStorage> {
        let directory = try DataDirectory.open("/data", storage: storage)
        let wal = try WAL.create(
            in: directory.walPath, storage: storage, metadata: Self.ids, options: options.wal)
        for entries in [Self.founding] + batches {
            try wal.append(hardState: nil, entries: entries)
        }
        try wal.append(hardState: HardState(term: 2, vote: .none, commit: commit), entries: [])
        try wal.close()
        try prepare(directory)
        return try Recovery.start(directory, options)
    }

    @Test func onlyCommittedEntriesThatWereNotReplacedAreApplied() throws {
        let found = try start([Self.puts(4...12, term: 1), Self.puts(8...11, term: 2)], commit: 9)
        let applied = Self.puts(4...7, term: 1) + Self.puts(8...9, term: 2)
        #expect(found.state.contentHash == Self.state(after: applied).contentHash)
        #expect(found.replayed.end.index == 9 && found.replayed.end.term == 2)
        #expect(found.log.entries == Self.puts(10...11, term: 2))
    }

    /// A log of this size is read on a second thread.
    @Test mutating func theEntriesInMemoryAreBoundedByBytes() throws {
        options.keptTail = KeptTail()
        let entries = Self.puts(4...103, term: 1, bytes: 100_000)
        let found = try start(entries.map { [$0] }, commit: 103)
        #expect(found.log.entries == entries.suffix(20))
        #expect(found.state.contentHash == Self.state(after: entries.dropLast(20)).contentHash)
    }

    /// A log of this size is hashed on other threads. Each compaction needs their sums.
    @Test func aLargeV3LogGivesTheSameHash() throws {
        let commands = (1...400).map { (number: Int) -> V3Command in
            let (key, value) = ([UInt8(number % 7 + 1)], UInt8(number % 256))
            if number % 150 == 0 { return .compaction(.init(revision: Int64(number - 2))) }
            if number % 11 == 0 { return .deleteRange(DeleteRangeRequest(key: key)) }
            return .put(PutRequest(key: key, value: Array(repeating: value, count: 100_000)))
        }
        func entries(_ commands: [V3Command]) -> [Entry] {
            let proposals = [Proposal(.v3Switch)] + commands.map { Proposal(.v3(V3Entry($0))) }
            return zip(4..., proposals).map { Entry(term: 1, index: $0, data: $1.entryData(id: 1)) }
        }
        let all = entries(commands + [.compaction(.init(revision: 350))])
        let found = try start(all.dropLast().map { [$0] }, commit: 404)
        #expect(found.state.contentHash == Self.state(after: all.dropLast()).contentHash)
        _ = found.state.apply(try #require(all.last), monotonic: 0, wall: 0)
        #expect(found.state.v3.view.keys.compactRevision == 350)
        #expect(found.state.contentHash == Self.state(after: all).contentHash)
    }

    @Test func theVotersFollowTheAppliedEntries() throws {
        let found = try start(
            [[Self.removal(of: 2, at: 4), Self.removal(of: 3, at: 5)]], commit: 4)
        #expect(found.replayed.end.confState.members == [MemberID(1), MemberID(3)])
        #expect(found.replayed.stop == nil)
    }

    @Test func theReplayEndsWithThisMembersRemoval() throws {
        let found = try start([[Self.removal(of: 1, at: 4)], Self.puts(5...6, term: 1)], commit: 6)
        #expect(found.replayed.stop == .removed && found.state.appliedIndex == 4)
        #expect(found.log.entries == Self.puts(5...6, term: 1))
    }

    @Test func anUnknownEntryIsLeftToTheEngine() throws {
        let rest = [Entry(term: 1, index: 4, data: [0xff])] + Self.puts(5...6, term: 1)
        let found = try start([rest], commit: 6)
        #expect(found.state.appliedIndex == 3 && found.log.entries == rest)
    }

    @Test mutating func aForcedClusterContinuesAfterTheAppliedEntries() throws {
        options.forcesNewCluster = true
        let found = try start([Self.puts(4...6, term: 1)], commit: 6)
        #expect(found.state.appliedIndex == 6 && found.log.entries.map(\.index) == [7, 8])
        for entry in found.log.entries { _ = found.state.apply(entry, monotonic: 0, wall: 0) }
        #expect(found.state.membership.ids == [MemberID(1)])
    }

    /// Beside a file of this size the log is verified on another thread.
    @Test(arguments: [false, true])
    func theLogAfterALargeSnapshotIsAppliedAlsoIfThatIsDamaged(isDamaged: Bool) throws {
        var random = SplitMix64(seed: 1)
        let value = (0..<80_000).map { _ in random.next() }.withUnsafeBytes { [UInt8]($0) }
        let large = (4...11).map { (index: UInt64) in
            let put = Request(method: .put, path: Array("/1/\(index)".utf8), value: value)
            return Entry(term: 1, index: index, data: put.encoded())
        }
        let rest = Self.puts(12...15, term: 1)
        let image = Self.state(after: large).image()
        let header = SnapshotHeader(
            image, member: Self.ids.memberID, cluster: Self.ids.clusterID, createdAt: 0)
        let found = try start([large, rest], commit: 15) { directory in
            let snapshots = SnapshotDirectory(directory.snapPath, storage: storage)
            let file = try SnapshotSave(image, header, in: snapshots, pace: .unlimited).run().file
            try #require(file.fileBytes > 4 << 20)
            if isDamaged { storage.flipBit(0, ofByte: file.fileBytes / 2, in: file.path) }
        }
        #expect(found.snapshot.index == (isDamaged ? 0 : 11))
        #expect(found.state.contentHash == Self.state(after: large + rest).contentHash)
    }

    /// A snapshot of this size is read on a second thread, which has to end after either error.
    @Test func aLargeSnapshotIsLoadedAndItsDamageFound() throws {
        let image = Self.state(after: Self.puts(4...23, term: 1, bytes: 600_000)).image()
        let header = SnapshotHeader(image, member: MemberID(1), cluster: ClusterID(1), createdAt: 0)
        try storage.createDirectory("/snap")
        let snapshots = SnapshotDirectory("/snap", storage: storage)
        let file = try SnapshotSave(image, header, in: snapshots, pace: .unlimited).run().file
        #expect(try snapshots.load(file.name).image.contentHash == image.contentHash)

        storage.flipBit(0, ofByte: file.fileBytes / 2, in: file.path)
        #expect(throws: SnapshotLoadError.self) { try snapshots.load(file.name) }

        let writer = try snapshots.create(header)
        try [UInt8](repeating: 7, count: 8 << 20).withUnsafeBytes { try writer.append($0) }
        _ = try writer.finish()
        #expect(throws: SnapshotLoadError.self) { try snapshots.load(file.name) }
    }
}
