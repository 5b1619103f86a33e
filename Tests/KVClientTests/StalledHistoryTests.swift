import ClientSupport
import Foundation
import KVClient
import ProcessSupport
import TestSupport
import Testing

/// A v2 history is whole or an error, although its streams stall.
@Suite(.serialized, .ownThreads) struct StalledHistoryTests {
    /// `kvctl undo` writes what this history says.
    @Test(arguments: [0, 1, 2]) func aStallDoesNotEndTheHistory(afterChanges count: Int)
        async throws
    {
        let member = try StallingHistory(changes: [5, 6, 8], storeIndex: 9) {
            $0.prefix(count).joined()
        }
        defer { member.stop() }
        let past = try await member.client().pastChanges(of: "/a", recursive: true, in: 5...9)
        #expect(past.changes.map(\.storeIndex) == [5, 6, 8])
    }

    /// An earlier kvd proves the end only by a change at or after the last index.
    @Test(arguments: [(7, false), (8, false), (9, true)])
    func silenceConfirmsNoEnd(last: UInt64, mayBeCut: Bool) async throws {
        let member = try StallingHistory(changes: [5, 6, 8], storeIndex: 9) { $0[0] }
        defer { member.stop() }
        let past = try await member.client().pastChanges(of: "/a", recursive: true, in: 5...last)
        #expect(past.changes.map(\.storeIndex) == [5, 6, 8].filter { $0 <= last })
        #expect(past.mayBeCut == mayBeCut)
    }

    /// Without the change at 6, `kvctl undo` would restore the outdated value of the one at 5.
    @Test func theChangesBeforeAKnownOneAreWholeOrAnError() async throws {
        let whole = try StallingHistory(changes: [5, 6, 8], storeIndex: 9) { $0[0] }
        defer { whole.stop() }
        let past = try await whole.client().pastChanges(within: "/a", from: 5, before: 8)
        #expect(past.changes.map(\.storeIndex) == [5, 6])
        let cut = try StallingHistory(changes: [5], storeIndex: 9) { $0[0] }
        defer { cut.stop() }
        let error = await #expect(throws: KVClientError.self) {
            try await cut.client().pastChanges(within: "/a", from: 5, before: 8)
        }
        #expect(error?.description.contains("the history was interrupted") == true)
    }

    @Test(arguments: [(9, 20), (8, 0)]) func aDoubtfulHistoryIsAnError(storeIndex: Int, bytes: Int)
        async throws
    {
        let member = try StallingHistory(changes: [5, 6, 8], storeIndex: storeIndex) {
            String($0[0].prefix(bytes))
        }
        defer { member.stop() }
        let client = try member.client(answerTimeout: .seconds(2) * Patience.factor)
        let error = await #expect(throws: KVClientError.self) {
            try await client.pastChanges(of: "/a", recursive: true, in: 5...9)
        }
        #expect(error?.description.contains("the history was interrupted") == true)
    }

    @Test func aHistoryIsWholeThoughEachStreamStalls() async throws {
        let member = try StallingHistory(changes: [5, 6, 8], storeIndex: 9, changesPerStream: 1)
        defer { member.stop() }
        let past = try await member.client().pastChanges(of: "/a", recursive: true, in: 5...9)
        #expect(past.changes.map(\.storeIndex) == [5, 6, 8])
        #expect(!past.mayBeCut)
    }

    /// Announced changes do not arrive, or the member has not reached the last index.
    @Test(arguments: [([5, 6], 9), ([], 8)])
    func silenceIsNoEmptyHistory(changes: [Int], storeIndex: Int) async throws {
        let member = try StallingHistory(
            changes: changes, storeIndex: storeIndex, changesPerStream: 0)
        defer { member.stop() }
        let client = try member.client(answerTimeout: .seconds(2) * Patience.factor)
        let error = await #expect(throws: KVClientError.self) {
            try await client.pastChanges(of: "/a", recursive: true, in: 5...9)
        }
        #expect(error?.description.contains("the history was interrupted") == true)
    }

    @Test func aWatchLosesNoChangeIfAStalledStreamCloses() async throws {
        let member = try StallingHistory(changes: [5, 6, 10], storeIndex: 9) {
            $0[0] + StallingHistory.end + StallingHistory.end
        }
        defer { member.stop() }
        var indices: [UInt64] = []
        for try await case .change(let change) in try member.client().watch("/a", after: 4) {
            indices.append(change.storeIndex)
            if change.storeIndex == 10 { break }
        }
        #expect(indices == [5, 6, 10])
    }
}
