import Cluster
import Platform
import RaftModel
import StateMachine
import Testing
import V2Store

@Suite struct HistoryClaimTests {
    private static let ids = (1...3).map { MemberID($0) }
    private let new = ClusterHistory(origin: .new)

    private func restored(hash: UInt64 = 7, isByOtherTool: Bool = false) -> ClusterHistory {
        var history = named(new, 1).child(.restored, index: 9, revision: 4)
        (history.startHash, history.founders) = (hash, Self.ids)
        history.isByOtherTool = isByOtherTool
        return history
    }

    private func named(_ history: ClusterHistory, _ name: UInt64) -> ClusterHistory {
        var history = history
        history.name = ClusterHistory.Name(name)
        return history
    }

    private func fresh(_ member: UInt64, _ history: ClusterHistory, tag: UInt64) -> HistoryClaim {
        HistoryClaim(of: MemberID(member), .fresh, in: history, tag: tag)
    }

    private func settled(
        _ member: UInt64, _ history: ClusterHistory, tags: [UInt64: UInt64]
    ) -> HistoryClaim {
        var claim = HistoryClaim(
            of: MemberID(member), .settled, in: history, tag: tags[member] ?? 0)
        for (other, tag) in tags { claim.record(MemberID(other), tag: tag) }
        return claim
    }

    private func agree(_ a: HistoryClaim, _ b: HistoryClaim) -> Bool {
        #expect(a.agrees(with: b) == b.agrees(with: a))
        return a.agrees(with: b)
    }

    @Test func onlyAMemberThatWasCountedAsLostIsAFormerMember() {
        var recovered = new.child(.recovered, index: 9, revision: 4)
        recovered.lost = [MemberID(2)]
        #expect(FormerMember(MemberID(2), of: recovered) != nil)
        #expect(FormerMember(MemberID(3), of: recovered) == nil)
    }

    @Test func aRecoverySupersedesOnlyTheLostMembersOfItsSource() {
        func isSuperseded(
            _ id: UInt64, _ own: ClusterHistory, source: ClusterHistory, sharesLog: Bool = false
        ) -> Bool {
            var recovered = source.child(.recovered, index: 9, revision: 4)
            recovered.lost = [MemberID(2)]
            return settled(id, own, tags: [:]).isSuperseded(by: recovered, sharesLog: sharesLog)
        }
        let source = named(new, 1)
        #expect(isSuperseded(2, source, source: source))
        #expect(!isSuperseded(3, source, source: source))
        #expect(isSuperseded(2, .inherited, source: .inherited))
        #expect(isSuperseded(2, named(.inherited, 1), source: .inherited))
        #expect(isSuperseded(2, new, source: new, sharesLog: true))
        for later in [new, named(new, 2), restored(), named(restored(), 2)] {
            #expect(!isSuperseded(2, later, source: source))
            #expect(!isSuperseded(2, later, source: .inherited))
        }
    }

    @Test func onlyAnEarlierClusterContestsAMember() {
        let source = named(new, 1)
        func isContested(_ own: ClusterHistory, sameID: Bool = false, isOld: Bool = false) -> Bool {
            var caller = settled(2, source, tags: [:])
            caller.hasQuorum = isOld ? nil : true
            return settled(1, own, tags: [:]).isRival(of: caller, hasSameClusterID: sameID)
        }
        func child(of parent: ClusterHistory, _ origin: ClusterHistory.Origin) -> ClusterHistory {
            named(parent.child(origin, index: 9, revision: 4), 7)
        }
        #expect(isContested(child(of: source, .restored)))
        #expect(isContested(child(of: .inherited, .restored)))
        #expect(isContested(child(of: child(of: source, .forced), .recovered)))
        #expect(!isContested(child(of: named(new, 2), .restored)))
        #expect(!isContested(named(new, 2)) && isContested(named(new, 2), sameID: true))
        #expect(!isContested(source, sameID: true))
        var recovered = child(of: source, .recovered)
        recovered.lost = [MemberID(2)]
        #expect(!isContested(recovered) && isContested(recovered, isOld: true))
    }

