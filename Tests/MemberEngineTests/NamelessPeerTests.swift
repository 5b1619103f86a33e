import Cluster
import MemberDriver
import MemberEngine
import RaftModel
import Testing

/// The first member of a new cluster meets a third one that tells no history.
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
        _ stage: HistoryClaim.Stage, started: [Int]?, peersTag: UInt64? = nil,
        hasEtcd: Bool = false, isOld: Bool = true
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
        let (logTerm, index): (UInt64, UInt64) = isOld ? (8, 500) : (1, 3)
        driver.receive([
            Message(.vote, to: cluster.ids[0], from: peer, term: 9, logTerm: logTerm, index: index)
        ])
        cluster.settle()
        return votesWithin(ticks: 2)
    }

    private func votesWithin(ticks: Int) -> Bool {
        for _ in 0..<ticks { cluster.tick() }
        return node.hardState.vote == peer
    }

    private func receive(_ kind: Message.Kind, term: UInt64, index: UInt64 = 0) {
        node.driver?.receive([
            Message(kind, to: cluster.ids[0], from: peer, term: term, index: index)
        ])
        cluster.settle()
    }

    /// Makes the first member the leader of the second.
    private func lead() throws {
        for n in [0, 2] { cluster.members[n].crash() }
        node.claim = HistoryClaim(of: cluster.ids[0], .fresh, in: .init(origin: .new), tag: 7)
        node.restart()
        cluster.isDelayed = { [rival = cluster.ids[1]] in $0.from == rival && $0.kind == .preVote }
        try #require(cluster.tick(until: { node.engine.isLeader }))
        cluster.tick()
    }

    /// Lets a peer call that lists no start, and collects the messages for it in `delayed`.
    private func meet(_ peer: MemberID) {
        node.listings[peer] = listing(started: [])
        #expect(node.driver?.admit(peer, claim: nil, isKvd: false) == nil)
        (cluster.delayed, cluster.isDelayed) = ([], { $0.to == peer })
        for _ in 0..<30 { cluster.tick() }
    }

    /// An earlier kvd calls before it listens.
    @Test(arguments: [false, true]) func aPeerWaitsUntilItGivesItsList(isOld: Bool) throws {
        #expect(try !votes(.settled, started: nil, isOld: isOld))
        node.listings[peer] = listing(started: isOld ? [0, 1, 2] : [])
        #expect(votesWithin(ticks: 3) != isOld)
        #expect((node.driver?.admit(peer, claim: nil, isKvd: false) != nil) == isOld)
    }

    @Test(arguments: [HistoryClaim.Stage.fresh, .settled], 0...3)
    func anEtcdThatReplaysItsLogNeverLeads(stage: HistoryClaim.Stage, replayed: Int) throws {
        #expect(try !votes(stage, started: nil))
        node.listings[peer] = listing(started: []).suffix(replayed)
        #expect(!votesWithin(ticks: 30))
        receive(.heartbeat, term: 20)
        #expect(node.engine.leader != peer)
        node.listings[peer] = listing(started: [0, 1, 2])
        cluster.tick()
        #expect(node.driver?.admit(peer, claim: nil, isKvd: false) != nil)
    }

    @Test(arguments: [0, 3, 4, 500] as [UInt64])
    func aLeaderSendsEntriesOnlyToANewLog(commit: UInt64) throws {
        try lead()
        meet(peer)
        let probe = Message(.append, to: peer, from: cluster.ids[0], term: node.engine.term)
        #expect(!cluster.delayed.isEmpty && cluster.delayed.allSatisfy { $0 == probe })

        let entry = Entry(term: 0, index: 0, data: Request(id: 1, method: .sync).encoded())
        node.driver?.receive([Message(.propose, to: cluster.ids[0], from: peer, entries: [entry])])
        receive(.appendResponse, term: node.engine.term, index: commit)
        receive(.heartbeatResponse, term: node.engine.term)
        cluster.tick()
        #expect(cluster.delayed.contains { !$0.entries.isEmpty } == (commit <= 3))
        #expect(node.entries.contains { $0.data == entry.data } == (commit <= 3))
    }

    @Test(arguments: [HistoryClaim.Stage.fresh, .settled])
    func theDirOfAnEarlierClusterIsKeptOutUntilItIsEmptied(stage: HistoryClaim.Stage) throws {
        #expect(try !votes(stage, started: [0, 1, 2]))
        node.listings[peer] = [Member(id: peer, peerURLs: [])]
        #expect(node.driver?.admit(peer, claim: nil, isKvd: false) != nil)
        cluster.settle()
        #expect(node.driver?.admit(peer, claim: nil, isKvd: false) == nil)
    }

    /// An earlier leader may have sent it entries.
    @Test func anAddedMemberNeedsNoNewLog() throws {
        try lead()
        // Among kvds it would be a learner, which is no newcomer.
        cluster.etcds = Etcd23Models([peer])
        cluster.tick()
        let added = Member(id: cluster.nextID, peerURLs: ["http://new:1"])
        node.engine.propose(
            ConfChange(kind: .add, member: added.id, context: MemberJSON.context(added)),
            isForced: true, ticket: cluster.nextTicket())
        try #require(cluster.tick(until: { node.engine.membership[added.id] != nil }))
        meet(added.id)
        #expect(cluster.delayed.contains { $0.kind == .heartbeat })
    }

    @Test func foundersMayHaveBegunWithoutThisMember() throws {
        #expect(try votes(.fresh, started: [1, 2]))
        receive(.heartbeat, term: 9)
        #expect(node.engine.leader == peer)
        #expect(node.driver?.historyClaim.isNewcomer(peer) == false)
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
