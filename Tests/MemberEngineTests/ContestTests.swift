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
        driver = try cluster.beginAlone(.restored, isLocal: true)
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
        driver.called(by: caller, claim: claim(hasQuorum: true), hasSameClusterID: false)
        cluster.tick()
        #expect(isRefused && cluster[0].isPublished && driver.historyClaim.mayBeContested)
        #expect(cluster.tick(until: { !cluster[0].isContested }))
        #expect(!isWritten && !driver.historyClaim.mayBeContested)
    }

    @Test func aCallBeforeTheElectionOnlyDelaysIt() {
        driver.called(by: caller, claim: claim(hasQuorum: true), hasSameClusterID: false)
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

    @Test func twoOldMembersHaveTimeToElectALeader() {
        for id in [caller, MemberID(10)] {
            driver.called(by: id, claim: nil, hasSameClusterID: false)
        }
        for _ in 0..<2 * cluster[0].configuration.electionTicks { cluster.tick() }
        sendHeartbeats(timeouts: 3)
        #expect(isRefused && !isWritten)
    }

    @Test(arguments: [1, 2]) func oldMembersWithoutALeaderDelayItOnce(count: UInt64) {
        for _ in 0..<(count == 1 ? 5 : 3 * cluster[0].configuration.electionTicks) {
            #expect(!isWritten)
            for id in 9..<9 + count {
                driver.called(by: MemberID(id), claim: nil, hasSameClusterID: false)
            }
            cluster.tick()
        }
        #expect(isWritten)
    }

    @Test(arguments: [false, true]) func strayHeartbeatsNeitherMakeNorHideALeader(hasLeader: Bool) {
        for tick in 0..<4 * UInt64(cluster[0].configuration.electionTicks) {
            for id in (hasLeader ? [caller] : []) + [MemberID(100 + tick)] {
                driver.refusedHeartbeat(of: id, claim: nil, hasSameClusterID: false)
            }
            cluster.tick()
        }
        #expect(isRefused == hasLeader && isWritten != hasLeader)
    }

    @Test func aLeaderThatTellsOfNoQuorumIsIgnored() {
        for _ in 0..<4 { cluster.tick() }
        driver.called(by: caller, claim: claim(hasQuorum: false), hasSameClusterID: false)
        sendHeartbeats(timeouts: 1, claim(hasQuorum: false))
        #expect(isWritten)
    }
}

/// A member has just started alone on an empty disk.
@Suite struct NewClusterContestTests {
    private let cluster = EngineCluster(size: 1)

    private var isWritten: Bool { cluster.value(of: "/a", on: 0) != nil }

    @Test(arguments: [(true, 2), (false, 5)])
    func itsFirstWriteWaits(isLocal: Bool, ticks: Int) throws {
        try cluster.beginAlone(.new, isLocal: isLocal)
        _ = cluster.put("/a", "1", on: 0)
        for _ in 0..<ticks {
            #expect(!isWritten)
            cluster.tick()
        }
        #expect(isWritten)
    }

    @Test(arguments: [false, true]) func onlyAnEtcdWithItsClusterIDCounts(sameID: Bool) throws {
        let driver = try cluster.beginAlone(.new, isLocal: true)
        _ = cluster.put("/a", "1", on: 0)
        for _ in 0..<3 * cluster[0].configuration.electionTicks {
            driver.refusedHeartbeat(of: MemberID(9), claim: nil, hasSameClusterID: sameID)
            cluster.tick()
        }
        #expect(cluster[0].isContested == sameID && isWritten != sameID)
    }
}

extension EngineCluster {
    @discardableResult
    fileprivate func beginAlone(_ origin: ClusterHistory.Origin, isLocal: Bool) throws
        -> MemberDriver<ClusterNode>
    {
        let node = members[0]
        node.crash()
        node.claim = HistoryClaim(of: ids[0], .fresh, in: .init(origin: origin), tag: 7)
        node.restart()
        node.engine.state.history = .init(origin: origin)
        let driver = try #require(node.driver)
        driver.awaitOlderCluster(isLocal: isLocal)
        return driver
    }
}
