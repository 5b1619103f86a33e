import Cluster
import MemberEngine
import RaftModel
import StateMachine
import Testing

/// Clients' conf changes, from the request to its answer.
@Suite struct MemberChangeTests {
    private func started(
        size: Int, isStrict: Bool = false
    ) throws -> (EngineCluster, leader: Int) {
        try EngineCluster.started(size: size) { $0.refusesUnsafeReconfiguration = isStrict }
    }

    private func addition(_ id: UInt64, _ url: String) -> ConfChange {
        let member = Member(id: MemberID(id), peerURLs: [url])
        return ConfChange(kind: .add, member: member.id, context: MemberJSON.context(member))
    }

    private func propose(_ change: ConfChange, on i: Int, _ cluster: EngineCluster) -> Ticket {
        let ticket = cluster.nextTicket()
        cluster[i].propose(change, ticket: ticket)
        return ticket
    }

    @Test func anyMemberAcceptsChanges() throws {
        let (cluster, leader) = try started(size: 3)
        for (n, i) in cluster.members.indices.enumerated() {
            let new = addition(UInt64(90 + n), "http://new:\(n)")
            let added = propose(new, on: i, cluster)
            #expect(cluster.tick(until: { cluster.effect(added, on: i) != nil }))
            #expect(
                cluster.effect(added, on: i).map { if case .added = $0 { true } else { false } }
                    == true)
            let removed = propose(ConfChange(kind: .remove, member: new.member), on: i, cluster)
            #expect(cluster.tick(until: { cluster.effect(removed, on: i) != nil }))
            #expect(cluster.effect(removed, on: i) == .removed(new.member))
        }
        cluster.tick()
        for i in cluster.members.indices {
            #expect(cluster[i].membership == cluster[leader].membership)
            #expect(cluster[i].membership.ids == cluster.ids)
        }
    }

    @Test func aForbiddenChangeIsRefused() throws {
        let (cluster, leader) = try started(size: 3)
        let taken = propose(addition(90, "http://127.0.0.1:2381"), on: leader, cluster)
        #expect(cluster.tick(until: { cluster.fault(taken, on: leader) != nil }))
        #expect(
            cluster.fault(taken, on: leader)
                == .membership(MembershipError(.peerURLExists, MemberID(90))))
        let unknown = propose(ConfChange(kind: .remove, member: MemberID(77)), on: leader, cluster)
        #expect(cluster.tick(until: { cluster.fault(unknown, on: leader) != nil }))
        #expect(
            cluster.fault(unknown, on: leader)
                == .membership(MembershipError(.idNotFound, MemberID(77))))
    }

    /// The same URL gets the same id for a second.
    @Test func aRepeatedAdditionGivesALearnerNoVote() throws {
        let (cluster, leader) = try EngineCluster.withV3(size: 1)
        var learner = Member(id: MemberID(90), peerURLs: ["http://new:1"])
        learner.isEtcdLearner = true
        let first = propose(.adding(learner: learner, learnersMax: 1), on: leader, cluster)
        try #require(cluster.tick(until: { cluster.effect(first, on: leader) != nil }))
        let second = propose(addition(90, "http://new:1"), on: leader, cluster)
        cluster.tick()
        #expect(
            cluster.fault(second, on: leader) == .membership(MembershipError(.idExists, learner.id))
        )
        #expect(cluster[leader].membership.ids == cluster.ids)
    }

    @Test(arguments: [false, true]) func learnersKeepTheirOnlyVoter(isForced: Bool) throws {
        let (cluster, leader) = try started(size: 1, isStrict: isForced)
        let learner = propose(addition(90, "http://new:1"), on: leader, cluster)
        try #require(cluster.tick(until: { cluster.effect(learner, on: leader) != nil }))
        let (removal, ticket) = (
            ConfChange(kind: .remove, member: cluster.ids[0]), cluster.nextTicket()
        )
        cluster[leader].propose(removal, isForced: isForced, ticket: ticket)
        cluster.tick()
        #expect(cluster.fault(ticket, on: leader) == .tooFewStarted)
        #expect(cluster[leader].membership.ids == cluster.ids)
    }

    @Test func queuedRemovalsLeaveLearnersAVoter() throws {
        let (cluster, leader) = try started(size: 2)
        let added = propose(addition(90, "http://new:1"), on: leader, cluster)
        try #require(cluster.tick(until: { cluster.effect(added, on: leader) != nil }))
        let tickets = [1 - leader, leader].map {
            propose(ConfChange(kind: .remove, member: cluster.ids[$0]), on: leader, cluster)
        }
        try #require(cluster.tick(until: { cluster.answer(tickets[1], on: leader) != nil }))
        #expect(cluster.fault(tickets[1], on: leader) == .tooFewStarted)
        #expect(cluster[leader].membership.ids == [cluster.ids[leader]])
    }

    /// Its sender still knew two voters.
    @Test func aForwardedRemovalLeavesLearnersAVoter() throws {
        let (cluster, leader) = try started(size: 1)
        let added = propose(addition(90, "http://new:1"), on: leader, cluster)
        try #require(cluster.tick(until: { cluster.effect(added, on: leader) != nil }))
        let removal = ConfChange(id: 7, kind: .remove, member: cluster.ids[leader])
        let entry = Entry(kind: .confChange, data: removal.encoded())
        cluster[leader].receive([
            Message(.propose, to: cluster.ids[leader], from: MemberID(90), entries: [entry])
        ])
        cluster.tick(times: 5)
        #expect(cluster[leader].membership.ids == cluster.ids)
    }

    /// Each removal alone leaves a quorum.
    @Test(arguments: [false, true]) func queuedRemovalsKeepAQuorum(onLeader: Bool) throws {
        let (cluster, leader) = try started(size: 5, isStrict: true)
        let others = cluster.members.indices.filter { $0 != leader }
        let (asked, down) = (onLeader ? leader : others[3], others[0])
        cluster.crash(down)
        cluster[asked].isReachable = { [id = cluster.ids[down]] in $0 != id }
        let tickets = [others[1], others[2], onLeader ? others[3] : leader].map {
            propose(ConfChange(kind: .remove, member: cluster.ids[$0]), on: asked, cluster)
        }
        try #require(cluster.tick(until: { cluster.answer(tickets[2], on: asked) != nil }))
        #expect(tickets.map { cluster.effect($0, on: asked) != nil } == [true, true, false])
        #expect(cluster[asked].membership.ids.count == 3)
    }

    /// The leader gets a follower's removal after it has applied another one.
    @Test(arguments: [false, true]) func aLateRemovalKeepsAQuorum(isOneDown: Bool) throws {
        let (cluster, leader) = try started(size: 4, isStrict: true)
        let others = cluster.members.indices.filter { $0 != leader }
        let (first, second, asked) = (others[0], isOneDown ? leader : others[1], others[2])
        if isOneDown {
            cluster.crash(others[1])
            cluster[asked].isReachable = { [id = cluster.ids[others[1]]] in $0 != id }
        }
        cluster.isDelayed = { $0.kind == .propose }
        let late = propose(
            ConfChange(kind: .remove, member: cluster.ids[second]), on: asked, cluster)
        let early = propose(
            ConfChange(kind: .remove, member: cluster.ids[first]), on: leader, cluster)
        try #require(cluster.tick(until: { cluster.effect(early, on: leader) != nil }))
        try #require(!cluster.delayed.isEmpty)
        cluster.isDelayed = { _ in false }
        cluster.releaseDelayed()
        try #require(cluster.tick(until: { cluster.answer(late, on: asked) != nil }))
        #expect((cluster.effect(late, on: asked) == nil) == isOneDown)
        #expect(cluster[asked].membership.ids.count == (isOneDown ? 3 : 2))
    }

    /// Raft accepts one conf change at a time, but all of them are answered.
    @Test func manyConcurrentChangesAreAllAnswered() throws {
        let (cluster, _) = try started(size: 3)
        var waiting: [(Ticket, Int)] = []
        for n in 0..<9 {
            let change = addition(UInt64(90 + n), "http://new:\(n)")
            waiting.append((propose(change, on: n % 3, cluster), n % 3))
            let removal = ConfChange(kind: .remove, member: change.member)
            waiting.append((propose(removal, on: n % 3, cluster), n % 3))
        }
        #expect(
            cluster.tick(
                until: { waiting.allSatisfy { cluster.effect($0, on: $1) != nil } }, limit: 69))
        #expect(cluster[0].membership.ids == cluster.ids)
        #expect(cluster[0].membership.removed.count == 9)
    }

    @Test func withoutAQuorumChangesTimeOut() throws {
        let (cluster, leader) = try started(size: 3)
        cluster.cutOff = [leader]
        let lost = propose(addition(90, "http://new:1"), on: leader, cluster)
        let behind = propose(addition(91, "http://new:2"), on: leader, cluster)
        #expect(!cluster.tick(until: { cluster.fault(lost, on: leader) != nil }, limit: 69))
        #expect(cluster.tick(until: { cluster.fault(behind, on: leader) != nil }, limit: 3))
        for ticket in [lost, behind] {
            guard case .refused = cluster.fault(ticket, on: leader) else {
                Issue.record(
                    "not refused: \(String(describing: cluster.fault(ticket, on: leader)))")
                continue
            }
        }
    }

    @Test func theStrictCheckRefusesAtOnce() throws {
        let (cluster, leader) = try started(size: 2, isStrict: true)
        // Otherwise new members are learners first, which cost no quorum.
        for i in cluster.members.indices { cluster[i].setAllMembersAreKvd(false) }
        let first = propose(addition(90, "http://new:1"), on: leader, cluster)
        #expect(cluster.tick(until: { cluster.effect(first, on: leader) != nil }))
        let second = propose(addition(91, "http://new:2"), on: leader, cluster)
        cluster.settle()
        #expect(cluster.fault(second, on: leader) == .tooFewStarted)
    }

    /// No member takes over, and the message that the removal is committed gets lost. So the
    /// removed leader repeats it.
    @Test func aRemovedLeaderTellsTheOthers() throws {
        let (cluster, leader) = try started(size: 2)
        let other = 1 - leader
        cluster.stalledDisks = [leader]
        cluster.lostKinds = [.timeoutNow]
        let own = ConfChange(kind: .remove, member: cluster.ids[leader])
        let ticket = propose(own, on: leader, cluster)
        let changes = cluster.members[other].entries.count { $0.kind == .confChange }
        try #require(
            cluster.tick(until: {
                cluster.members[other].entries.count { $0.kind == .confChange } > changes
            }))
        cluster.cutOff = [other]
        cluster.stalledDisks = []
        cluster.settle()
        try #require(cluster.effect(ticket, on: leader) == .removed(cluster.ids[leader]))
        try #require(cluster[other].membership.ids == cluster.ids, "it does not know yet")
        cluster.cutOff = []
        for _ in 0..<5 { cluster.tick() }
        #expect(cluster[other].membership.ids == [cluster.ids[other]])
        cluster.crash(leader)
        #expect(cluster.tick(until: { cluster[other].isLeader }))
    }

    /// Another member leads before the leader is removed, so that no write waits for an election
    /// timeout.
    @Test(arguments: [2, 3, 5], [0, 1]) func aLeaderHandsOverBeforeItIsRemoved(
        size: Int, distance: Int
    ) throws {
        let (cluster, leader) = try started(size: size)
        let (asked, other) = ((leader + distance) % size, (leader + 1) % size)
        let removal = ConfChange(kind: .remove, member: cluster.ids[leader])
        let ticket = propose(removal, on: asked, cluster)
        let before = cluster.put("/before", "v", on: other)
        #expect(cluster.tick(until: { cluster.effect(ticket, on: asked) != nil }, limit: 3))
        #expect(cluster.effect(ticket, on: asked) == .removed(cluster.ids[leader]))
        let next = try #require(cluster.leader)
        #expect(next != leader)
        #expect(cluster.members[leader].stop == .removedFromCluster)
        cluster.crash(leader)
        let after = cluster.put("/after", "v", on: other)
        #expect(cluster.tick(until: { cluster.answer(after, on: other) != nil }, limit: 2))
        #expect(cluster.answer(before, on: other)?.isApplied == true)
        #expect(cluster.answer(after, on: other)?.isApplied == true)
        #expect(cluster.leader == next)
    }

    /// With an etcd 2.3 in the cluster, leadership cannot be handed over. Writes wait for the next
    /// leader and are not sent to the removed one.
    @Test func writesWaitForTheNextLeaderAfterARemovalWithoutHandingOver() throws {
        let (cluster, leader) = try started(size: 3)
        for i in cluster.members.indices { cluster[i].setAllMembersAreKvd(false) }
        let other = (leader + 1) % 3
        let removal = ConfChange(kind: .remove, member: cluster.ids[leader])
        let ticket = propose(removal, on: other, cluster)
        #expect(cluster.tick(until: { cluster.effect(ticket, on: other) != nil }, limit: 3))
        cluster.crash(leader)
        let write = cluster.put("/k", "v", on: other)
        #expect(cluster.tick(until: { cluster.answer(write, on: other) != nil }, limit: 45))
        #expect(cluster.answer(write, on: other)?.isApplied == true)
    }

    @Test func aLeaderAnswersItsOwnRemoval() throws {
        let (cluster, leader) = try started(size: 3)
        let own = ConfChange(kind: .remove, member: cluster.ids[leader])
        let ticket = propose(own, on: leader, cluster)
        #expect(cluster.tick(until: { cluster.effect(ticket, on: leader) != nil }))
        #expect(cluster.members[leader].stop == .removedFromCluster)
        cluster.crash(leader)
        let other = (leader + 1) % 3
        #expect(cluster.tick(until: { cluster.leader.map { $0 != leader } == true }))
        let write = cluster.put("/k", "v", on: other)
        #expect(cluster.tick(until: { cluster.answer(write, on: other)?.isApplied == true }))
        #expect(cluster[other].membership.removed == [cluster.ids[leader]])
    }
}

extension EngineCluster {
    private func change(
        _ ticket: Ticket, on i: Int
    ) -> Result<Membership.Effect, MemberChangeError>? {
        guard case .memberChange(_, let result)? = answer(ticket, on: i) else { return nil }
        return result
    }

    func effect(_ ticket: Ticket, on i: Int) -> Membership.Effect? {
        try? change(ticket, on: i)?.get()
    }

    func fault(_ ticket: Ticket, on i: Int) -> MemberChangeError? {
        guard case .failure(let fault)? = change(ticket, on: i) else { return nil }
        return fault
    }
}
