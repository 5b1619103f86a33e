import Cluster
import MemberEngine
import RaftModel
import StateMachine
import Testing

/// Learners, from the request that adds them to the conf change that makes them voters.
@Suite struct LearnerTests {
    private func started(
        size: Int, snapshotEvery count: UInt64 = 10_000
    ) throws -> (EngineCluster, leader: Int) {
        try EngineCluster.started(size: size) {
            $0.snapshotEntryCount = count
            $0.refusesUnsafeReconfiguration = true
        }
    }

    private func add(
        _ id: MemberID, _ url: String, on i: Int, _ cluster: EngineCluster
    ) -> Ticket {
        let member = Member(id: id, peerURLs: [url])
        return propose(
            ConfChange(kind: .add, member: id, context: MemberJSON.context(member)), on: i, cluster)
    }

    private func propose(
        _ change: ConfChange, isForced: Bool = false, on i: Int, _ cluster: EngineCluster
    ) -> Ticket {
        let ticket = cluster.nextTicket()
        cluster[i].propose(change, isForced: isForced, ticket: ticket)
        return ticket
    }

    private func writes(_ cluster: EngineCluster, on i: Int) -> Bool {
        let ticket = cluster.put("/k", "v", on: i)
        return cluster.tick(
            until: { cluster.answer(ticket, on: i)?.isApplied == true }, limit: 30)
    }

    @Test func aNewMemberServesOnceItIsListedWithItsURLs() throws {
        let (cluster, leader) = try started(size: 3)
        _ = add(cluster.nextID, "http://new:1", on: leader, cluster)
        let id = cluster.join()
        cluster.isDelayed = { $0.kind == .propose && $0.from == id }
        try #require(cluster.tick(until: { cluster[3].isMember }))
        for _ in 0..<10 { cluster.tick() }
        #expect(!cluster[3].isReadable)
        cluster.releaseDelayed()
        #expect(cluster[3].isReadable && cluster[leader].membership[id]?.name == "m4")
    }

