import Cluster
import EtcdFiles
import RaftModel
import StorageIO
import Testing
import V3Model
import V3Store

@testable import StateMachine

/// A state that shares its log with a known release of etcd 3.
@Suite struct SharedLogStateTests {
    private func release(_ text: String) throws -> EtcdRelease {
        try #require(SemanticVersion(text).flatMap(EtcdRelease.init))
    }

    private func apply(_ data: [UInt8], to state: MemberState) {
        let entry = Entry(term: 1, index: state.appliedIndex + 1, data: data)
        _ = state.apply(entry, monotonic: 0, wall: 0)
        #expect(state.appliedIndex == entry.index)
    }

    private func announce(_ announcement: EtcdAnnouncement, to state: MemberState) {
        apply(ClusterCommand.announce(announcement).entryData(id: 9), to: state)
    }

    private func state(_ text: String, after commands: [V3Command] = [], isImport: Bool = false)
        throws -> MemberState
    {
        let (state, store, release) = (MemberState(), RevisionStore(), try release(text))
        apply(ClusterCommand.setVersion(release.version.withoutPatch).entryData(id: 1), to: state)
        for command in commands { _ = try store.apply(command) }
        let view = V3View(keys: store.view, users: Disputed.users, skipsThrough: 1)
        state.importEtcdData(view)
        state.shareLog(with: release)
        if !isImport { state.v3.sharedLog.alarmEffect = .raised }
        return state
    }

    /// Whether the user's command makes a revision.
    private func writes(_ command: V3Command, in state: MemberState) -> Bool {
        let before = state.v3.view.keys.revision
        apply(Proposal(.v3(V3Entry(command, by: Disputed.user))).entryData(id: 1), to: state)
        return state.v3.view.keys.revision > before
    }

    // MARK: Releases

    @Test(arguments: ["2.3.8", "3.4.37", "3.5.15", "3.8.0", "4.5.20"])
    func otherReleasesAreUnknown(_ text: String) throws {
        #expect(EtcdRelease(try #require(SemanticVersion(text))) == nil)
    }

    @Test(arguments: [
        ("3.5.16", 0), ("3.5.27", 0), ("3.5.28", 1), ("3.5.29", 1), ("3.5.30", 2), ("3.5.32", 2),
        ("3.5.33", 3), ("3.6.8", 0), ("3.6.9", 1), ("3.6.10", 1), ("3.6.11", 2), ("3.6.13", 2),
        ("3.6.14", 3), ("3.7.0", 2), ("3.7.1", 3),
    ])
    func eachCheckBeginsWithItsRelease(_ text: String, checkCount: Int) throws {
        let rules = try release(text).rules
        #expect(rules.checksNestedRights == (checkCount > 0))
        #expect(rules.checksPutDetails == (checkCount > 1))
        #expect(rules.refusesNestedPutWithoutSpace == (checkCount > 2))

        let withOldValue = TxnRequest(success: [.put(PutRequest(key: [3], prevKv: true))])
        let (plain, full) = (try state(text), try state(text, after: [Disputed.noSpace]))
        #expect(writes(Disputed.nested(1), in: plain) && !writes(Disputed.put(2), in: plain))
        #expect(writes(Disputed.nested(2), in: plain) == (checkCount < 1))
        #expect(writes(.txn(withOldValue), in: plain) == (checkCount < 2))
        #expect(writes(Disputed.nested(1), in: full) == (checkCount < 3))
        #expect(plain.etcdReplay.takeDoubts().isEmpty && full.etcdReplay.takeDoubts().isEmpty)
    }

    @Test(arguments: [("3.5.30", true), ("3.6.0", false)])
    func onlyEtcd35ChecksNoRightsUnderAnAlarm(_ text: String, isDeleted: Bool) throws {
        let full = try state(text, after: [Disputed.put(2), Disputed.noSpace])
        #expect(writes(.deleteRange(DeleteRangeRequest(key: [2])), in: full) == isDeleted)
    }

    private func reloaded(_ state: MemberState) throws -> MemberState {
        let (image, restored) = (state.image(), MemberState())
        var decoder = StateDecoder()
        try StateEncoder.bytes(image).withUnsafeBytes { try decoder.append($0) }
        let decoded = try decoder.finish(
            index: image.index, term: image.term, confState: image.confState,
            clusterTime: image.clusterTime)
        restored.restore(decoded, monotonic: 0)
        return restored
    }

