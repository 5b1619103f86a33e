import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing
import V3Model

/// Members with a small memory limit may refuse requests, but never exceed it or lose their leader.
/// These tests keep all processors busy, so `Scripts/test` runs them apart.
///
/// `KVD_EXTREME_SEEDS=1,2,3` chooses other seeds, and `KVD_EXTREME_MIB` another limit.
@Suite(.serialized, .measuresMemory) struct LimitedMemberTests {
    private static let environment = ProcessInfo.processInfo.environment
    private static let seeds =
        environment["KVD_EXTREME_SEEDS"]?.split(separator: ",").compactMap { UInt64($0) } ?? [1, 2]
    private static let limitMiB = environment["KVD_EXTREME_MIB"].flatMap { Int($0) } ?? 80

    /// An even seed has one member, and an odd seed three.
    @Test(arguments: seeds)
    func requestsOfExtremeShapesEndNoMember(seed: UInt64) throws {
        let limited = try LimitedCluster(size: seed % 2 == 0 ? 1 : 3, limitMiB: Self.limitMiB)
        var requests = try ExtremeRequests(to: limited, seed: seed)
        let term = try limited.keys().range(RangeRequest(key: [1])).header.raftTerm
        let shapes = [.tinyKeys, .largeValues, .compaction] + requests.shuffledShapes()
        for (number, shape) in shapes.enumerated() {
            try requests.send(shape)
            try limited.requireWithinLimit(
                "seed \(seed), after \(shapes[...number].map { "\($0)" })")
            // Large values would keep the member full, which refuses most shapes.
            if number % 3 == 2 { try requests.compact() }
        }
        requests.closeAll()
        #expect(requests.succeededCount > 100 && requests.refusedCount > 0)
        let header = try limited.keys().range(RangeRequest(key: [1])).header
        #expect(header.raftTerm == term, "seed \(seed)")

        for member in limited.cluster.members.indices { limited.kill(member) }
        for member in limited.cluster.members.indices { try limited.start(member) }
        try limited.cluster.waitReady(within: .seconds(120))
        try waitUntil("a read", within: .seconds(60)) {
            let read = try? limited.keys().range(RangeRequest(key: [1]))
            return read?.header.revision ?? 0 >= header.revision
        }
        try limited.requireWithinLimit("seed \(seed), at the restart")
    }

    @Test func aFullMemberDeletesAllKeysAndTakesWritesAgain() throws {
        let limited = try LimitedCluster(size: 1, limitMiB: 48)
        let refusal = #expect(throws: V3Error.self) {
            try limited.keys().fill("k", count: 1_000_000)
        }
        #expect(refusal?.message.contains("compact") == true)
        let deletion = try limited.keys().delete(prefix: "k")
        #expect(deletion.deleted > 20_000)

