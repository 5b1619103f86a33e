import Testing

@testable import MemberEngine

@Suite struct PendingReadsTests {
    private func ticket(_ n: UInt32) -> Ticket { Ticket(connection: n, request: 0) }

    /// Returns the context of the current batch.
    private func batch(_ reads: inout PendingReads, deadline: Int64) throws -> UInt64 {
        let context = reads.closeBatch(now: 0, deadline: deadline)
        return try #require(context)
    }

    @Test func readsOfOneTurnShareARound() throws {
        var reads = PendingReads(firstContext: 100)
        for n in 1...3 { reads.add(ticket(UInt32(n))) }
        let context = try batch(&reads, deadline: 10)
        #expect(reads.closeBatch(now: 0, deadline: 10) == nil)
        reads.confirm(context, index: 5)
        var readable: [Ticket] = []
        reads.removeReadable(applied: 4) { readable.append($0) }
        #expect(readable.isEmpty, "not before the index is applied")
        reads.removeReadable(applied: 5) { readable.append($0) }
        #expect(readable == (1...3).map { ticket(UInt32($0)) })
        #expect(reads.count == 0)
    }

    @Test func unansweredRoundsAreAskedAgain() throws {
        var reads = PendingReads(firstContext: 0)
        reads.add(ticket(1))
        let context = try batch(&reads, deadline: 100)
        #expect(reads.repeatUnanswered(since: -1, now: 1).isEmpty)
        #expect(reads.repeatUnanswered(since: 0, now: 20) == [context])
        #expect(reads.repeatUnanswered(since: 10, now: 21).isEmpty, "it was asked for at 20")
        reads.confirm(context, index: 1)
        #expect(reads.repeatUnanswered(since: 100, now: 100).isEmpty)
    }

    @Test func lateAnswersAreIgnored() throws {
        var reads = PendingReads(firstContext: 0)
        reads.add(ticket(1))
        let first = try batch(&reads, deadline: 10)
        #expect(reads.removeExpired(now: 10) == [ticket(1)])
        reads.confirm(first, index: 1)
        reads.removeReadable(applied: 9) { _ in Issue.record("no read waits") }
        #expect(reads.count == 0)
    }

    @Test func confirmedReadsTimeOutToo() throws {
        var reads = PendingReads(firstContext: 0)
        reads.add(ticket(1))
        let context = try batch(&reads, deadline: 10)
        reads.confirm(context, index: 50)
        #expect(reads.removeExpired(now: 9).isEmpty)
        #expect(reads.removeExpired(now: 10) == [ticket(1)])
    }

    @Test func contextsAreNeverUsedTwice() throws {
        var reads = PendingReads(firstContext: 41)
        reads.add(ticket(1))
        let first = try batch(&reads, deadline: 10)
        _ = reads.removeAll()
        reads.add(ticket(2))
        let second = try batch(&reads, deadline: 10)
        #expect(first == 42)
        #expect(second == 43)
    }
}
