import ClientSupport
import Foundation
import KVClient
import ProcessSupport
import TestSupport
import Testing

/// The client leaves a member that stands still.
@Suite(.serialized, .ownThreads) struct StallTests {
    /// Gives two requests this response, and keeps their connections open.
    private func client(getting response: String, from listener: Int32) throws -> KVClient {
        Thread.detachNewThread {
            for _ in 0..<2 {
                let socket = accept(listener, nil, nil)
                var buffer = [UInt8](repeating: 0, count: 4096)
                _ = Foundation.read(socket, &buffer, buffer.count)
                _ = Socket.send(Array(response.utf8), to: socket)
                while Foundation.read(socket, &buffer, buffer.count) > 0 {}
                close(socket)
            }
        }
        var configuration = KVClient.Configuration(endpoints: [
            "http://127.0.0.1:\(Socket.port(of: listener))"
        ])
        (configuration.answerTimeout, configuration.learnsMembers) = (.seconds(3), false)
        return try KVClient.patient(configuration)
    }

    @Test func aWriteThatMayBeAppliedIsNotRefused() async throws {
        let listener = try Socket.listen()
        defer { close(listener) }
        let body = #"{"code":8,"message":"etcdserver: the write was applied, and so on"}"#
        let head = "HTTP/1.1 500 Error\r\nConnection: close\r\nContent-Length: \(body.utf8.count)"
        let client = try client(getting: "\(head)\r\n\r\n\(body)", from: listener)
        let v2 = await #expect(throws: KVClientError.self) {
            try await client.removeMember(id: "1")
        }
        let v3 = await #expect(throws: V3ClientError.self) { try await client.v3.put("a", "1") }
        for text in [v2?.description, v3?.description] {
            #expect(text?.contains("may or may not") == true, "\(text ?? "")")
        }
    }

    @Test func anAnswerThatStallsEnds() async throws {
        let listener = try Socket.listen()
        defer { close(listener) }
        let client = try client(
            getting: "HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n{", from: listener)
        let read = await #expect(throws: KVClientError.self) { try await client.get("/a") }
        #expect(read?.description.hasSuffix("the answer has stalled") == true)
        let write = await #expect(throws: KVClientError.self) { try await client.set("/a", to: "") }
        #expect(write?.description.hasPrefix("the write may or may not be applied") == true)
    }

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

    @Test func aV3WatchResumesAfterHalfALine() async throws {
        let member = try StallingHistory(v3: Self.put.prefix(9) + StallingHistory.end, Self.put)
        defer { member.stop() }
        var events = try member.client().v3.watch(.key("/a"), after: 4).makeAsyncIterator()
        #expect(try await events.next() != nil)
    }

    /// Each member has a third of the TTL, so asking all four would outlast the lease.
    @Test func aKeepaliveEndsWithItsLease() async throws {
        let cluster = try KvdCluster(size: 1).started()
        let frozen = try (0..<3).map { _ in try Socket.listen() }
        defer { for socket in frozen { close(socket) } }
        let ports = cluster.clientPorts + frozen.map(Socket.port)
        var configuration = KVClient.Configuration(
            endpoints: ports.map { "http://127.0.0.1:\($0)" })
        configuration.learnsMembers = false
        let store = try KVClient.patient(configuration).v3
        let lease = try await store.grantLease(ttl: .seconds(3) * Patience.factor)
        defer { cluster.members[0]?.kill(SIGCONT) }
        let error = await #expect(throws: V3ClientError.self) {
            try await store.keepAlive(lease.id) { _ in cluster.members[0]?.kill(SIGSTOP) }
        }
        #expect(error?.description.contains("no member has renewed it in time") == true)
    }

    @Test func aWatchLeavesAFrozenMember() async throws {
        let cluster = try KvdCluster(size: 3).started()
        let urls = cluster.clientPorts.map { "http://127.0.0.1:\($0)" }
        var configuration = KVClient.Configuration(endpoints: urls)
        configuration.answerTimeout = .seconds(1)
        let writer = try KVClient.patient(endpoints: [urls[1]])
        let first = try await writer.set("/w", to: "1").storeIndex
        var events = try KVClient.patient(configuration).watch("/w", after: first - 1)
            .makeAsyncIterator()
        _ = try await events.next()
        cluster.members[0]?.kill(SIGSTOP)
        defer { cluster.members[0]?.kill(SIGCONT) }
        try await Poll.until("a write") { (try? await writer.set("/w", to: "2")) != nil }
        guard case .change(let change)? = try await events.next() else {
            Issue.record("no change")
            return
        }
        #expect(change.node.value == "2")
    }
}