    private func change(
        _ kind: ConfChange.Kind, _ id: UInt64, isLearner: Bool = false, in state: MemberState
    ) {
        let member = Member(id: MemberID(id), peerURLs: ["http://a:\(id)"])
        let plain = ConfChange(kind: kind, member: member.id, context: MemberJSON.context(member))
        let data = (isLearner ? .adding(learner: member, learnersMax: 1) : plain).encoded()
        var entry = Entry(term: 1, index: state.appliedIndex + 1, data: data)
        entry.kind = .confChange
        _ = state.apply(entry, monotonic: 0, wall: 0)
    }

    @Test func anEtcd35ThatRestartsUnderAnAlarmChecksRights() throws {
        let full = try state("3.5.16", after: [Disputed.put(2), Disputed.put(4), Disputed.noSpace])
        let attributes = MemberAttributes(name: "a", clientURLs: ["http://a:2"])
        change(.add, 1, in: full)
        for _ in 0..<2 { announce(.attributes(MemberID(1), attributes), to: full) }
        #expect(writes(.deleteRange(DeleteRangeRequest(key: [2])), in: full), "a kvd has started")
        apply(ClusterCommand.publish(MemberID(1), attributes).entryData(id: 1), to: full)
        #expect(!writes(.deleteRange(DeleteRangeRequest(key: [4])), in: try reloaded(full)))
    }

    @Test(arguments: [("3.5.30", true), ("3.6.0", false)])
    func onlyEtcd35ForgetsTheOtherAlarm(_ text: String, isWritten: Bool) throws {
        let full = try state(text, after: [Disputed.noSpace])
        _ = writes(.alarm(AlarmRequest(action: .activate, alarm: .corrupt)), in: full)
        _ = writes(.alarm(AlarmRequest(action: .deactivate, alarm: .corrupt)), in: full)
        #expect(writes(Disputed.put(1), in: try reloaded(full)) == isWritten)
    }

