import ClientSupport
import Foundation
import KVClient
import ProcessSupport
import TestSupport
import Testing

/// A v3 history is whole or an error, although its streams stall.
@Suite(.serialized, .ownThreads) struct StalledV3HistoryTests {
    private static let put = #"{"result":{"events":[{"kv":{"mod_revision":"5"}}]}}"# + "\n"

    /// The present version or the deletion is missing, or a response is incomplete.
    @Test(arguments: [(put, true), (put, false), ("", true), (String(put.prefix(9)), false)])
    func aStalledV3HistoryIsAnError(text: String, exists: Bool) async throws {
        let member = try StallingHistory(v3: text)
        defer { member.stop() }
        let client = try member.client(answerTimeout: .seconds(2) * Patience.factor)
        let error = await #expect(throws: V3ClientError.self) {
            try await client.v3.pastEvents(of: "/a", through: 9, exists: exists)
        }
        #expect(error?.description.contains(/was interrupted|has stalled/) == true)
    }

    /// A put at `revision`, and its deletion at the next one.
    private static func life(_ revision: Int) -> String {
        #"{"result":{"events":[{"kv":{"mod_revision":"\#(revision)"}},"#
            + #"{"type":"DELETE","kv":{"mod_revision":"\#(revision + 1)"}}]}}"# + "\n"
    }

    /// The first stream stalls before the first change, or before the key's second life.
    @Test(arguments: [("", life(3) + life(6)), (life(3), life(6))])
    func aStallDoesNotEndTheHistoryOfADeletedKey(first: String, second: String) async throws {
        let member = try StallingHistory(v3: first, second)
        defer { member.stop() }
        let events = try await member.client().v3.pastEvents(of: "/a", through: 9, exists: false)
        let revisions = events.flatMap { event -> [Int64] in
            guard case .changes(let changes) = event else { return [] }
            return changes.map(\.revision)
        }
        #expect(revisions == [3, 4, 6, 7])
    }

    /// Frequent compactions would otherwise cancel one confirming stream after another.
    @Test func aCompactionAfterTheReadEndsTheV3History() async throws {
        let compaction = #"{"result":{"canceled":true,"compact_revision":"10"}}"# + "\n"
        let member = try StallingHistory(v3: Self.life(3), compaction, Self.life(10))
        defer { member.stop() }
        let events = try await member.client().v3.pastEvents(of: "/a", through: 9, exists: false)
        #expect(events == [.missed(through: 9)])
    }

    /// The member compacts the deletion after it has sent the put.
    @Test func aCompactedDeletionIsNotAwaited() async throws {
        let put = #"{"result":{"events":[{"kv":{"mod_revision":"3"}}]}}"# + "\n"
        let compaction = #"{"result":{"canceled":true,"compact_revision":"6"}}"# + "\n"
        let member = try StallingHistory(v3: put + compaction)
        defer { member.stop() }
        let events = try await member.client().v3.pastEvents(of: "/a", through: 9, exists: false)
        #expect(events == [.missed(through: 5)])
    }

    @Test func theSilenceOfALaggingMemberEndsNoV3History() async throws {
        let member = try StallingHistory(v3: Self.life(3), revision: 5)
        defer { member.stop() }
        let error = await #expect(throws: V3ClientError.self) {
            try await member.client().v3.pastEvents(of: "/a", through: 9, exists: false)
        }
        #expect(error?.description.contains("the history was interrupted") == true)
    }

    @Test func aV3WatchResumesAfterHalfALine() async throws {
        let member = try StallingHistory(v3: Self.put.prefix(9) + StallingHistory.end, Self.put)
        defer { member.stop() }
        var events = try member.client().v3.watch(.key("/a"), after: 4).makeAsyncIterator()
        #expect(try await events.next() != nil)
    }
}
