import Cluster
import MemberDriver
import MemberEngine
import RaftModel
import StateMachine
import Testing

/// A member of an unnamed history meets a named one that has begun alike.
@Suite struct SettlingTests {
    private let cluster = EngineCluster(size: 5)
    private let name = ClusterHistory.Name(0xabc)
    private var history = ClusterHistory(origin: .new)
    private var node: ClusterNode { cluster.members[0] }

    private func start(_ stage: HistoryClaim.Stage) {
        for member in cluster.members { member.crash() }
        node.claim = HistoryClaim(of: cluster.ids[0], stage, in: history, tag: 7)
        node.restart()
        cluster.settle()
    }

    private func claim(
        of peer: Int, _ stage: HistoryClaim.Stage = .settled, name: ClusterHistory.Name? = nil
    ) -> HistoryClaim {
        var history = history
        history.name = name
        return HistoryClaim(of: cluster.ids[peer], stage, in: history, tag: 10 + UInt64(peer))
    }

    private func admits(_ claim: HistoryClaim) throws -> Bool {
        try #require(node.driver).admit(claim.member, claim: claim, isKvd: true) == nil
    }

    private func campaign(_ candidate: Int, further: UInt64 = 0) {
        node.driver?.receive([
            Message(
                .vote, to: cluster.ids[0], from: cluster.ids[candidate], term: 5,
                logTerm: node.engine.lastLogTerm, index: node.engine.lastLogIndex + further)
        ])
    }

    private func campaignFromBehind(_ candidate: Int, term: UInt64) {
        let peer = cluster.ids[candidate]
        node.driver?.receive([
            Message(.vote, to: cluster.ids[0], from: peer, term: term, logTerm: 1, index: 5)
        ])
    }

    /// Runs the cluster past its first SYNC, and stops all other members. Returns one that may
    /// lead, the term, and a claim of that member without marks.
    private func outliveOthers() throws -> (peer: Int, term: UInt64, claim: HistoryClaim) {
        try #require(cluster.tick(until: { node.engine.isReadable }))
        cluster.tick(times: 10)
        let peer = cluster.leader == 0 ? 1 : try #require(cluster.leader)
        let history = try #require(node.driver).historyClaim.history
        for other in cluster.members.dropFirst() { other.crash() }
        return (peer, node.engine.term, HistoryClaim(of: cluster.ids[peer], .settled, in: history))
    }

    private func follows(_ leader: Int, term: UInt64 = 5) -> Bool {
        node.driver?.receive([
            Message(.heartbeat, to: cluster.ids[0], from: cluster.ids[leader], term: term)
        ])
        cluster.settle()
        return node.engine.leader == cluster.ids[leader]
    }

    @Test(arguments: [1, 2]) func aFreshMemberTakesOnlyItsLeadersName(leader: Int) throws {
        start(.fresh)
        #expect(try admits(claim(of: 1)) && admits(claim(of: 2, name: name)))
        #expect(follows(leader))
        #expect(try admits(claim(of: 2, name: name)))
        #expect(node.driver?.historyClaim.history.name == (leader == 2 ? name : nil))
    }

    /// The leader and the named peer have worked with different dirs of the fourth member.
    @Test func aFreshMemberLearnsWhoHasElectedItsLeader() throws {
        start(.fresh)
        var (leader, named) = (claim(of: 1), claim(of: 2, name: name))
        leader.record(cluster.ids[3], tag: 20)
        named.record(cluster.ids[3], tag: 21)
        #expect(try admits(claim(of: 1, .fresh)) && admits(named))
        campaign(1)
        #expect(!follows(1))
        #expect(try admits(leader) && follows(1))
        #expect(try !admits(named))
    }

    /// A candidate with a longer log has followed a leader since it has told its claim.
    @Test(arguments: [false, true])
    func aFreshMemberAsksALeaderThatHasFollowedAnother(hasFollowed: Bool) throws {
        start(.fresh)
        #expect(try admits(claim(of: 1, .fresh)))
        campaign(1, further: hasFollowed ? 1 : 0)
        #expect(follows(1) == !hasFollowed)
        #expect(try admits(claim(of: 1)) && follows(1))
    }

    /// The first leader has begun again, and its new dir has elected the second one.
    @Test(arguments: [false, true], [HistoryClaim.Stage.fresh, .settled])
    func aMemberLearnsWhoHasElectedItsNextLeader(isTwin: Bool, stage: HistoryClaim.Stage) throws {
        start(.fresh)
        #expect(try admits(claim(of: 1, .fresh)))
        campaign(1)
        #expect(follows(1))
        #expect(try admits(claim(of: 2, stage)) && !follows(2, term: 7))
        var next = claim(of: 2)
        next.record(cluster.ids[1], tag: isTwin ? 20 : 11)
        #expect(try admits(next) == !isTwin && follows(2, term: 7) == !isTwin)
    }

