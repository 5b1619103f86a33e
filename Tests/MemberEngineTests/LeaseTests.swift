import Cluster
import MemberEngine
import Platform
import RaftModel
import StateMachine
import Testing
import V3Model
import V3Store

/// A tick is 100 ms, and an election timeout 10 ticks.
@Suite struct LeaseTests {
    @Test(arguments: [1, 3])
    func aLeaseEndsWithItsKeysRightAfterItsTime(size: Int) throws {
        let (cluster, leader) = try EngineCluster.withV3(size: size)
        cluster.grant(7, ttl: 3, on: leader)
        cluster.run(.put(PutRequest(key: [1], lease: 7)), on: leader)
        cluster.tick(times: 15)
        #expect(cluster.number(for: .timeOfLease(7), on: size - 1) == 1)
        #expect(cluster.ticksUntilEnd(of: 7, on: size - 1) == 16)
        #expect(cluster.keys(on: 0).keyCount == 0)
        #expect(cluster.number(for: .renewLease(7), on: 0) == LeaderQuestion.noLease)
        #expect(cluster[leader].v3.expiredCount == 1 && cluster[leader].v3.leaseDeadlines.isEmpty)
    }

    @Test func keepalivesOfAFollowerShareAMessageAndCostNoWrite() throws {
        let (cluster, leader) = try EngineCluster.withV3()
        let follower = (leader + 1) % 3
        for id in Int64(1)...20 { cluster.grant(id, ttl: 2, on: leader) }
        cluster.tick(times: 15)
        let index = cluster[leader].lastLogIndex
        cluster.isDelayed = { $0.readPurpose == .questions }
        let tickets = (Int64(1)...20).map { id in
            let ticket = cluster.nextTicket()
            cluster[follower].ask(.renewLease(id), ticket: ticket)
            return ticket
        }
        cluster.settle()
        #expect(cluster.delayed.count == 1)
        cluster.releaseDelayed()
        #expect(tickets.allSatisfy { cluster.number($0, on: follower) == 2 })
        #expect(cluster[leader].lastLogIndex == index)
        #expect(cluster.ticksUntilEnd(of: 20, on: follower) == 21)
    }

    @Test func aLostQuestionIsRepeatedAndOneWithoutALeaderTimesOut() throws {
        let (cluster, leader) = try EngineCluster.withV3()
        let follower = (leader + 1) % 3
        cluster.grant(7, ttl: 60, on: leader)
        cluster.lostKinds = [.readIndexResponse]
        let lost = cluster.ask(.renewLease(7), on: follower)
        cluster.lostKinds = []
        cluster.tick(times: 5)
        #expect(cluster.number(lost, on: follower) == 60)
        cluster.cutOff = [follower]
        let hopeless = cluster.ask(.renewLease(7), on: follower)
        cluster.tick(times: 70)
        #expect(cluster.answer(hopeless, on: follower)?.refusal != nil)
    }

    @Test func aLeaderThatIsCutOffNeitherRenewsNorRevokes() throws {
        let (cluster, old) = try EngineCluster.withV3()
        let other = (old + 1) % 3
        cluster.grant(7, ttl: 2, on: old)
        cluster.tick(times: 18)
        cluster.cutOff = [old]
        let ticket = cluster.ask(.renewLease(7), on: old)
        cluster.tick(times: 25)
        #expect(cluster.answer(ticket, on: old) == nil && cluster[old].v3.expiredCount == 0)
        cluster.cutOff = []
        try #require(cluster.tick(until: { cluster.answer(ticket, on: old) != nil }))
        #expect(cluster.number(ticket, on: old) == 2)
        #expect(cluster.ticksUntilEnd(of: 7, on: other) == 21)
    }