    @Test func membersOfOneRestoreAgreeWheneverTheyStart() {
        let late = fresh(3, restored(), tag: 13)
        #expect(agree(late, fresh(1, restored(), tag: 11)))
        #expect(agree(late, settled(1, named(restored(), 2), tags: [1: 11, 2: 12])))
        #expect(agree(late, settled(1, named(restored(), 2), tags: [1: 11, 3: 13])))
        #expect(!agree(late, fresh(1, restored(hash: 8), tag: 11)))
        // A later backup of an idle cluster has the same keys.
        var later = restored()
        later.fork.index += 20
        #expect(!agree(late, fresh(1, later, tag: 11)))
    }

    @Test(arguments: [0, 2] as [UInt64])
    func aSecondRestoreOfOnePointIsAnotherHistory(nameOfFirst: UInt64) {
        let first = named(restored(), nameOfFirst)
        let again = fresh(1, restored(), tag: 21)
        #expect(!agree(again, settled(3, first, tags: [1: 11, 3: 13])))
        #expect(!agree(again, settled(3, first, tags: [1: 0, 3: 13])))
        // The two have never met, but each has worked with another dir of the second member.
        let led = settled(1, restored(), tags: [1: 21, 2: 22])
        #expect(!agree(led, settled(3, first, tags: [2: 12, 3: 13])))
    }

    @Test func aRestoreByEtcdsToolYieldsToKvdsUntilItHasRun() {
        var (etcds, kvds) = (restored(hash: 5, isByOtherTool: true), restored())
        (etcds.fork, kvds.startV3Hash) = (.init(), 5)
        #expect(agree(fresh(1, etcds, tag: 11), settled(2, named(kvds, 2), tags: [2: 12])))
        #expect(!agree(settled(1, etcds, tags: [1: 11]), fresh(2, kvds, tag: 12)))
        #expect(!agree(fresh(1, etcds, tag: 21), settled(2, kvds, tags: [1: 11, 2: 12])))
        kvds.startV3Hash = 6
        #expect(!agree(fresh(1, etcds, tag: 11), fresh(2, kvds, tag: 12)))
    }

    @Test func aDirOfAnEarlierReleaseStaysOutOfALaterHistory() {
        let old = settled(3, .inherited, tags: [1: 0, 2: 0])
        for later in [new, restored(), restored(isByOtherTool: true)] {
            #expect(!agree(old, fresh(1, later, tag: 11)))
            #expect(!agree(old, settled(1, named(later, 2), tags: [1: 11, 2: 12])))
            #expect(!agree(old, settled(1, named(later, 2), tags: [1: 11, 3: 13])))
        }
        // An earlier release has restored the other two, which were upgraded since.
        #expect(!agree(old, settled(1, named(.inherited, 2), tags: [2: 0])))
    }

    @Test func anUpgradedMemberStaysInItsHistory() {
        let upgraded = settled(3, .inherited, tags: [2: 0])
        #expect(agree(upgraded, settled(2, named(.inherited, 5), tags: [3: 0])))
        #expect(agree(upgraded, settled(2, named(new, 5), tags: [2: 12, 3: 0])))
        #expect(agree(upgraded, fresh(1, new, tag: 11)))
    }

    /// The others have no record of a member that took entries and stopped before it was published.
    @Test(arguments: [false, true])
    func onlyAPublishedMemberCanBeUnknownToAnInheritedHistory(isPublished: Bool) throws {
        var members = Self.ids.map { Member(id: $0, peerURLs: []) }
        for place in isPublished ? [0, 2] : [0] { members[place].clientURLs = ["http://a:1"] }
        var late = settled(3, .inherited, tags: [:])
        late.follow(.inherited, Membership(members))
        let told = try #require(HistoryClaim(text: late.text))
        #expect(agree(told, settled(1, named(.inherited, 2), tags: [2: 0])) == !isPublished)
    }