    @Test func anUnstartedLearnerCostsNoQuorum() throws {
        let (cluster, _) = try started(size: 1)
        let id = MemberID(2)
        let added = add(id, "http://new:1", on: 0, cluster)
        #expect(cluster.tick(until: { cluster.effect(added, on: 0) != nil }))
        #expect(
            cluster.effect(added, on: 0) == .added(Member(id: id, peerURLs: ["http://new:1"])))
        #expect(cluster[0].membership.listed.map(\.id) == [MemberID(1), id])
        #expect(cluster[0].membership.ids == [MemberID(1)])
        #expect(writes(cluster, on: 0))
    }

    @Test func aLearnerVotesWhenItHasTheLog() throws {
        let (cluster, _) = try started(size: 1)
        _ = writes(cluster, on: 0)
        let added = add(MemberID(2), "http://new:1", on: 0, cluster)
        #expect(cluster.tick(until: { cluster.effect(added, on: 0) != nil }))
        #expect(!cluster[0].membership.ids.contains(MemberID(2)))
        let id = cluster.join()
        #expect(
            cluster.tick(until: {
                (0...1).allSatisfy { cluster[$0].membership.ids == [MemberID(1), id] }
            }))
        #expect(cluster[0].membership.learners.isEmpty)
        #expect(cluster.tick(until: { cluster[1].isPublished && cluster[1].isReadable }))
        #expect(cluster.value(of: "/k", on: 1) == "v")
        // Both members are needed for a quorum.
        cluster.crash(1)
        #expect(!writes(cluster, on: 0))
    }

    /// As a voter it would stop the writes of a cluster of two.
    @Test func aLearnerThatStopsShortlyBeforeTheEndDoesNotVote() throws {
        let (cluster, _) = try EngineCluster.started(size: 1) { $0.flow.messageBytes = 1 }
        for _ in 0..<5 { _ = writes(cluster, on: 0) }
        let last = cluster[0].commitIndex
        let added = add(MemberID(2), "http://new:1", on: 0, cluster)
        try #require(cluster.tick(until: { cluster.effect(added, on: 0) != nil }))
        cluster.isDelayed = { $0.kind == .append && $0.entries.contains { $0.index >= last } }
        let id = cluster.join()
        try #require(cluster.tick(until: { cluster[1].lastLogIndex == last - 1 }))
        cluster.tick(times: 10)
        #expect(cluster[0].membership.ids == [MemberID(1)] && writes(cluster, on: 0))
        cluster.releaseDelayed()
        #expect(cluster.tick(until: { cluster[0].membership.ids.contains(id) }))
    }

    /// As a leader it would otherwise go by its wall clock, and could let keys expire early.
    @Test(arguments: [true, false])
    func aSnapshotBringsTheTimeOfTheCluster(asFile: Bool) throws {
        let (cluster, _) = try EngineCluster.started(size: 1) {
            ($0.snapshotEntryCount, $0.flow.cachedBytes, $0.trimLogBytes) = (5, 1, 1)
        }
        cluster.sendsFiles = asFile
        let added = add(MemberID(2), "http://new:1", on: 0, cluster)
        try #require(cluster.tick(until: { cluster.effect(added, on: 0) != nil }))
        for _ in 0..<30 { _ = writes(cluster, on: 0) }
        _ = cluster.join()
        cluster.isDelayed = { [new = cluster.members[1]] in
            $0.kind == .append && new.installedCount > 0
        }
        try #require(cluster.tick(until: { cluster.members[1].installedCount > 0 }))
        #expect(cluster[1].state.clock.synced != nil)
    }

    @Test(arguments: [true, false])
    func itIsKnownAfterARestart(fromSnapshot: Bool) throws {
        let (cluster, leader) = try started(size: 3, snapshotEvery: fromSnapshot ? 5 : 10_000)
        let kept = add(MemberID(90), "http://new:1", on: leader, cluster)
        let gone = add(MemberID(91), "http://new:2", on: leader, cluster)
        let removal = propose(ConfChange(kind: .remove, member: MemberID(91)), on: leader, cluster)
        #expect(cluster.tick(until: { cluster.effect(removal, on: leader) != nil }))
        #expect(cluster.effect(gone, on: leader) != nil && cluster.effect(kept, on: leader) != nil)
        // Its attributes come late.
        var attributes = Request(
            method: .put, path: Array(StorePath.attributes(MemberID(91)).utf8),
            value: Array("{}".utf8))
        attributes.id = 0xe7cd
        let late = Entry(data: attributes.encoded())
        cluster[leader].receive([
            Message(.propose, to: cluster.ids[leader], from: MemberID(91), entries: [late])
        ])
        cluster.tick()
        #expect(!cluster.members[leader].entries.contains { $0.data == late.data })
        // An earlier kvd has appended them.
        attributes.withView {
            cluster[leader].propose(Proposal(.v2($0)), ticket: cluster.nextTicket())
        }
        for _ in 0..<20 { #expect(writes(cluster, on: leader)) }
        let before = cluster[leader].membership
        #expect(before.learners.map(\.id) == [MemberID(90)])
        #expect(before.removed == [MemberID(91)])
        #expect((cluster.members[leader].snapshot != nil) == fromSnapshot)
        cluster.crash(leader)
        cluster.restart(leader)
        #expect(cluster.tick(until: { cluster[leader].membership == before }))
    }

    @Test func theSameURLTwiceIsRefusedAndOneIDIsUsedOnce() throws {
        let (cluster, leader) = try started(size: 3)
        let first = add(MemberID(90), "http://new:1", on: leader, cluster)
        #expect(cluster.tick(until: { cluster.effect(first, on: leader) != nil }))
        cluster.tick()
        let other = (leader + 1) % 3
        let again = add(MemberID(91), "http://new:1", on: other, cluster)
        cluster.settle()
        #expect(
            cluster.fault(again, on: other)
                == .membership(MembershipError(.peerURLExists, MemberID(91))))
        let removal = propose(ConfChange(kind: .remove, member: MemberID(90)), on: other, cluster)
        #expect(cluster.tick(until: { cluster.effect(removal, on: other) != nil }))
        #expect(cluster.effect(removal, on: other) == .removed(MemberID(90)))
        let late = propose(ConfChange(kind: .remove, member: MemberID(90)), on: other, cluster)
        #expect(cluster.tick(until: { cluster.fault(late, on: other) != nil }))
        #expect(
            cluster.fault(late, on: other)
                == .membership(MembershipError(.idRemoved, MemberID(90))))
    }

    /// Two members accept the same URL at once. Both learners run, but the second one cannot vote
    /// and is removed.
    @Test func ofTwoWithOneURLOneBecomesAMember() throws {
        let (cluster, leader) = try started(size: 3)
        let other = (leader + 1) % 3
        let first = add(MemberID(4), "http://new:1", on: leader, cluster)
        let second = add(MemberID(5), "http://new:1", on: other, cluster)
        #expect(
            cluster.tick(until: {
                cluster.effect(first, on: leader) != nil && cluster.effect(second, on: other) != nil
            }))
        let both = [cluster.join(), cluster.join()]
        #expect(
            cluster.tick(until: {
                cluster[other].membership.learners.isEmpty
                    && cluster[other].membership.members.count == 4
            }))
        let membership = cluster[other].membership
        #expect(both.count { membership.removed.contains($0) } == 1)
        #expect(both.count { membership[$0] != nil } == 1)
    }

    @Test func aLearnersURLsAreChanged() throws {
        let (cluster, leader) = try started(size: 3)
        let added = add(MemberID(90), "http://new:1", on: leader, cluster)
        #expect(cluster.tick(until: { cluster.effect(added, on: leader) != nil }))
        let member = Member(id: MemberID(90), peerURLs: ["http://new:2"])
        let update = propose(
            ConfChange(kind: .update, member: member.id, context: MemberJSON.context(member)),
            on: leader, cluster)
        #expect(cluster.tick(until: { cluster.effect(update, on: leader) != nil }))
        #expect(cluster[leader].membership.learners == [member])
    }

    @Test func aRunningLearnerStopsWhenItIsRemoved() throws {
        let (cluster, leader) = try started(size: 3)
        let added = add(MemberID(4), "http://new:1", on: leader, cluster)
        #expect(cluster.tick(until: { cluster.effect(added, on: leader) != nil }))
        _ = cluster.join()
        let removal = propose(ConfChange(kind: .remove, member: MemberID(4)), on: leader, cluster)
        #expect(cluster.tick(until: { cluster.effect(removal, on: leader) != nil }))
        #expect(cluster[leader].membership.ids.count == 3)
    }

    /// An etcd 2.3 publishes its attributes before it is a member, and other etcds crash when they
    /// apply them. So the kvd that receives the proposal delays it.
    @Test(arguments: [true, false])
    func anEtcdThatPublishesItselfEarlyWaits(onLeader: Bool) throws {
        let (cluster, leader) = try started(size: 3)
        let id = MemberID(4)
        let added = add(id, "http://new:1", on: leader, cluster)
        #expect(cluster.tick(until: { cluster.effect(added, on: leader) != nil }))
        let asked = onLeader ? leader : (leader + 1) % 3
        let path = StorePath.attributes(id)
        var attributes = Request(
            method: .put, path: Array(path.utf8), value: Array("{\"name\":\"e\"}".utf8))
        attributes.id = 0xe7cd
        let write = Request(method: .put, path: Array("/1/k".utf8), value: Array("v".utf8))
        cluster[asked].receive([
            Message(
                .propose, to: cluster.ids[asked], from: id,
                entries: [Entry(data: attributes.encoded()), Entry(data: write.encoded())])
        ])
        for _ in 0..<10 { cluster.tick() }
        #expect(cluster.value(of: "/k", on: leader) == "v")
        #expect(!cluster.members[leader].entries.contains { $0.data == attributes.encoded() })
        #expect(cluster.join() == id)
        #expect(cluster.tick(until: { cluster[leader].membership[id] != nil }))
        let entries = cluster.members[leader].entries
        #expect(
            cluster.tick(until: {
                cluster.members[leader].entries.contains { $0.data == attributes.encoded() }
            }))
        let change = try #require(entries.lastIndex { $0.kind == .confChange })
        let published = try #require(
            cluster.members[leader].entries.firstIndex { $0.data == attributes.encoded() })
        #expect(published > change)
    }

    /// A leader with a slow disk can apply a promotion after the new member has.
    @Test func theProposalsOfANewMemberKeepTheirOrder() throws {
        let (cluster, leader) = try started(size: 3)
        let id = MemberID(4)
        let added = add(id, "http://new:1", on: leader, cluster)
        #expect(cluster.tick(until: { cluster.effect(added, on: leader) != nil }))
        let commands = [StorePath.attributes(id), "/1/k"].map {
            Request(method: .put, path: Array($0.utf8), value: Array("{}".utf8)).encoded()
        }
        var proposal = Message(
            .propose, to: cluster.ids[leader], from: id, term: cluster[leader].term,
            entries: commands.map { Entry(data: $0) })
        proposal.proposalOrder = (run: 1, sequence: 1)
        cluster[leader].receive([proposal])
        cluster.settle()
        #expect(cluster.members[leader].entries.map(\.data).filter(commands.contains) == commands)
    }

    /// A member that does not support learners would miscount the majority.
    @Test func withAnEtcdAMemberIsAddedAtOnce() throws {
        let (cluster, leader) = try started(size: 3)
        for i in 0..<3 { cluster[i].setAllMembersAreKvd(false) }
        let added = add(MemberID(90), "http://new:1", on: leader, cluster)
        #expect(cluster.tick(until: { cluster.effect(added, on: leader) != nil }))
        #expect(cluster[leader].membership.ids.contains(MemberID(90)))
    }

    @Test func aQuorumIsNotLeftToUnreachableMembers() throws {
        let (cluster, leader) = try started(size: 3)
        let (dead, live) = ((leader + 1) % 3, (leader + 2) % 3)
        let deadID = cluster.ids[dead]
        cluster.crash(dead)
        cluster[leader].isReachable = { $0 != deadID }
        let removal = ConfChange(kind: .remove, member: cluster.ids[live])
        let refused = propose(removal, on: leader, cluster)
        cluster.settle()
        let missing = try #require(cluster[leader].membership[deadID])
        #expect(cluster.fault(refused, on: leader) == .unreachable([missing], of: 2))
        // The dead member can be removed,
        let buried = propose(ConfChange(kind: .remove, member: deadID), on: leader, cluster)
        #expect(cluster.tick(until: { cluster.effect(buried, on: leader) != nil }))
        // and then the running one, too.
        let forced = propose(removal, isForced: true, on: leader, cluster)
        #expect(cluster.tick(until: { cluster.effect(forced, on: leader) != nil }))
    }
}