    @Test(arguments: [("3.5.30", 2), ("3.5.31", 1), ("3.6.11", 2), ("3.6.12", 1)])
    func olderEtcdsDoNotCountAnUpdatedLearner(_ text: String, learnerCount: Int) throws {
        var state = try state(text)
        change(.add, 1, in: state)
        change(.add, 2, isLearner: true, in: state)
        change(.update, 2, in: state)
        state = try reloaded(state)
        change(.add, 3, isLearner: true, in: state)
        #expect(
            state.membership.ids == [MemberID(1)] && state.membership.learners.count == learnerCount
        )
    }

    @Test func aLogOfAnEarlierKvdKeepsItsRules() throws {
        var state = try state("3.5.16", after: [Disputed.noSpace])
        state.v3.sharedLog = SharedLog(release: EtcdRelease(text: "3.5.16"))
        state = try reloaded(state)
        change(.add, 1, in: state)
        change(.add, 2, isLearner: true, in: state)
        change(.update, 2, in: state)
        #expect(state.membership.learners.map(\.isListedAsLearner) == [true])
        _ = writes(.alarm(AlarmRequest(action: .activate, alarm: .corrupt)), in: state)
        _ = writes(.alarm(AlarmRequest(action: .deactivate, alarm: .corrupt)), in: state)
        #expect(!writes(Disputed.put(1), in: state))
    }

    @Test func anImportedAlarmLetsNobodyIn() throws {
        let full = try state("3.5.16", after: [Disputed.put(2), Disputed.noSpace], isImport: true)
        #expect(!writes(.deleteRange(DeleteRangeRequest(key: [2])), in: full))
    }

    @Test func followersDropARangeAtANegativeRevision() throws {
        let state = try state("3.5.16")
        for id: UInt64 in [1, 2] { change(.add, id, in: state) }
        let txn = V3Command.txn(
            TxnRequest(success: [
                .range(RangeRequest(key: [1], revision: -2)), .put(PutRequest(key: [1])),
            ]))
        #expect(throws: V3Error.compacted) {
            try state.v3.view.checkIsUndisputed(V3Entry(txn, by: Disputed.user))
        }
        #expect(writes(txn, in: state))
    }

    // MARK: Comparing

    @Test func theRecordOfARaisedRevisionStaysInTheHash() throws {
        let hashes = try [false, true].map { isRaised in
            var builder = RevisionBuilder(compactRevision: 9)
            let empty = try [UInt8]().withUnsafeBytes { try KeyValue.decode($0) }
            if isRaised { try builder.add(Record(main: 9, sub: 0, kv: empty)) }
            let state = try state("3.5.16")
            state.importEtcdData(
                V3View(keys: try builder.finish(revision: 9), users: UserTable(), skipsThrough: 1))
            for command in [Disputed.put(1), .compaction(CompactionRequest(revision: 10))] {
                _ = writes(command, in: state)
            }
            return try reloaded(state).hashedKeys.hash(at: 10).hash
        }
        #expect(hashes[0] != hashes[1])
    }

    @Test func theHashOfACompactionLeavesTheLastDeletedKeyOut() throws {
        let hashes = try [[1], [2]].map { (value: [UInt8]) in
            let history: [V3Command] = [
                .put(PutRequest(key: [1], value: value)),
                .compaction(CompactionRequest(revision: 2)),
                .deleteRange(DeleteRangeRequest(key: [1])),
            ]
            let keys = try state("3.5.16", after: history).hashedKeys
            return (
                plain: try keys.hash(at: 3).hash, compacting: try keys.hashOfCompaction(at: 3).hash
            )
        }
        #expect(hashes[0].plain != hashes[1].plain && hashes[0].compacting == hashes[1].compacting)
    }

    @Test func onlyTwoSamplesProveADifference() throws {
        let state = try state("3.5.16")
        for _ in 0..<5 { _ = writes(Disputed.put(1), in: state) }
        func sample(at index: UInt64, _ change: (inout EtcdFacts) -> Void) -> EtcdSample {
            var facts = state.etcdFacts
            change(&facts)
            return EtcdSample(facts, appliedIndex: index, commitIndex: index)
        }
        let (early, late) = (sample(at: 3) { $0.revision = 4 }, sample(at: 5) { $0.revision = 6 })
        #expect(state.judge(late, after: early) == .offset(1), "the etcd may have been applying")
        #expect(state.judge(late, after: late) == .otherRevision("revision 5, and etcd has 6"))
        #expect(state.judge(sample(at: 7) { _ in }, after: nil) == .unknown)
        for other in [
            sample(at: 6) { $0.authRevision += 1 }, sample(at: 6) { $0.alarms = ["NOSPACE"] },
            sample(at: 6) { $0.members = ["1"] },
        ] {
            #expect(state.judge(other, after: late) == .doubtful)
            #expect(state.judge(other, after: other).difference != nil)
        }
    }

    @Test func memberListsDifferOnlyAtACommonIndex() throws {
        func hash(_ lists: [String]) -> KeyHash {
            var ledger = FactLedger()
            var facts = EtcdFacts(revision: 1, authRevision: 1, alarms: [], members: [])
            for (index, list) in lists.enumerated() {
                facts.members = [list]
                ledger.record(UInt64(index), revision: 1) { facts }
            }
            var hash = KeyHash(1, compactRevision: -1, newestRevision: 1)
            hash.members = ledger.membersDigest.flatMap { MembersDigest(text: $0.text) }
            return hash
        }
        let own = hash(["a.1", "a.2", "a.2", "a.2"])
        #expect(own.matches(hash(["a.1"])) == true)
        #expect(own.matches(hash(["a.1", "a.2"])) == true)
        #expect(own.matches(hash(["a.1", "a.1"])) == false)
    }

    @Test func disputedEntriesAreKeptOut() throws {
        func error(_ command: V3Command, after commands: [V3Command] = []) throws -> V3Error? {
            let view = try state("3.5.16", after: commands).v3.view
            do throws(V3Error) {
                try view.checkIsUndisputed(V3Entry(command, by: Disputed.user))
            } catch { return error }
            return nil
        }
        func reading(_ revision: Int64) -> V3Command {
            .txn(TxnRequest(failure: [.range(RangeRequest(key: [1], revision: revision))]))
        }
        let history = [
            Disputed.put(1), Disputed.put(1), .compaction(CompactionRequest(revision: 3)),
        ]
        let deletedAndPut = TxnRequest(success: [
            .txn(TxnRequest(success: [.deleteRange(DeleteRangeRequest(key: [1]))])),
            .put(PutRequest(key: [1])),
        ])
        #expect(try error(Disputed.nested(1)) == nil)
        #expect(try error(Disputed.nested(2)) == .permissionDenied)
        #expect(try error(Disputed.nested(1), after: [Disputed.noSpace]) == .noSpace)
        #expect(try error(reading(2), after: history) == .compacted)
        #expect(try error(reading(3), after: history) == nil)
        #expect(try error(reading(4), after: history) == .futureRevision)
        #expect(try error(.txn(deletedAndPut)) == .duplicateKey)
    }

    @Test func onlyKnownReleasesMayConnect() throws {
        let sharing = PeerCompatibility(release: try release("3.5.16"), acceptsEtcd3: true)
        func check(_ own: PeerCompatibility, _ version: String) -> PeerCompatibility.Result {
            own.check(version: version, minimumClusterVersion: "3.0.0")
        }
        let refusal = PeerCompatibility.Result.localTooOld(required: SemanticVersion(3, 0))
        #expect(sharing.local == SemanticVersion(3, 5, 16))
        #expect(check(sharing, "3.5.16") == .compatible && check(sharing, "3.7.0") == .compatible)
        #expect(check(sharing, "3.4.23") == refusal && check(sharing, "3.8.0") == refusal)
        #expect(check(PeerCompatibility(), "3.5.16") == refusal)
    }

    // MARK: The gate

    @Test func theSharingLastsUntilTheAdoption() throws {
        let state = MemberState()
        #expect(!state.logMode.admitsEtcds)
        state.shareLog(with: try release("3.6.4"))
        apply([], to: state)
        #expect(state.logMode.admitsEtcds && state.v3.outline.takesWrites)
        #expect(writes(Disputed.put(1), in: state))
        apply(EtcdAdoption.entryData, to: state)
        #expect(
            !state.logMode.admitsEtcds && state.logMode.release == nil
                && state.v3.view.keys.revision == 2)
    }

    @Test func announcementsComeBackFromTheirEntries() throws {
        let attributes = MemberAttributes(name: "m", clientURLs: ["http://a:1", "http://b:2"])
        let announcements: [EtcdAnnouncement] = [
            .version(SemanticVersion(3, 6)), .attributes(MemberID(.max), attributes),
            .downgrade(SemanticVersion(3, 5)), .downgrade(nil),
        ]
        for announcement in announcements {
            let data = ClusterCommand.announce(announcement).entryData(id: 9)
            #expect(EtcdAnnouncement(data).map { "\($0)" } == "\(announcement)")
            #expect(try V3Entry.decode(data).header.id == 9)
        }
    }

    @Test func announcementsSetTheVersionAndTheDowngrade() throws {
        let state = try state("3.6.4")
        announce(.downgrade(SemanticVersion(3, 5)), to: state)
        #expect(state.v3.sharedLog.downgradeTarget == SemanticVersion(3, 5))
        announce(.version(SemanticVersion(3, 5)), to: state)
        announce(.downgrade(nil), to: state)
        #expect(state.clusterVersion == SemanticVersion(3, 5))
        #expect(state.v3.sharedLog.downgradeTarget == nil)
    }

    // MARK: Snapshots

    private func downgrading() throws -> MemberState {
        let state = try state("3.6.4", after: [Disputed.put(1), Disputed.put(2)])
        announce(.downgrade(SemanticVersion(3, 5)), to: state)
        return state
    }

    @Test func aSnapshotKeepsTheReleaseAndTheDowngrade() throws {
        let original = try downgrading()
        let restored = try reloaded(original)
        let expected = original.v3.sharedLog
        #expect(expected.downgradeTarget == SemanticVersion(3, 5) && expected.flags != nil)
        #expect(restored.logMode.admitsEtcds && restored.v3.sharedLog == expected)
    }

    @Test func theDatabaseForAnEtcdIsReadBack() throws {
        let (state, storage) = (try downgrading(), SimulatedStorage(seed: 1))
        let member = Member(id: MemberID(1), peerURLs: ["http://a:1"])
        var stream = DatabaseStream(
            forPeer: state.image(), Membership([member], removed: [MemberID(2)]),
            version: state.clusterVersion)
        var bytes: [UInt8] = []
        while let piece = stream.next(bytesMin: 4096) { bytes += piece }
        #expect(bytes.count == stream.databaseBytes)
        storage.replaceContents(of: "/db", with: bytes)
        let contents = try DatabaseContents("/db", storage: storage)
        #expect(contents.consistentIndex == state.appliedIndex && !contents.mayBeAheadOfIndex)
        #expect(contents.keys.revision == 3 && contents.users.isEnabled && !contents.hasChecksum)
        let view = contents.view(after: state.appliedIndex, release: state.logMode.release)
        #expect(view.sharedLog.downgradeTarget == SemanticVersion(3, 5))
    }
}