    @Test func aRevocationEndsWithTheTermOfItsLeader() throws {
        let (cluster, old) = try EngineCluster.withV3()
        let other = (old + 1) % 3
        cluster.grant(7, ttl: 2, on: old)
        cluster.tick(times: 20)
        cluster.lostKinds = [.append]
        cluster.tick()
        try #require(cluster[old].v3.expiredCount == 1)
        // It must not promise a lease that its own log may still revoke.
        let ticket = cluster.ask(.renewLease(7), on: old)
        #expect(cluster.answer(ticket, on: old) == nil)
        (cluster.cutOff, cluster.lostKinds) = ([old], [])
        try #require(
            cluster.tick(until: { ![.none, cluster.ids[old]].contains(cluster[other].leader) }))
        cluster.cutOff = []
        for _ in 0..<5 {
            #expect(cluster.number(for: .renewLease(7), on: other) == 2)
            cluster.tick(times: 10)
        }
        #expect(cluster.hasLease(7, on: old))
    }

    @Test func aRevocationSparesALeaseThatIsGrantedAnew() throws {
        let (cluster, leader) = try EngineCluster.withV3()
        cluster.grant(7, ttl: 2, on: leader)
        cluster.tick(times: 20)
        cluster.isDelayed = { $0.kind == .append }
        _ = cluster.submit(.leaseRevoke(LeaseRevokeRequest(id: 7)), on: leader)
        _ = cluster.submit(.leaseGrant(LeaseGrantRequest(ttl: 5, id: 7)), on: leader)
        cluster.tick(times: 2)
        cluster.releaseDelayed()
        #expect(cluster.ticksUntilEnd(of: 7, on: leader) == 51)
    }

    @Test func aGrantThatFailsDoesNotPostponeTheExpiry() throws {
        let (cluster, leader) = try EngineCluster.withV3()
        cluster.grant(7, ttl: 2, on: leader)
        cluster.tick(times: 20)
        cluster.isDelayed = { $0.kind == .append }
        _ = cluster.submit(.leaseGrant(LeaseGrantRequest(ttl: 5, id: 7)), on: leader)
        cluster.tick(times: 2)
        cluster.releaseDelayed()
        #expect(!cluster.hasLease(7, on: leader))
    }

    @Test func noRevocationIsRepeatedUnderACorruptionAlarm() throws {
        let (cluster, leader) = try EngineCluster.withV3()
        func alarm(_ action: AlarmRequest.Action) {
            cluster.run(
                .alarm(AlarmRequest(action: action, memberID: 5, alarm: .corrupt)), on: leader)
        }
        cluster.grant(7, ttl: 2, on: leader)
        alarm(.activate)
        cluster.tick(times: 100)
        #expect(cluster[leader].v3.expiredCount == 0)
        alarm(.deactivate)
        #expect(cluster.tick(until: { !cluster.hasLease(7, on: leader) }))
    }

    @Test func thePauseOfALeaderDoesNotCount() throws {
        let (cluster, leader) = try EngineCluster.withV3(size: 1)
        cluster.grant(7, ttl: 3, on: leader)
        cluster.tick(times: 10)
        cluster.paused = [leader]
        cluster.tick(times: 100)
        cluster.paused = []
        #expect(cluster.ticksUntilEnd(of: 7, on: leader) == 21)
    }

    @Test func aNewLeaderCountsTheWholeTimeAgain() throws {
        let (cluster, old) = try EngineCluster.withV3()
        let new = (old + 1) % 3
        cluster.grant(7, ttl: 3, on: old)
        cluster.tick(times: 25)
        try cluster[old].handOverLeadership(to: cluster.ids[new])
        cluster.settle()
        #expect(cluster.ticksUntilEnd(of: 7, on: old) == 41)
    }

    @Test(arguments: [false, true])
    func aCheckpointOutlastsItsLeaderUntilAKeepalive(isRenewed: Bool) throws {
        let (cluster, old) = try EngineCluster.withV3 { $0.v3.checkpointInterval = .seconds(4) }
        cluster.grant(7, ttl: 12, on: old)
        try #require(cluster.tick(until: { cluster.keys(on: old).lease(7)?.remainingTTL != 0 }))
        #expect(cluster.keys(on: old).lease(7)?.remainingTTL == 9)
        if isRenewed { #expect(cluster.number(for: .renewLease(7), on: old) == 12) }
        try cluster[old].handOverLeadership(to: cluster.ids[(old + 1) % 3])
        cluster.settle()
        #expect(cluster.ticksUntilEnd(of: 7, on: old) == (isRenewed ? 131 : 101))
    }

    @Test func manyLeasesExpireInSteps() throws {
        let (cluster, leader) = try EngineCluster.withV3(size: 1)
        for id in Int64(1)...1200 {
            _ = cluster.submit(.leaseGrant(LeaseGrantRequest(ttl: 2, id: id)), on: leader)
        }
        cluster.settle()
        cluster.tick(times: 17)
        cluster.stalledDisks = [leader]
        cluster.tick(times: 5)
        #expect(cluster[leader].v3.expiredCount == 1000)
        cluster.stalledDisks = []
        cluster.tick()
        #expect(cluster.keys(on: leader).leaseCount == 0)
    }

    @Test func aLeaderThatLacksAMembersFeaturesRenewsWithoutTheLog() throws {
        let (cluster, leader) = try EngineCluster.withV3()
        cluster.grant(7, ttl: 2, on: leader)
        cluster[leader].setAllMembersAreKvd(false)
        let index = cluster[leader].lastLogIndex
        #expect(cluster.number(for: .renewLease(7), on: leader) == 2)
        #expect(cluster[leader].lastLogIndex == index)
        #expect(cluster.ticksUntilEnd(of: 7, on: leader) == 21)
    }

    @Test func deadlinesComeInOrder() {
        var (deadlines, model) = (LeaseDeadlines(), [Int64: Int64]())
        var random = SplitMix64(seed: 1)
        for _ in 0..<3000 {
            let id = Int64(random.below(50))
            model[id] = random.below(3) == 0 ? nil : Int64(random.below(1000))
            if let time = model[id] { deadlines.set(id, to: time) } else { deadlines.remove(id) }
            #expect(deadlines.first?.time == model.values.min() && deadlines[id] == model[id])
        }
    }

    @Test func aBatchSurvivesItsMessageAndACutOneIsRefused() {
        let batch = QuestionBatch(
            asker: MemberID(2), number: 9,
            questions: [.renewLease(-1), .timeOfLease(.max), .isCaughtUp(MemberID(.max))])
        var message = batch.message(to: MemberID(1), term: 3)
        #expect(QuestionBatch(message) == batch)
        message.context.removeLast()
        #expect(QuestionBatch(message) == nil)
        let response = batch.response([-1, 0, .max], from: MemberID(1), term: 3)
        #expect(QuestionBatch.answers(in: response) == [-1, 0, .max])
    }
}
