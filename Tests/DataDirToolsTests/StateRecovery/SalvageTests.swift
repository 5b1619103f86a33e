import StateMachine
import Cluster
import V2Store
import Logging
import RaftModel
import StateRecovery
import Storage
import StorageIO
import Testing

/// `--rejoin` keeps the committed entries before the damage.
@Suite struct SalvageTests {
    private static let ids = WALMetadata(memberID: MemberID(1), clusterID: ClusterID(0xc1))
    private var storage = SimulatedStorage(seed: 1)

    private var options: Recovery<SimulatedStorage>.Options {
        var wal = WALOptions()
        wal.segmentBytes = 4096
        var options = Recovery<SimulatedStorage>.Options(
            store: StateOptions(), wal: wal, monotonic: 0, unixSeconds: 1)
        options.rejoins = true
        return options
    }

    /// Records that are appended together. Each step fills a segment.
    private struct Step {
        var term: UInt64
        var commit: UInt64
        var indices: ClosedRange<UInt64>?
        /// A leader's snapshot that the log names before these entries.
        var snapshot: WALSnapshotRecord?
    }

    /// The first two entries add two members.
    private func entry(_ index: UInt64, _ term: UInt64) -> Entry {
        guard index <= 2 else {
            return Entry(term: term, index: index, data: [UInt8](repeating: 0, count: 400))
        }
        let id = MemberID(index)
        let member = Member(id: id, peerURLs: ["http://127.0.0.1:\(index)"], name: "\(index)")
        let change = ConfChange(kind: .add, member: id, context: MemberJSON.context(member))
        return Entry(kind: .confChange, term: term, index: index, data: change.encoded())
    }

    private func makeMember(_ steps: [Step]) throws -> DataDirectory<SimulatedStorage> {
        let directory = try DataDirectory.open("/data", storage: storage)
        let wal = try WAL.create(
            in: directory.walPath, storage: storage, metadata: Self.ids, options: options.wal)
        for step in steps {
            if let snapshot = step.snapshot { try wal.append(snapshot) }
            let entries = (step.indices.map { Array($0) } ?? []).map { entry($0, step.term) }
            try wal.append(
                hardState: HardState(term: step.term, vote: .none, commit: step.commit),
                entries: entries)
            try wal.sync()
        }
        try wal.close()
        var promise = try VoteRecord.open(
            directory.votePath, storage: storage, member: Self.ids.memberID)
        try promise.store(term: steps.last?.term ?? 0, vote: .none)
        return directory
    }

    private func segments(_ directory: DataDirectory<SimulatedStorage>) throws -> [String] {
        try storage.list(directory.walPath).filter { $0.hasSuffix(".wal") }.sorted()
    }

    private func kept(_ directory: DataDirectory<SimulatedStorage>) throws -> [[UInt64]] {
        try Recovery.start(directory, options).log.entries.map { [$0.index, $0.term] }
    }

    private func firstTerm(_ indices: ClosedRange<UInt64>) -> [[UInt64]] {
        indices.map { [$0, 1] }
    }

    /// The segment after a lost one may seem to continue the one before it. Here the lost segment
    /// had replaced entries, which must not count as committed.
    @Test(arguments: [true, false])
    func dropsEverythingAfterALostSegment(isMissing: Bool) throws {
        let directory = try makeMember([
            Step(term: 1, commit: 4, indices: 1...10),
            Step(term: 2, commit: 4, indices: 6...14),
            Step(term: 3, commit: 10, indices: 8...16),
        ])
        let names = try segments(directory)
        try #require(names.count >= 3)
        let path = "\(directory.walPath)/\(names[1])"
        if isMissing {
            try storage.remove(path)
        } else {
            let count = storage.contents(of: path).count
            storage.replaceContents(of: path, with: [UInt8](repeating: 0xa5, count: count))
        }
        #expect(try kept(directory) == firstTerm(1...4))
    }

    @Test func keepsCommittedEntriesBeforeTheDamage() throws {
        let directory = try makeMember([
            Step(term: 1, commit: 0, indices: 1...9), Step(term: 1, commit: 7, indices: 10...18),
            Step(term: 1, commit: 18, indices: 19...27),
            Step(term: 1, commit: 27, indices: 28...36),
        ])
        let names = try segments(directory)
        storage.flipBit(1, ofByte: 2000, in: "\(directory.walPath)/\(names[2])")
        #expect(try kept(directory) == firstTerm(1...7))
    }

    /// A log that has lost its end can be read, but its uncommitted entries must go all the same.
    @Test(arguments: [true, false])
    func aPowerFailureInAnyCallIsRepairedByTheNextStart(isEndLost: Bool) throws {
        for call in 1...1000 {
            var member = self
            member.storage = SimulatedStorage(seed: UInt64(call))
            try member.makeDamagedMember(isEndLost: isEndLost)
            member.storage.inject(StorageFault(nth: call, .powerFailure))
            let isDone = (try? member.start(options)) != nil
            member.storage.removeFaults()
            member.storage.crash()
            // Once the note is there, the flag is not needed any more.
            var next = options
            next.rejoins = try member.storage.kind(of: "/data/member/REJOIN") == nil
            let found = try member.start(next)
            try #require(found.isRejoining && found.log.lastIndex == 7, "call \(call)")
            if isDone { return }
        }
        Issue.record("the start does not end")
    }