    @Test func aPeerWithoutAClaimIsAdmittedUnlessItMayBeOfARestoresSource() {
        let membership = Membership((1...4).map { Member(id: MemberID($0), peerURLs: []) })
        func admitted(to history: ClusterHistory, isKvd: Bool) -> [UInt64] {
            (3...5).filter {
                fresh(1, history, tag: 11)
                    .admits(nameless: MemberID($0), isKvd: isKvd, in: membership)
            }
        }
        #expect(admitted(to: new, isKvd: true) == [3, 4, 5])
        #expect(admitted(to: restored(), isKvd: false) == [4])
        #expect(admitted(to: restored(isByOtherTool: true), isKvd: true) == [4])
        #expect(admitted(to: restored(isByOtherTool: true), isKvd: false) == [3, 4, 5])

        var knowing = settled(1, restored(), tags: [1: 11, 3: 13])
        #expect(knowing.admits(nameless: MemberID(3), isKvd: false, in: membership))
        knowing.history.fork.parent = nil
        #expect(!knowing.admits(nameless: MemberID(3), isKvd: false, in: membership))
    }

    @Test func divergedLogsOfOneHistoryDisagree() throws {
        func claim(_ syncs: [(index: UInt64, term: UInt64, time: Int64)], end: UInt64) throws
            -> HistoryClaim
        {
            var claim = settled(1, named(new, 1), tags: [:])
            for (index, term, time) in [(5, 2, 1)] + syncs {
                claim.marks.appliedSync(index: index, term: term, time: time)
                claim.marks.end = (end, term)
            }
            return try #require(HistoryClaim(text: claim.text))
        }
        let own = try claim([(100, 3, 7), (120, 3, 8)], end: 150)
        #expect(try agree(own, claim([], end: 98)))
        #expect(try agree(own, claim([(100, 3, 7), (151, 5, 9)], end: 200)))
        #expect(try !agree(own, claim([], end: 100)))
        #expect(try !agree(own, claim([(100, 3, 6)], end: 150)))
        #expect(try !agree(own, claim([(102, 4, 9)], end: 105)))

        // A note can be later than the log beside it.
        for commit: UInt64 in [99, 100] {
            var restarted = try claim([], end: 50)
            restarted.marks.recall(own.marks, through: commit)
            #expect(try agree(restarted, claim([(100, 3, 6)], end: 150)) == (commit < 100))
        }
    }

    /// Returns the claim of a member that has applied entries with these terms, and no SYNC.
    ///
    /// - Parameter key: is set by each entry but the first of a term.
    private func claim(applying terms: [UInt64], key: String? = nil) throws -> HistoryClaim {
        let state = MemberState()
        for term in terms {
            var entry = Entry(term: term, index: state.appliedIndex + 1)
            if let key, term == state.appliedTerm {
                entry.data = Request(method: .put, path: Array("/1/\(key)".utf8)).encoded()
            }
            _ = state.apply(entry, monotonic: 0, wall: 0)
        }
        var claim = settled(1, named(new, 1), tags: [:])
        claim.marks = state.termMarks
        claim.marks.end = (state.appliedIndex, state.appliedTerm)
        return try #require(HistoryClaim(text: claim.text))
    }

    @Test func logsAgreeJustIfOneBeginsWithTheTermsOfTheOther() throws {
        var logs: [[UInt64]] = [[1]]
        for length in 1..<5 {
            for log in logs where log.count == length {
                logs += (log[length - 1]...4).map { log + [$0] }
            }
        }
        let claims = try logs.map { try claim(applying: $0) }
        for (a, first) in zip(logs, claims) {
            for (b, second) in zip(logs, claims) {
                let isPrefix = a.starts(with: b) || b.starts(with: a)
                #expect(first.agrees(with: second) == isPrefix, "\(a), \(b)")
            }
        }
    }

