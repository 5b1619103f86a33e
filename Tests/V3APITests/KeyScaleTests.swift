import Foundation
import ProcessSupport
import TestTraits
import Testing
import V3Model

/// Costs that must not grow with the size of the store, the history or the number of watchers.
/// `KVD_SCALE` multiplies the sizes, and prints the figures.
@Suite(.serialized) struct KeyScaleTests {
    private static let scale = ProcessInfo.processInfo.environment["KVD_SCALE"].flatMap { Int($0) }
    private let keysCount = 10_000 * (scale ?? 1)

    @Test(arguments: ["1", "2"]) func aResumedWatchCostsOnlyItsEvents(threads: String) throws {
        let keys = try KeysCluster(["--client-threads", threads]).keys
        let old = try keys.put("other")
        var revisions: [Int64] = []
        for _ in 0..<2 {
            try keys.fill("busy", count: keysCount)
            revisions += [
                try keys.put("quiet/a"), try keys.delete(prefix: "quiet").header.revision,
            ]
        }
        let last = try keys.put("last")
        func resume(_ prefix: String, from revision: Int64, expecting expected: [Int64]) throws {
            let watches = try keys.watches()
            try watches.create(WatchCreateRequest(prefix: prefix, from: revision))
            #expect(try watches.events(expected.count).map(\.kv.modRevision) == expected)
            watches.stream.cancel()
        }
        try resume("quiet", from: old, expecting: revisions)
        try compare("a resumed watch", on: (keys, keys)) {
            try resume("last", from: old, expecting: [last])
        } with: {
            try resume("last", from: last, expecting: [last])
        }
    }

    @Test func pagesCountsAndListsDoNotGrowWithTheRange() throws {
        let server = try KeysCluster()
        let keys = server.keys
        try keys.fill("large", count: keysCount, valueBytes: Self.scale == nil ? 1000 : 100)
        try keys.fill("small", count: 100)
        let old = try keys.put("other") - 1
        for (limit, revision, isCount) in [(Int64(10), 0, false), (1, old, false), (0, 0, true)] {
            func read(_ prefix: String) throws {
                var request = RangeRequest(prefix: prefix, limit: limit, revision: revision)
                (request.countOnly, request.keysOnly) = (isCount, true)
                #expect(try keys.range(request).count == (prefix == "small" ? 100 : keysCount))
            }
            try compare("a page of \(limit) at revision \(revision)", on: (keys, keys)) {
                try read("large")
            } with: {
                try read("small")
            }
        }

        let before = try server.residentBytes()
        let lists = try (0..<20).map { _ in
            let stream = try server.connect().grpc.open("/etcdserverpb.KV/Range")
            try stream.send(RangeRequest(prefix: "large"))
            stream.closeSending()
            return stream
        }
        for list in lists.suffix(2) {
            let response: RangeResponse? = try list.receive(timeout: .seconds(120))
            #expect(response?.kvs.count == keysCount)
        }
        let growth = try server.residentBytes() - before
        if Self.scale != nil { print("twenty lists of \(keysCount) keys: \(growth >> 10) KiB") }
        #expect(growth < 50 << 20 || isSanitized)
        withExtendedLifetime(lists) {}
    }

    @Test func watchersOfOtherKeysSlowNoEvent() throws {
        let (quiet, busy) = (try KeysCluster().keys, try KeysCluster().keys)
        let others = try busy.watches()
        for first in stride(from: 0, to: 10_000, by: 500) {
            for number in first..<first + 500 {
                let request = WatchCreateRequest(prefix: KeysClient.name("k", 2 * number) + "/")
                try others.stream.send(WatchRequest.create(request))
            }
            for _ in 0..<500 { #expect(try !others.next().canceled) }
        }
        let streams = try [quiet, busy].map { try $0.watches() }
        for watches in streams { try watches.create(WatchCreateRequest(prefix: "k")) }
        func deliver(_ watches: WatchCall) throws {
            try watches.client.fill("k", count: 50)
            _ = try watches.events(50)
        }
        try compare("50 events beside 10,000 watchers", on: (busy, quiet)) {
            try deliver(streams[1])
        } with: {
            try deliver(streams[0])
        }
        try busy.put(KeysClient.name("k", 8000) + "/x")
        #expect(try others.next().watchID == 4000)
    }

    /// Each watcher has more events than a batch keeps.
    @Test func aLargeDeletionCostsAWatcherOnlyItsEvents() throws {
        let (one, many) = (try KeysCluster().keys, try KeysCluster().keys)
        let (parts, count) = ((0..<(isSanitized ? 10 : 100)).map { "k\(100 + $0)/" }, 520)
        func cost(_ keys: KeysClient, watching prefixes: [String]) throws -> Duration {
            for part in parts { try keys.fill(part, count: count) }
            let watches = try keys.watches()
            for prefix in prefixes { try watches.create(WatchCreateRequest(prefix: prefix)) }
            return try keys.cost {
                _ = try keys.delete(prefix: "k")
                let events = try watches.events(parts.count * count)
                #expect(Set(events.map(\.kv.key)).count == parts.count * count)
            }
        }
        #expect(try cost(many, watching: parts) < cost(one, watching: ["k"]) * 3)
    }

    @Test func watchersOfOneDeletionKeepFewOfItsEvents() throws {
        let server = try KeysCluster()
        let (keys, watchers) = (server.keys, isSanitized ? 800 : 8000)
        try keys.fill("k", count: 500)
        let watches = try keys.watches()
        for _ in 0..<watchers { try watches.create(WatchCreateRequest(prefix: "k")) }
        let before = try server.residentBytes()
        _ = try keys.delete(prefix: "k")
        // The first response follows the whole round.
        #expect(try watches.events(500).count == 500)
        #expect(try server.residentBytes() - before < 50 << 20 || isSanitized)
    }

    /// `YieldTests` has the writes beside watchers that are behind.
    @Test func aCompactionSlowsNoWrite() throws {
        let (quiet, keys) = (try KeysCluster().keys, try KeysCluster().keys)
        let count = keysCount / 2
        for _ in 0..<count / 1000 { try keys.fill("k", count: 1000) }
        try keys.compact(keys.put("a"))
        try compare("a write after a compaction of \(count) events", on: (keys, quiet)) {
            try keys.put("a")
        } with: {
            try quiet.put("a")
        }
    }

    /// Compares the processor time of the servers, which excludes waits for a processor or a disk.
    /// A cost that grows with these sizes is many times above the bound.
    private func compare(
        _ what: String, on servers: (work: KeysClient, base: KeysClient),
        _ work: () throws -> Void, with base: () throws -> Void
    ) throws {
        let count = Self.scale == nil ? 3 : 15
        var (times, bases) = ([Duration](), [Duration]())
        for _ in 0..<count {
            times.append(try servers.work.cost(of: work))
            bases.append(try servers.base.cost(of: base))
        }
        let (time, usual) = (times.sorted()[count / 2], bases.reduce(.zero, +) / count)
        #expect(time < usual * 8, "\(what)")
        if Self.scale != nil { print("\(what): \(time) of processor time; the base: \(usual)") }
    }
}