        limited.kill(0)
        try limited.start(0)
        try limited.cluster.waitReady(within: .seconds(60))
        try limited.keys().compact(deletion.header.revision)
        try waitUntil("a write") { (try? limited.keys().put("again")) != nil }
        try limited.requireWithinLimit()
    }

    enum Hoard: CaseIterable { case bodies, heads, waitingRequests, answers }

    /// Each connection alone is within its limits, and together they would exceed the member's.
    @Test(arguments: Hoard.allCases)
    func connectionsThatAreOpenAlreadyEndNoMember(hoard: Hoard) throws {
        let limited = try LimitedCluster(size: 1, limitMiB: 48)
        func text(_ count: Int) -> String { String(repeating: "v", count: count) }
        func get(_ key: String) -> String { "GET /v2/keys/\(key) HTTP/1.1\r\nHost: h\r\n\r\n" }
        func put(_ size: Int) -> String {
            "PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Length: \(size)\r\n\r\n"
        }
        let (count, request): (Int, String) =
            switch hoard {
            case .bodies: (800, put(64_000) + text(63_000))
            case .heads: (200, "GET / HTTP/1.1\r\nLong: " + text(500_000))
            case .waitingRequests:
                (200, get("w?wait=true") + String(repeating: put(9000) + text(9000), count: 60))
            case .answers: (30, String(repeating: get("large"), count: 10))
            }
        let form = "value=" + text(4_000_000)
        if hoard == .answers {
            try #require(
                try limited.cluster.client(0).request("PUT", "/v2/keys/large", form: form).status
                    == 201)
        }
        var connections = try (0..<count).map { _ in try limited.cluster.client(0) }
        // The member may close any of them.
        for connection in connections { try? connection.send(request) }
        #expect(try limited.cluster.client(0).request("GET", "/version").status == 200)
        try limited.requireWithinLimit()
        connections = []
        try waitUntil("a large write") {
            let client = try? limited.cluster.client(0)
            return (try? client?.request("PUT", "/v2/keys/k", form: "value=" + text(100_000)))?
                .status ?? 500 < 300
        }
        try limited.requireWithinLimit()
    }

    @Test func connectionsStopGrowingAtTheEndOfTheMemory() throws {
        // Only a start fills more than 90 % of the limit with keys.
        let cluster = try KvdCluster(size: 1)
        try cluster.startAll()
        try cluster.waitReady()
        let form = "value=" + String(repeating: "v", count: 1_000_000)
        for key in 0..<200 {
            _ = try cluster.client(0).request("PUT", "/v2/keys/\(key)", form: form)
        }
        cluster.killNine(0)
        try cluster.start(0, adding: ["--max-memory-bytes", "\(212 << 20)"])
        try waitUntil("the keys") {
            (try? cluster.client(0).request("GET", "/v2/keys/none"))?.status == 404
        }
        var connections: [HTTPConnection] = []
        try waitUntil("a refusal") {
            for _ in 0..<50 where connections.count < 900 {
                connections.append(try cluster.client(0))
            }
            let response = try? cluster.client(0).request("GET", "/version")
            return response?.status == 503 && response?.text.contains("(its memory limit)") == true
        }
        connections = []
        try waitUntil("a read") {
            (try? cluster.client(0).request("GET", "/version"))?.status == 200
        }
    }

    @Test func aFullLeaderSendsLargeBatchesFromItsLog() throws {
        let limited = try LimitedCluster(size: 3, limitMiB: 80)
        let leader = try limited.leader()
        let (late, keys) = ((leader + 1) % 3, try limited.keys(leader))
        limited.kill(late)
        let put = PutRequest(key: [1], value: [UInt8](repeating: 7, count: 100_000))
        try waitUntil("a full cluster", within: .seconds(120)) {
            let calls = try (0..<50).map { _ in try keys.grpc.start("/etcdserverpb.KV/Put", put) }
            return calls.count { (try? $0.receiveBytes()) != nil } == 0
        }
        let read = RangeRequest(key: [0], serializable: true)
        let revision = try keys.range(read).header.revision

        // Only the leader is examined, so this member has room for everything.
        try limited.cluster.start(late, adding: ["--max-memory-bytes", "\(1 << 30)"])
        try waitUntil("the last write", within: .seconds(120)) {
            (try? limited.keys(late).range(read))?.header.revision == revision
        }
        try limited.cluster.members[leader]?.waitForLog("catches up from the log on disk")
        try limited.requireWithinLimit()
    }

    @Test(arguments: [2, 3])
    func aFollowerLoadsASnapshotThatDoesNotFitBesideItsKeys(api: Int) throws {
        let flags = [
            "--snapshot-count", "10", "--history-bytes", "1000000", "--client-threads", "2",
        ]
        let limited = try LimitedCluster(size: 3, limitMiB: 72, flags)
        let leader = try limited.leader()
        let late = (leader + 1) % 3
        let store = LargeValues(api: api, limited: limited)
        try store.writeAll("a", through: leader)
        try waitUntil("the first keys") { try store.last(on: late) == "a" }
        limited.kill(late)
        // The leader sends its log, unless a snapshot replaces much more of that than its size.
        try waitUntil("a late snapshot", within: .seconds(120)) {
            try store.writeAll("b", through: leader)
            return limited.cluster.lastSnapshotIndex(of: leader) > 850
        }
        try store.writeAll("c", through: leader, from: LargeValues.count - 1)

        try limited.start(late)
        try waitUntil("the last keys", within: .seconds(60)) {
            let last = try? store.last(on: late)
            #expect(last != "?", "a read has seen the member without its keys")
            return last == "c"
        }
        #expect(limited.cluster.members[late]?.log.contains("does not fit beside") == true)
        try limited.requireWithinLimit()
    }

    /// The keys reach it as a snapshot, or by the log.
    @Test(arguments: [true, false])
    func aNewMemberWaitsForALimitThatHoldsTheKeys(hasSnapshot: Bool) throws {
        let limitBytes = 64 << 20
        let cluster = try KvdCluster(size: 1, extra: hasSnapshot ? ["--snapshot-count", "10"] : [])
        try cluster.started()
        let form = "value=" + String(repeating: "v", count: 500_000)
        // The leader sends its log, unless a snapshot replaces much more of that than its size.
        try waitUntil("the keys", within: .seconds(120)) {
            for number in 0..<150 {
                let put = try cluster.client(0).request("PUT", "/v2/keys/\(number)", form: form)
                try #require(put.status < 300)
            }
            return !hasSnapshot || cluster.lastSnapshotIndex(of: 0) > 450
        }
        try cluster.prepareMember()
        let body = #"{"peerURLs":["\#(cluster.setups[1].peerURL)"]}"#
        try #require(try cluster.client(0).json("POST", "/v2/members", body).status == 201)
        try cluster.start(
            1, .existing(cluster.setups), adding: ["--max-memory-bytes", "\(limitBytes)"])
        let member = try #require(cluster.members[1])
        var peakBytes = 0
        try waitUntil("the problem: \(member.log.suffix(3000))", within: .seconds(60)) {
            peakBytes = max(peakBytes, LimitedCluster.anonymousBytes(of: member.processID))
            let status = try? cluster.client(1).request("GET", "/v2/status")
            return status?.text.contains("memory-too-small") == true || peakBytes > limitBytes
        }
        #expect(peakBytes <= limitBytes)
        let cause = hasSnapshot ? "snapshot does not fit into" : "accepts no more entries"
        try member.waitForLog(cause)
        if hasSnapshot { #expect(member.log.contains("MB after a compaction")) }
        try waitUntil("a new key") {
            try cluster.client(0).request("PUT", "/v2/keys/new", form: "value=1").status == 201
        }

        cluster.killNine(1)
        try cluster.start(1, .existing(cluster.setups))
        try waitUntil("the last key", within: .seconds(60)) {
            (try? cluster.client(1).request("GET", "/v2/keys/149"))?.status == 200
        }
    }
}