    @Test func aRestartedMemberRefusesCopiesFromAHundredTermsAgo() throws {
        let noted = try claim(applying: [1, 2, 2, 2] + Array(3...102)).text
        var later = try claim(applying: [])
        later.marks.recall(try #require(HistoryClaim(text: noted)).marks, through: .max)
        #expect(try !later.agrees(with: claim(applying: [1, 2, 3])))
        #expect(try later.agrees(with: claim(applying: [1, 2, 2])))
        #expect(later.marks.recent != later.marks)
    }

    @Test(arguments: [(100, 900, true), (300, 3, true), (300, 200, true), (300, 900, false)])
    func timesDecideOnlyWhereTheMarksHaveRunOut(terms: UInt64, time: Int64, agrees: Bool) {
        var (later, other) = (TermMarks(), TermMarks())
        for term in 4...terms { later.appliedSync(index: 10 * term, term: term, time: Int64(term)) }
        other.appliedSync(index: 30, term: 3, time: time)
        #expect(later.contradicts(other) == !agrees)
    }

    @Test func twoLeadersOfOneTermDifferByTheirFirstWrites() throws {
        let own = try claim(applying: [1, 2, 2, 3], key: "a")
        #expect(try agree(own, claim(applying: [1, 2, 2], key: "a")))
        #expect(try agree(own, claim(applying: [1, 2], key: "b")))
        #expect(try !agree(own, claim(applying: [1, 2, 2], key: "b")))
    }

    @Test(arguments: [2, 3] as [UInt64])
    func aRestartRecallsATermsFirstWriteIfThatIsCommitted(commit: UInt64) throws {
        var restarted = try claim(applying: [1, 2])
        restarted.marks.recall(try claim(applying: [1, 2, 2], key: "a").marks, through: commit)
        #expect(try agree(restarted, claim(applying: [1, 2, 2], key: "b")) == (commit < 3))
    }

    @Test(arguments: [2, 3] as [UInt64])
    func aRestartRecallsTheCommittedBeginningsOfTerms(commit: UInt64) throws {
        var restarted = try claim(applying: [])
        restarted.marks.end = (9, 3)
        restarted.marks.recall(try claim(applying: [1, 2, 3]).marks, through: commit)
        #expect(try agree(restarted, claim(applying: [1, 2, 2])) == (commit < 3))
    }

    @Test func theFirstNameStaysUntilAClusterIsForced() {
        var history = new
        for name: UInt64 in [1, 2] { history.learn(named(new, name)) }
        #expect(history == named(new, 1))
        let forced = history.child(.forced, index: 5, revision: 1)
        // A start replays the parent's name after it has read the child's note.
        for told in [forced, named(new, 1), .inherited] { history.learn(told) }
        #expect(history == forced)
        history.learn(named(forced, 3))
        #expect(history == named(forced, 3))
    }

    @Test func aSnapshotKeepsTheHistory() throws {
        let state = MemberState()
        state.history = named(restored(isByOtherTool: true), .max)
        var decoder = StateDecoder()
        try StateEncoder.bytes(state.image()).withUnsafeBytes { try decoder.append($0) }
        let image = try decoder.finish(
            index: 0, term: 0, confState: ConfState(members: []), clusterTime: 0)
        #expect(image.history == state.history)
    }

    @Test func randomClaimsSurviveTheirText() {
        var random = SplitMix64(seed: 1)
        for _ in 0..<200 {
            let tags = (0..<random.next() % 5).map { _ in (random.next(), random.next()) }
            var claim = settled(
                random.next(), named(restored(hash: random.next()), random.next() % 3),
                tags: Dictionary(uniqueKeysWithValues: tags))
            #expect(HistoryClaim(text: claim.text + " later") == claim)
            #expect(HistoryClaim(text: claim.text + ".1") == nil)
            claim.outlived = Set(tags.map { MemberID($0.0) })
            claim.hasQuorum = [nil, false, true][Int(random.next() % 3)]
            claim.mayBeContested = random.next() % 2 == 0
            claim.history.startV3Hash = random.next() % 2
            claim.history.lost = tags.map { MemberID($0.1) }
            #expect(HistoryClaim(text: claim.text) == claim)
        }
    }
}
