import Cluster
import MemberDriver
import MemberEngine
import RaftModel
import StateMachine
import Testing

/// A restored member has just started alone, and a client's write waits.
@Suite struct ContestTests {
    private let cluster = EngineCluster(size: 1)
    private let driver: MemberDriver<ClusterNode>
    private let write: Ticket
    private let caller = MemberID(9)

    init() throws {
        let node = cluster.members[0]
        node.crash()
        node.claim = HistoryClaim(of: cluster.ids[0], .fresh, in: .init(origin: .restored), tag: 7)
        node.restart()
        node.engine.state.history = .init(origin: .restored)
        driver = try #require(node.driver)
        driver.awaitOlderCluster()
        write = cluster.put("/a", "1", on: 0)
    }

    private var isWritten: Bool { cluster.value(of: "/a", on: 0) != nil }

    private var isRefused: Bool {
        if case .refused(.contested)? = cluster.answer(write, on: 0) { true } else { false }
    }

    private func claim(hasQuorum: Bool?) -> HistoryClaim {
        var claim = HistoryClaim(of: caller, .settled, in: .init(origin: .new), tag: 8)
        claim.hasQuorum = hasQuorum
        return claim
    }

    private func sendHeartbeats(timeouts: Int, _ claim: HistoryClaim? = nil, sameID: Bool = false) {
        for _ in 0..<timeouts * cluster[0].configuration.electionTicks {
            driver.refusedHeartbeat(of: caller, claim: claim, hasSameClusterID: sameID)
            cluster.tick()
        }
    }

    @Test func theWritePassesIfNoClusterCalls() {
        for _ in 0..<4 { cluster.tick() }
        #expect(cluster[0].isLeader && !isWritten && !cluster[0].isPublished)
        cluster.tick()
        #expect(isWritten && cluster[0].isPublished && !driver.historyClaim.mayBeContested)
    }

    @Test func aCallerWithAQuorumHasItRefusedForGood() {
        for _ in 0..<4 { cluster.tick() }
        driver.called(by: claim(hasQuorum: true), hasSameClusterID: false)
        cluster.tick()
        #expect(isRefused && cluster[0].isPublished && driver.historyClaim.mayBeContested)
        #expect(cluster.tick(until: { !cluster[0].isContested }))
        #expect(!isWritten && !driver.historyClaim.mayBeContested)
    }

    @Test func aCallBeforeTheElectionOnlyDelaysIt() {
        driver.called(by: claim(hasQuorum: true), hasSameClusterID: false)
        #expect(cluster.tick(until: { isWritten }))
    }

    @Test(arguments: [false, true], [false, true])
    func lastingHeartbeatsProveAQuorum(isEtcd: Bool, sameID: Bool) {
        sendHeartbeats(timeouts: 3, isEtcd ? nil : claim(hasQuorum: nil), sameID: sameID)
        #expect(isRefused && !isWritten)
    }

    @Test func aLeaderThatStepsDownOnlyDelaysIt() {
        sendHeartbeats(timeouts: 2)
        #expect(!isWritten)
        #expect(cluster.tick(until: { isWritten }))
    }

    @Test func aLeaderThatTellsOfNoQuorumIsIgnored() {
        sendHeartbeats(timeouts: 1, claim(hasQuorum: false))
        #expect(isWritten)
    }
}
