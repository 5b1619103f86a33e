import Cluster
import MemberDriver
import MemberEngine
import RaftModel
import StateMachine
import StateRecovery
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

    /// Runs the cluster, and stops all other members. Returns a claim of one of them that agrees,
    /// and its append as the next leader, which lacks an entry that this member has applied.
    private func outliveOthers() throws -> (claim: HistoryClaim, append: Message) {
        try #require(cluster.tick(until: { node.engine.isReadable }))
        for other in cluster.members.dropFirst() { other.crash() }
        node.engine.state.history.name = node.engine.state.history.name ?? name
        let (history, term) = (try #require(node.driver).historyClaim.history, node.engine.term + 1)
        let append = Message(
            .append, to: cluster.ids[0], from: cluster.ids[1], term: term, logTerm: term,
            index: node.engine.appliedIndex)
        return (HistoryClaim(of: cluster.ids[1], .settled, in: history), append)
    }

    private func follows(_ leader: Int, term: UInt64 = 5) -> Bool {
        node.driver?.receive([
            Message(.heartbeat, to: cluster.ids[0], from: cluster.ids[leader], term: term)
        ])
        cluster.settle()
        return node.engine.leader == cluster.ids[leader]
    }

    private func forcedClaim(of peer: Int) -> HistoryClaim {
        HistoryClaim(of: cluster.ids[peer], .settled, in: ClusterHistory(origin: .forced))
    }

    @Test mutating func anInheritedClusterSavesThatItOutlivedAForcedMember() throws {
        history = .inherited
        start(.settled)
        var peer = claim(of: 1)
        peer.outlived = [cluster.ids[4]]
        #expect(try admits(peer))
        cluster.tick()
        #expect(try !#require(node.driver).acceptsRemoval(by: forcedClaim(of: 4)))
        #expect(node.engine.historyRefusal == nil)
        let file = HistoryFile(in: "/data/member", storage: node.storage)
        #expect(try file.read()?.outlived == peer.outlived)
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

    /// A majority has gone back to earlier copies, and its claims do not show that yet.
    @Test(arguments: [false, true]) func aPeerWithAnotherLogIsRefused(isEmptied: Bool) throws {
        var (theirs, append) = try outliveOthers()
        #expect(try admits(theirs))
        node.driver?.receive([append])
        #expect(node.engine.stopReason == nil && node.engine.term < append.term)
        #expect(try node.disconnected == [theirs.member] && !admits(theirs))
        #expect(node.driver?.historyConflicts.first?.description.contains("copies") == true)
        // The operator empties its dir, or replaces it.
        if isEmptied { theirs.stage = .joining } else { cluster.tick(times: 60) }
        #expect(try admits(theirs))
    }

    @Test func aMemberStopsIfTheLeaderWithAnotherLogTellsNoHistory() throws {
        let append = try outliveOthers().append
        node.driver?.receive([append])
        #expect(node.engine.stopReason == .otherHistory(leader: append.from, index: append.index))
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
