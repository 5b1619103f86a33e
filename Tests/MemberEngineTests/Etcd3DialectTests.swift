import MemberDriver
import Raft
import RaftModel
import Testing

@Suite struct Etcd3DialectTests {
    private let id = Raft.bytes(of: 77)

    private func outgoing(_ message: Message) -> Message? {
        var dialect = Etcd3Dialect(refusalPause: 100)
        return dialect.outgoing(message, now: 0)
    }

    @Test func aReadOfAKvdNamesItsMemberAndComesBack() throws {
        var read = Message(.readIndex, from: MemberID(5), term: 3, context: id)
        read.confirmsLeader = true
        let sent = try #require(outgoing(read))
        #expect(sent.term == 0 && sent.commit == 0 && sent.context.isEmpty)
        #expect(sent.entries.map(\.data) == [Raft.bytes(of: 5) + id])
        #expect(Etcd3Dialect.incoming(sent, term: 3) == nil, "an etcd has forwarded it")
        let response = Message(.readIndexResponse, term: 3, index: 9, entries: sent.entries)
        let expected = Message(.readIndexResponse, term: 3, index: 9, context: id)
        #expect(Etcd3Dialect.incoming(response, term: 3) == expected)
    }

    @Test func aReadOfAnEtcdGetsTheTermAndItsEntryBack() {
        let read = Message(.readIndex, entries: [Entry(data: id)])
        #expect(Etcd3Dialect.incoming(read, term: 3) == Message(.readIndex, term: 3, context: id))
        let response = Message(.readIndexResponse, term: 3, index: 9, context: id)
        let expected = Message(.readIndexResponse, term: 3, index: 9, entries: read.entries)
        #expect(outgoing(response) == expected)
    }

    @Test func aReadWithABorrowedTermConfirmsNoLeader() {
        let read = Message(.readIndex, entries: [Entry(data: id)], commit: 1)
        #expect(read.confirmsLeader)
        #expect(Etcd3Dialect.incoming(read, term: 3)?.confirmsLeader == false)
    }

    @Test func readsThatOnlyAKvdKnowsAreNotSent() {
        var questions = Message(.readIndex, context: id)
        questions.readPurpose = .questions
        #expect(outgoing(questions) == nil)
        #expect(outgoing(Message(.readIndex, reject: true, context: id)) == nil)
    }

    @Test func aVoteInAHandoverHasTheContextOfItsReceiver() {
        let ofKvd = Message(.vote, term: 4, context: Raft.transferContext)
        let ofEtcd = Message(.vote, term: 4, context: Array("CampaignTransfer".utf8))
        #expect(outgoing(ofKvd) == ofEtcd && Etcd3Dialect.incoming(ofEtcd, term: 3) == ofKvd)
    }

    @Test(arguments: Message.Kind.allCases)
    func aMessageOfAKvdArrivesUnchanged(_ kind: Message.Kind) {
        let message = Message(kind, term: 2, context: id)
        #expect(Etcd3Dialect.incoming(message, term: 3) == message)
    }

    @Test func ofTheRefusalsAfterAGapOnlyTheFirstIsSent() {
        var dialect = Etcd3Dialect(refusalPause: 100)
        func isSent(_ index: UInt64, term: UInt64 = 1, at now: Int64) -> Bool {
            let refusal = Message(.appendResponse, term: term, index: index, reject: true)
            return dialect.outgoing(refusal, now: now) != nil
        }
        #expect(isSent(10, at: 0))
        #expect(!isSent(11, at: 1))
        #expect(isSent(9, at: 2), "a probe goes back")
        #expect(!isSent(12, at: 101))
        #expect(isSent(12, at: 102))
        #expect(isSent(13, term: 2, at: 103))
    }
}
