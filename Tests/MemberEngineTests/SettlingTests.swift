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

    private func start(_ stage: HistoryClaim.Stage, knowing peers: [Int] = []) {
        for member in cluster.members { member.crash() }
        node.claim = HistoryClaim(of: cluster.ids[0], stage, in: history, tag: 7)
        for peer in peers { node.claim?.record(cluster.ids[peer], tag: claim(of: peer).tag) }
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
        #expect(!follows(1))
        #expect(try admits(leader) && follows(1))
        #expect(try !admits(named))
    }

    /// The first leader was restored again, and its new dir has elected the second one.
    @Test(arguments: [false, true])
    mutating func aRestoredMemberLearnsWhoHasElectedItsNextLeader(isTwin: Bool) throws {
        history = ClusterHistory(origin: .restored)
        start(.fresh)
        #expect(try admits(claim(of: 1, .fresh)) && admits(claim(of: 2, .fresh)))
        #expect(follows(1) && follows(1, term: 6))
        #expect(!follows(2, term: 7))
        var next = claim(of: 2)
        next.record(cluster.ids[1], tag: isTwin ? 20 : 11)
        #expect(try admits(next) == !isTwin && follows(2, term: 7) == !isTwin)
    }

    @Test mutating func aLeaderThatHasStartedHereNeedsNoSecondConnection() throws {
        let hasStarted = cluster.tick(until: {
            node.engine.membership[cluster.ids[2]]?.clientURLs.isEmpty == false
        })
        try #require(hasStarted)
        history = ClusterHistory(origin: .restored)
        var image = node.engine.state.image()
        image.history = history
        node.crash()
        node.restore(image)
        start(.settled, knowing: [2])
        try #require(node.driver?.historyClaim.history.origin == .restored)
        try #require(try admits(claim(of: 2, .fresh)))
        #expect(follows(2, term: 50))
    }

    @Test func aFoundingNeedsNoSecondConnection() throws {
        start(.fresh)
        #expect(try admits(claim(of: 1, .fresh)) && admits(claim(of: 2, .fresh)))
        #expect(follows(1) && follows(2, term: 6))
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
