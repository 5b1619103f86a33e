import Cluster
import MemberDriver
import MemberEngine
import RaftModel
import Testing

/// The first member of a new cluster meets a third one that tells no history, and has a long log.
@Suite struct NamelessPeerTests {
    private let cluster = EngineCluster(size: 3)
    private var node: ClusterNode { cluster.members[0] }
    private var peer: MemberID { cluster.ids[2] }

    private func listing(started: [Int]) -> [Member] {
        cluster.ids.enumerated().map {
            Member(id: $1, peerURLs: [], clientURLs: started.contains($0) ? ["http://a:1"] : [])
        }
    }

    /// - Parameter started: the members that the peer lists as started; nil if it gives no list.
    private func votes(
        _ stage: HistoryClaim.Stage, started: [Int]?, peersTag: UInt64? = nil, hasEtcd: Bool = false
    ) throws
        -> Bool
    {
        for member in cluster.members { member.crash() }
        node.claim = HistoryClaim(of: cluster.ids[0], stage, in: .init(origin: .new), tag: 7)
        if let peersTag { node.claim?.record(peer, tag: peersTag) }
        if hasEtcd { node.claim?.record(cluster.ids[1]) }
        node.restart()
        cluster.settle()
        node.listings[peer] = started.map(listing)
        let driver = try #require(node.driver)
        #expect(driver.admit(peer, claim: nil, isKvd: false) == nil)
        driver.receive([
            Message(.vote, to: cluster.ids[0], from: peer, term: 9, logTerm: 8, index: 500)
        ])
        cluster.settle()
        return votesWithin(ticks: 2)
    }

    private func votesWithin(ticks: Int) -> Bool {
        for _ in 0..<ticks { cluster.tick() }
        return node.hardState.vote == peer
    }

    /// An earlier kvd calls before it listens.
    @Test(arguments: [false, true]) func aPeerWaitsUntilItGivesItsList(isOld: Bool) throws {
        #expect(try !votes(.settled, started: nil))
        node.listings[peer] = listing(started: isOld ? [0, 1, 2] : [])
        #expect(votesWithin(ticks: 3) != isOld)
        #expect((node.driver?.admit(peer, claim: nil, isKvd: false) != nil) == isOld)
    }

    @Test func anEtcdThatReplaysItsLogIsNoFounder() throws {
        #expect(try !votes(.settled, started: nil))
        for list in [[], listing(started: []), listing(started: [0, 1, 2])] {
            node.listings[peer] = list
            #expect(!votesWithin(ticks: 1))
        }
        #expect(node.driver?.admit(peer, claim: nil, isKvd: false) != nil)
    }

    @Test(arguments: [HistoryClaim.Stage.fresh, .settled])
    func theDirOfAnEarlierClusterIsKeptOutUntilItIsEmptied(stage: HistoryClaim.Stage) throws {
        #expect(try !votes(stage, started: [0, 1, 2]))
        node.listings[peer] = [Member(id: peer, peerURLs: [])]
        #expect(node.driver?.admit(peer, claim: nil, isKvd: false) != nil)
        cluster.settle()
        for _ in 0..<2 { cluster.tick() }
        #expect(node.driver?.admit(peer, claim: nil, isKvd: false) == nil)
    }

    @Test func aPeerWhoseListStaysEmptyIsHeardButGetsNoVote() throws {
        #expect(try !votes(.settled, started: nil))
        node.listings[peer] = []
        #expect(!votesWithin(ticks: 10))
        node.driver?.receive([Message(.heartbeat, to: cluster.ids[0], from: peer, term: 20)])
        cluster.settle()
        #expect(node.engine.leader == peer)
    }

    @Test func foundersMayHaveBegunWithoutThisMember() throws {
        #expect(try votes(.fresh, started: [1, 2]))
    }

    @Test(arguments: [nil, [0, 1], [0, 1, 2]] as [[Int]?])
    func anEtcdThatTakesPartHasToKnowOfThePeersStart(known: [Int]?) throws {
        node.listings[cluster.ids[1]] = known.map(listing)
        #expect(try votes(.settled, started: [0, 1, 2], hasEtcd: true) == (known?.count == 3))
    }

    @Test func aLongerLogOfUnknownOriginGetsNoVote() throws {
        #expect(try !votes(.fresh, started: nil))
        #expect(try !votes(.settled, started: [], peersTag: 9))
        #expect(try votes(.settled, started: [], peersTag: HistoryClaim.noTag))
    }
}