    @Test func newDamageDuringARejoinIsRepairedToo() throws {
        try makeDamagedMember(isEndLost: false)
        do {
            let wal = try start(options).wal
            for (commit, indices) in [(12, 8...16), (25, 17...25), (34, 26...34)] {
                try wal.append(
                    hardState: HardState(term: 1, vote: .none, commit: UInt64(commit)),
                    entries: indices.map { entry(UInt64($0), 1) })
                try wal.sync()
            }
            try wal.close()
        }
        storage.killProcess()
        let names = try storage.list("/data/member/wal").filter { $0.hasSuffix(".wal") }.sorted()
        storage.flipBit(1, ofByte: 2000, in: "/data/member/wal/\(names[names.count - 2])")
        var later = options
        (later.unixSeconds, later.rejoins) = (2, false)
        let refusal = #expect(throws: RecoveryError.self) { _ = try start(later) }
        #expect(refusal?.description.contains("--rejoin") == true)
        storage.killProcess()
        later.rejoins = true
        let found = try start(later)
        #expect(found.isRejoining && [12, 25].contains(found.log.lastIndex))
    }

    /// Only the entries up to 7 are known to be committed before the damage.
    private func makeDamagedMember(isEndLost: Bool) throws {
        let directory = try makeMember([
            Step(term: 1, commit: 0, indices: 1...9), Step(term: 1, commit: 7, indices: 10...18),
            Step(term: 1, commit: 18, indices: 19...27),
            Step(term: 1, commit: 27, indices: 28...36),
        ])
        try AppliedIndexFile(directory, of: Self.ids.memberID).write(30)
        try storage.open(directory.markPath, for: .updating).sync()
        try storage.syncDirectory(directory.memberPath)
        let paths = try segments(directory).map { "\(directory.walPath)/\($0)" }
        guard isEndLost else { return storage.flipBit(1, ofByte: 2000, in: paths[2]) }
        for path in paths[2...] { try storage.remove(path) }
        try storage.syncDirectory(directory.walPath)
    }

    private func start(
        _ options: Recovery<SimulatedStorage>.Options
    ) throws -> Recovery<SimulatedStorage> {
        try Recovery.start(try DataDirectory.open("/data", storage: storage), options)
    }

    /// The entries after the snapshot depend on a state that is missing.
    @Test(arguments: [(30, 2), (8, 2)] as [(UInt64, UInt64)])
    func dropsEverythingAfterALeadersSnapshot(index: UInt64, term: UInt64) throws {
        let directory = try makeMember([
            Step(term: 1, commit: 5, indices: 1...10),
            Step(
                term: 2, commit: index, indices: index + 1...index + 9,
                snapshot: WALSnapshotRecord(index: index, term: term)),
            Step(term: 2, commit: index + 9, indices: index + 10...index + 18),
            Step(term: 2, commit: index + 18, indices: index + 19...index + 27),
        ])
        let names = try segments(directory)
        storage.flipBit(1, ofByte: 2000, in: "\(directory.walPath)/\(names[2])")
        #expect(try kept(directory) == firstTerm(1...5))
    }

    @Test(arguments: [true, false])
    func aForcedClusterKeepsAllBeforeTheDamageAndWaitsForNoPeer(hasVote: Bool) throws {
        let directory = try makeMember([
            Step(term: 1, commit: 0, indices: 1...9), Step(term: 1, commit: 7, indices: 10...18),
            Step(term: 1, commit: 18, indices: 19...27),
            Step(term: 1, commit: 27, indices: 28...36),
        ])
        let names = try segments(directory)
        storage.flipBit(1, ofByte: 2000, in: "\(directory.walPath)/\(names[2])")
        if !hasVote { try storage.remove(directory.votePath) }
        var options = options
        options.forcesNewCluster = true
        let found = try Recovery.start(directory, options)
        #expect(found.log.entries.last { $0.kind == .normal }?.index == 18)
        #expect(found.log.hardState.commit == found.log.lastIndex)
        #expect(try !found.isRejoining && !directory.has(.rejoining))
    }

    @Test func keepsEntriesAfterTheMembersOwnSnapshot() throws {
        let directory = try makeMember([
            Step(term: 1, commit: 9, indices: 1...10),
            Step(
                term: 1, commit: 12, indices: 11...19,
                snapshot: WALSnapshotRecord(index: 9, term: 1)),
            Step(term: 1, commit: 19, indices: 20...28),
            Step(term: 1, commit: 28, indices: 29...37),
        ])
        let names = try segments(directory)
        storage.flipBit(1, ofByte: 2000, in: "\(directory.walPath)/\(names[2])")
        #expect(try kept(directory) == firstTerm(1...12))
    }
}