    @Test func aLeaderThatHasToldItsNameNeedsNoSecondConnection() throws {
        start(.fresh)
        #expect(try admits(claim(of: 1, name: name)) && admits(claim(of: 2, .fresh)))
        #expect(follows(1))
        #expect(node.toldClaim == [cluster.ids[1], cluster.ids[2]].sorted())
        #expect(try admits(claim(of: 2, name: name)) && follows(2, term: 6))
    }

    /// A majority has gone back to earlier copies. They may repeat the term, and its leader.
    @Test(arguments: [0, 1] as [UInt64], [false, true])
    func aLeaderThatWasBehindIsJudgedAfterItsFirstEntries(further: UInt64, isCopy: Bool) throws {
        try #require(cluster.tick(until: { node.engine.isReadable }))
        let peer = cluster.leader == 0 ? 1 : try #require(cluster.leader)
        let (driver, term) = (try #require(node.driver), node.engine.term + further)
        for other in cluster.members.dropFirst() { other.crash() }
        var theirs = HistoryClaim(of: cluster.ids[peer], .settled, in: driver.historyClaim.history)
        theirs.history.name = theirs.history.name ?? name
        theirs.marks.end = (5, 1)
        for _ in 0..<2 {
            #expect(try admits(theirs))
            campaignFromBehind(peer, term: term)
            _ = follows(peer, term: term)
        }
        #expect(node.disconnected == [theirs.member, theirs.member])
        theirs.marks = isCopy ? TermMarks() : driver.historyClaim.marks
        if isCopy { theirs.marks.appliedSync(index: 7, term: term, time: 1) }
        theirs.marks.end = (isCopy ? 7 : node.engine.appliedIndex + further, term)
        #expect(try admits(theirs) == !isCopy)
        if !isCopy { #expect(follows(peer, term: term) && node.disconnected.count == 2) }
    }

    /// Their leader connects before its election or its first SYNC, and its vote request is lost.
    @Test(arguments: [false, true])
    func copiesThatRepeatTheTermAreJudgedByItsFirstSync(isElected: Bool) throws {
        var (peer, term, theirs) = try outliveOthers()
        theirs.history.name = theirs.history.name ?? name
        theirs.marks.end = isElected ? (6, term) : (5, 1)
        #expect(try admits(theirs))
        _ = follows(peer, term: term)
        #expect(node.disconnected == [theirs.member])
        theirs.marks.appliedSync(index: 7, term: term, time: 1)
        theirs.marks.end = (7, term)
        #expect(try !admits(theirs))
    }

    @Test func aLeaderThatAppliesSlowlyIsHeardAgainBeforeAnElection() throws {
        var (peer, term, theirs) = try outliveOthers()
        theirs.marks.end = (6, term)
        for _ in 0..<20 {
            #expect(try admits(theirs))
            _ = follows(peer, term: term)
            cluster.tick()
        }
        #expect((2...5).contains(node.disconnected.count))
    }

    @Test func aLateRequestDoesNotPartAMemberFromALeaderThatTellsNoTerms() throws {
        try #require(cluster.tick(until: { node.engine.isReadable }))
        let (driver, term) = (try #require(node.driver), node.engine.term + 1)
        for other in cluster.members.dropFirst() { other.crash() }
        var theirs = HistoryClaim(of: cluster.ids[1], .settled, in: driver.historyClaim.history)
        theirs.history.name = theirs.history.name ?? name
        #expect(try admits(theirs))
        campaignFromBehind(1, term: term)
        #expect(follows(1, term: term) && node.disconnected.isEmpty)
    }

    @Test func aContradictingAppendEndsAMemberOnlyIfTheNewClaimAgrees() throws {
        try #require(cluster.tick(until: { node.engine.isReadable }))
        let (driver, term) = (try #require(node.driver), node.engine.term + 1)
        var theirs = HistoryClaim(of: cluster.ids[1], .settled, in: driver.historyClaim.history)
        let append = Message(
            .append, to: cluster.ids[0], from: theirs.member, term: term, logTerm: term,
            index: node.engine.appliedIndex)
        theirs.marks.end = (5, 1)
        #expect(try admits(theirs))
        driver.receive([append])
        #expect(node.engine.stopReason == nil && node.disconnected == [theirs.member])
        theirs.marks.end = (append.index + 1, term)
        #expect(try admits(theirs))
        driver.receive([append])
        #expect(node.engine.stopReason == .otherHistory(leader: theirs.member, index: append.index))
    }

    /// Beside etcds the history gets no name.
    @Test mutating func anInheritedHistoryNeedsNoSecondConnection() throws {
        history = .inherited
        start(.settled)
        #expect(try admits(claim(of: 1)) && follows(1))
    }

    /// An earlier version may have applied the entry with the name, and dropped it.
    @Test func aMemberThatHasRunTakesTheNameOfAnyPeer() throws {
        try #require(cluster.tick(until: { node.engine.isReadable }))
        var image = node.engine.state.image()
        image.history = .inherited
        node.crash()
        node.restore(image)
        start(.settled)
        try #require(node.engine.state.history.name == nil)
        #expect(try admits(claim(of: 2, name: name)))
        #expect(node.driver?.historyClaim.history.name == name)
    }
}