extension KvdCluster {
    func lastSnapshotIndex(of member: Int) -> Int {
        let lines = members[member]?.log.components(separatedBy: "saved snapshot at index ")
        return lines?.last.flatMap { Int($0.prefix(while: \.isNumber)) } ?? 0
    }
}

/// 30 MB in one key space.
private struct LargeValues {
    static let count = 300
    let api: Int
    let limited: LimitedCluster

    func writeAll(_ letter: Character, through member: Int, from first: Int = 0) throws {
        let value = String(repeating: letter, count: 100_000)
        let (keys, http) = (try limited.keys(member), try limited.cluster.client(member))
        for number in first..<Self.count {
            // A snapshot in progress keeps the old values, so some writes are refused.
            try waitUntil("a write", within: .seconds(60)) {
                guard api == 3 else {
                    return try http.request("PUT", "/v2/keys/\(number)", form: "value=\(value)")
                        .status < 300
                }
                guard let revision = try? keys.put("\(number)", Array(value.utf8)) else {
                    return false
                }
                if number % 10 == 9 { try keys.compact(revision) }
                return true
            }
        }
    }

    /// Returns the letter of the last key, or "?" if a read does not find that key.
    func last(on member: Int) throws -> Character? {
        guard api == 3 else {
            let response = try limited.cluster.client(member).request(
                "GET", "/v2/keys/\(Self.count - 1)")
            guard response.status == 200 else { return response.status == 404 ? "?" : nil }
            return response.text.dropFirst(1000).first
        }
        let request = RangeRequest(key: Array("\(Self.count - 1)".utf8), serializable: true)
        let byte = try limited.keys(member).range(request).kvs.first?.value.first
        return byte.map { Character(UnicodeScalar($0)) } ?? "?"
    }
}
