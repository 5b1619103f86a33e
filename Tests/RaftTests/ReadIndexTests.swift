import RaftModel
import Testing

@testable import Raft

/// The messages that a linearizable read costs. `Fixtures/raft/read-index*` has whole scenarios.
@Suite struct ReadIndexTests {
    private func request(from member: MemberID, term: UInt64 = 1) -> Message {
        var request = Message(
            .readIndex, to: 1, from: member, term: term, context: Raft.bytes(of: 7))
        request.confirmsLeader = true
        return request
    }

    /// Returns the kinds of the messages that `message` causes.
    private func reaction(of raft: inout Raft, to message: Message) -> Set<Message.Kind> {
        raft.step(message)
        return Set(raft.settle().messages.map(\.kind))
    }

    /// Returns the leader of term 2 among three, which has not committed its first entry yet.
    private func newLeader() -> Raft {
        var raft = Raft.of(3, log: [1])
        raft.campaign()
        raft.settle()
        raft.step(Message(.voteResponse, to: 1, from: 2, term: 2))
        raft.settle()
        return raft
    }

    @Test(arguments: 2...5) func aFollowersReadNeedsARoundUnlessTwoAreAQuorum(voters: Int) {
        var raft = Raft.of(voters, as: .leader)
        let expected: Message.Kind = voters <= 3 ? .readIndexResponse : .heartbeat
        #expect(reaction(of: &raft, to: request(from: 2)) == [expected])
    }

    @Test func aRequestOfAnEtcdOrAnEarlierKvdNeedsARound() {
        var raft = Raft.of(3, as: .leader)
        var plain = request(from: 2)
        plain.confirmsLeader = false
        #expect(reaction(of: &raft, to: plain) == [.heartbeat])
    }

    @Test(arguments: [false, true]) func aMemberWithoutAVoteConfirmsNothing(isLearner: Bool) {
        var raft = Raft.of(3, as: .leader)
        if isLearner { raft.setLearners([4]) }
        raft.settle()
        #expect(reaction(of: &raft, to: request(from: 4)) == [.heartbeat])
    }

    @Test func aRemovedLeaderDoesNotCountItself() {
        var raft = Raft.of(4, as: .leader)
        raft.applyConfChange(ConfChange(kind: .remove, member: 1))
        raft.settle()
        #expect(reaction(of: &raft, to: request(from: 2)) == [.heartbeat])
    }

    @Test func aNewLeaderRespondsOnlyAfterItHasCommittedInItsTerm() {
        var raft = newLeader()
        #expect(raft.isLeader)
        #expect(reaction(of: &raft, to: request(from: 2, term: 2)).isEmpty)
        let acknowledgement = Message(.appendResponse, to: 1, from: 2, term: 2, index: 2)
        #expect(reaction(of: &raft, to: acknowledgement).contains(.heartbeat))
    }

    @Test(arguments: [1, 3] as [UInt64]) func aRequestOfAnotherTermGetsNoResponse(term: UInt64) {
        var raft = newLeader()
        raft.step(Message(.appendResponse, to: 1, from: 2, term: 2, index: 2))
        raft.settle()
        #expect(raft.commitIndex == 2)
        #expect(reaction(of: &raft, to: request(from: 2, term: term)).isEmpty)
    }

    @Test func lostAppendsAreCheckedOnceInAHeartbeatInterval() throws {
        var raft = Raft.of(2, as: .leader)
        try raft.propose([Entry(data: [1])])
        raft.settle()
        var appendCounts: [Int] = []
        for context in 1...6 as ClosedRange<UInt64> {
            // The tick falls into a turn with a read, as it does under load.
            raft.readIndex(context: context)
            if context % 3 == 0 { raft.tick() }
            for heartbeat in raft.settle().messages {
                raft.step(
                    Message(.heartbeatResponse, to: 1, from: 2, term: 1, context: heartbeat.context)
                )
            }
            appendCounts.append(raft.settle().messages.count { $0.kind == .append })
        }
        #expect(appendCounts == [0, 0, 1, 0, 0, 1])
    }

    @Test func readsOfManyTurnsDoNotWaitForEachOthersRounds() {
        var raft = Raft.of(2, as: .leader)
        for context in 1...32 as ClosedRange<UInt64> {
            raft.readIndex(context: context)
            #expect(raft.settle().messages.map(\.context) == [Raft.bytes(of: context)])
        }
    }
}
