import RaftModel
import Testing

@testable import Raft

/// Tests a follower whose owner is writing the leader's snapshot to the disk.
@Suite struct SnapshotSenderTests {
    private func append(from leader: MemberID = 2, at index: UInt64) -> Message {
        Message(.append, to: 1, from: leader, term: 1, logTerm: 1, index: index, commit: index)
    }

    /// An etcd 2.x leader answers each refusal by sending the whole snapshot again.
    @Test func appendsOfTheSnapshotSenderAreNotRefused() {
        var raft = Raft.of(3, as: .follower)
        raft.snapshotSender = 2
        raft.step(append(at: 500))
        #expect(raft.settle().messages.isEmpty && raft.leader == 2)
        raft.snapshotSender = .none
        raft.step(append(at: 500))
        let answers = raft.settle().messages
        #expect(answers.count == 1 && answers.first?.reject == true)
    }

    @Test func appendsOfAnotherLeaderAreAnswered() {
        var raft = Raft.of(3, as: .follower)
        raft.snapshotSender = 2
        raft.step(append(from: 3, at: 500))
        #expect(raft.settle().messages.first?.reject == true)
    }

    @Test func theSnapshotSenderIsStillFollowed() {
        var raft = Raft.of(3, as: .follower)
        raft.snapshotSender = 2
        for round in 0..<100 {
            raft.step(
                round % 2 == 0
                    ? Message(.heartbeat, to: 1, from: 2, term: 1) : append(at: 500))
            for _ in 0..<5 { raft.tick() }
            raft.settle()
            #expect(raft.role == .follower && raft.leader == 2 && raft.term == 1)
        }
    }
}

/// Tests conf changes that reach a leader before it can accept any.
@Suite struct EarlyConfChangeTests {
    @Test func confChangesWaitForTheFirstEntryOfTheTerm() throws {
        var raft = Raft.of(3, as: .candidate)
        raft.settle()
        raft.step(Message(.voteResponse, to: 1, from: 2, term: raft.term))
        #expect(raft.isLeader)
        raft.settle()
        let change = ConfChange(kind: .remove, member: 3)
        let entry = Entry(kind: .confChange, data: change.encoded())
        raft.step(Message(.propose, to: 1, from: 3, entries: [entry]))
        // Other proposals need not wait.
        raft.step(Message(.propose, to: 1, from: 3, entries: [Entry(data: [1])]))
        raft.settle()
        let second = raft.log.slice(from: 2, through: 2, bytesMax: .max).entries.first
        #expect(raft.lastIndex == 2 && second?.data == [1])
        raft.step(Message(.appendResponse, to: 1, from: 2, term: raft.term, index: 2))
        raft.settle()
        #expect(raft.lastIndex == 3)
        #expect(raft.log.confChanges(after: 0) == [3])
    }
}
