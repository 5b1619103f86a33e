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
            try compare("a page of \(limit) at revision \(revision)") {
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
        try compare("50 events beside 10,000 watchers") {
            try deliver(streams[1])
        } with: {
            try deliver(streams[0])
        }
        try busy.put(KeysClient.name("k", 8000) + "/x")
        #expect(try others.next().watchID == 4000)
    }

    @Test func watchersFarBehindAndACompactionSlowNoWrite() throws {
        let (quiet, server) = (try KeysCluster().keys, try KeysCluster())
        let count = keysCount / 2
        for _ in 0..<count / 1000 { try server.keys.fill("k", count: 1000) }
        let client = try server.connect()
        try server.keys.put("w")
        // An attempt fails if this process is slower than the watchers.
        try waitUntil("writes while watchers catch up") {
            // Each stream reads the whole history by itself, and finds only its last event.
            let streams = try (0..<(Self.scale == nil ? 30 : 4)).map { _ in try client.watches() }
            for watches in streams {
                try watches.stream.send(
                    WatchRequest.create(WatchCreateRequest(prefix: "w", from: 1)))
            }
            let start = try streams.map { try $0.next().header.revision }.max() ?? 0
            try compare("a write beside watchers \(count) events behind") {
                try server.keys.put("a")
            } with: {
                try quiet.put("a")
            }
            return try streams.map { try $0.next().header.revision }.contains { $0 >= start + 3 }
        }
        try server.keys.compact(server.keys.put("a"))
        try compare("a write after a compaction of \(count) events") {
            try server.keys.put("a")
        } with: {
            try quiet.put("a")
        }
    }

    /// Runs the two in turns, so that both meet the same load of the machine. A cost that grows
    /// with these sizes is many times above the bound.
    private func compare(_ what: String, _ work: () throws -> Void, with base: () throws -> Void)
        throws
    {
        let (clock, count) = (ContinuousClock(), Self.scale == nil ? 31 : 301)
        let pairs = try (0..<count).map { _ in (try clock.measure(work), try clock.measure(base)) }
        let (times, bases) = (pairs.map(\.0).sorted(), pairs.map(\.1).sorted())
        #expect(times[count / 2] < bases[count / 2] * 8, "\(what)")
        guard Self.scale != nil else { return }
        print("\(what): median \(times[count / 2]), slowest \(times[count - 1])")
        print("  the base: median \(bases[count / 2]), slowest \(bases[count - 1])")
    }
}
