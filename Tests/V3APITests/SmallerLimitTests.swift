import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing
import V3Model

/// Data that were written without a memory limit meet one. A start refuses them and says what they
/// need, and a running member stays behind.
extension LimitedMemberTests {
    private static let smallMiB = 48
    private static let expiryFlags = ["--snapshot-count=100", "--history-bytes=1048576"]

    private func flags(limitMiB: Int) -> [String] { ["--max-memory-bytes=\(limitMiB << 20)"] }

    /// The lock file has the id of the last process.
    private func hashes(of directory: String) throws -> [String: Int] {
        var hashes: [String: Int] = [:]
        for name in try FileManager.default.subpathsOfDirectory(atPath: directory) {
            var hasher = Hasher()
            if name != "member/LOCK" {
                FileManager.default.contents(atPath: "\(directory)/\(name)")?.withUnsafeBytes {
                    hasher.combine(bytes: $0)
                }
            }
            hashes[name] = hasher.finalize()
        }
        return hashes
    }

    private func wait(
        for text: String, in member: KvdProcess, belowMiB limit: Int = smallMiB
    ) throws {
        var peakBytes = 0
        try waitUntil("\(text): \(member.log.suffix(2000))", within: .seconds(60)) {
            peakBytes = max(peakBytes, LimitedCluster.anonymousBytes(of: member.processID))
            return peakBytes > limit << 20 || member.log.contains(text)
        }
        try #require(peakBytes <= limit << 20)
    }

    /// Returns the MiB that the refusals name, after it has started the member with that limit.
    private func requireRefusals(
        of setup: MemberSetup, alsoWith modes: [String] = []
    ) throws -> (needed: Int, compacted: Int) {
        let before = try hashes(of: setup.dataDirectory)
        var figures: [Int] = []
        for mode in (modes + ["--check"]).map({ [$0] }) + [[]] {
            try FileManager.default.removeItem(atPath: setup.logPath)
            let member = try setup.start(adding: flags(limitMiB: Self.smallMiB) + mode)
            try wait(for: "do not fit into the memory limit of \(Self.smallMiB) MB", in: member)
            #expect(member.wait() == 1)
            figures = member.log.components(separatedBy: " about ").dropFirst().compactMap {
                Int($0.prefix(while: \.isNumber))
            }
            try #require(figures.count == 2, "\(member.log)")
        }
        #expect(try hashes(of: setup.dataDirectory) == before)
        let member = try setup.start(adding: flags(limitMiB: figures[0]))
        try wait(for: "published", in: member, belowMiB: figures[0])
        member.stop(SIGKILL)
        return (figures[0], figures[1])
    }

    @Test(arguments: [true, false])
    func aDirAboveTheLimitIsRefusedWithItsNeeds(hasSnapshot: Bool) throws {
        let cluster = try KvdCluster(size: 1, extra: hasSnapshot ? ["--snapshot-count", "5"] : [])
        try cluster.started()
        let keys = try KeysClient(cluster, 0)
        for _ in 0..<4 { try keys.fill("k", count: 1200, valueBytes: 10 << 10) }
        try waitUntil("a snapshot", within: .seconds(60)) {
            !hasSnapshot || cluster.lastSnapshotIndex(of: 0) > 15
        }
        cluster.killNine(0)
        let need = try requireRefusals(
            of: cluster.setups[0], alsoWith: hasSnapshot ? ["--force-new-cluster", "--rejoin"] : [])
        // Three of the four versions are history.
        #expect((34...37).contains(need.needed - need.compacted))
        #expect(need.needed < 75)

        try cluster.startAndWait(0)
        let again = try KeysClient(cluster, 0)
        let revision = try again.put("small")
        try again.compact(revision)
        try waitUntil("the compacted store's snapshot") {
            try cluster.setups[0].start(adding: flags(limitMiB: Self.smallMiB) + ["--check"])
                .wait() == 0
        }
    }

    @Test(arguments: [2, 3])
    func largeEntriesAreRefusedBeforeTheyAreCopied(api: Int) throws {
        let cluster = try KvdCluster(size: 1, extra: ["--max-request-bytes=13000000"]).started()
        let (keys, value) = (try KeysClient(cluster, 0), String(repeating: "v", count: 12_000_000))
        try keys.fill("k", count: 2000, valueBytes: 10 << 10)
        for key in ["a", "b"] {
            if api == 3 {
                try keys.put(key, Array(value.utf8))
            } else {
                let put = try cluster.client(0)
                    .request("PUT", "/v2/keys/\(key)", form: "value=\(value)")
                try #require(put.status == 201)
            }
        }
        try keys.put("last")
        cluster.killNine(0)
        _ = try requireRefusals(of: cluster.setups[0], alsoWith: ["--rejoin"])
    }

    /// Returns a transaction that copies the values of the first keys of `fill("k")`.
    private func copies(count: Int) -> TxnRequest {
        let keys = (0..<count).map { Array(KeysClient.name("k", $0).utf8) }
        return TxnRequest(success: keys.map { .put(PutRequest(key: $0, ignoreValue: true)) })
    }

    /// Few of them are in the tail that a start leaves to the engine, and many begin before it.
    @Test(arguments: [80, 8000]) func putsThatKeepTheirValueCountInAReplay(count: Int) throws {
        let cluster = try KvdCluster(size: 1).started()
        let (keys, putCount) = (try KeysClient(cluster, 0), count > 80 ? 10 : 1)
        try keys.fill("k", count: putCount, valueBytes: 80_000_000 / count / putCount)
        for _ in 0..<count { try keys.txn(copies(count: putCount)) }
        cluster.members[0]?.stop(SIGKILL)
        _ = try requireRefusals(of: cluster.setups[0])
    }

    @Test(arguments: [true, false]) func impliedDirectoriesCountInALoad(hasSnapshot: Bool) throws {
        let cluster = try KvdCluster(size: 1, extra: hasSnapshot ? Self.expiryFlags : []).started()
        let (client, chain) = (try cluster.client(0), String(repeating: "/d", count: 1000))
        for number in 0..<300 {
            try #require(try client.request("PUT", "/v2/keys/\(number)\(chain)").status == 201)
        }
        try waitUntil("a snapshot", within: .seconds(60)) {
            _ = try client.request("PUT", "/v2/keys/last", form: "value=1")
            return !hasSnapshot || cluster.lastSnapshotIndex(of: 0) > 300
        }
        cluster.killNine(0)
        _ = try requireRefusals(of: cluster.setups[0])
    }

    /// The entry is short, and its member has no limit.
    @Test func aVoterWithASmallerLimitSurvivesCopiesOfValues() throws {
        let cluster = try KvdCluster(size: 3, extra: ["--election-timeout", "1000"])
        for member in 0..<2 { try cluster.start(member) }
        try cluster.start(2, adding: flags(limitMiB: 64))
        try cluster.waitReady()
        let (keys, small) = (try KeysClient(cluster, 0), try #require(cluster.members[2]))
        let value = [UInt8](repeating: 1, count: 1 << 20)
        for number in 0..<32 {
            try waitUntil("a put") {
                (try? keys.put(KeysClient.name("k", number), value))
                    != nil
            }
        }
        try waitUntil("copies") { (try? keys.txn(copies(count: 32))) != nil }
        try wait(for: "accepts no more entries", in: small, belowMiB: 64)
        try waitUntil("a compaction") { (try? keys.compact(keys.put("last"))) != nil }
        try waitUntil("the last key", within: .seconds(120)) {
            (try? KeysClient(cluster, 2).range(RangeRequest(key: Array("last".utf8))))?.count == 1
        }
    }

    /// Each takes the memory of its whole path, which a snapshot has only once.
    private func putKeysThatExpire(_ cluster: KvdCluster) throws {
        let client = try cluster.client(0)
        let directory = String(repeating: "d", count: 30_000)
        for number in 0..<2000 {
            let put = try client.request(
                "PUT", "/v2/keys/\(directory)/\(number)", form: "ttl=100000")
            try #require(put.status == 201)
        }
        let header = try client.request("PUT", "/v2/keys/last")["X-Raft-Index"]
        let index = try #require(header.flatMap { Int($0) })
        try waitUntil("a snapshot", within: .seconds(60)) {
            _ = try client.request("PUT", "/v2/keys/last", form: "value=1")
            return cluster.lastSnapshotIndex(of: 0) > index
        }
    }

    @Test func keysThatExpireCountInTheLoadOfASnapshot() throws {
        let cluster = try KvdCluster(size: 1, extra: Self.expiryFlags).started()
        try putKeysThatExpire(cluster)
        cluster.killNine(0)
        _ = try requireRefusals(of: cluster.setups[0])
    }

    @Test func keysThatExpireCountInALeadersSnapshot() throws {
        let cluster = try KvdCluster(size: 3, extra: Self.expiryFlags + ["--election-timeout=5000"])
        for member in 0..<2 { try cluster.start(member) }
        try waitUntil("a leader", within: .seconds(60)) {
            (try? cluster.client(0).request("PUT", "/v2/keys/last"))?.status ?? 500 < 300
        }
        try putKeysThatExpire(cluster)
        try cluster.start(2, adding: flags(limitMiB: Self.smallMiB))
        try wait(for: "snapshot does not fit", in: try #require(cluster.members[2]))
    }

    /// The large write is in a closed segment, which only the scrub reads.
    @Test func aScrubReadsNoRecordThatExceedsTheLimit() throws {
        let extra = ["--max-request-bytes=21000000", "--snapshot-count=5", "--max-snapshots=0"]
        let cluster = try KvdCluster(size: 1, extra: extra).started()
        let keys = try KeysClient(cluster, 0)
        for count in [20_000_000] + Array(repeating: 500_000, count: 100) {
            try keys.put("a", .init(repeating: 1, count: count))
        }
        try keys.compact(try keys.put("a"))
        let header = try cluster.client(0).request("GET", "/v2/keys")["X-Raft-Index"]
        let compactedAt = try #require(header.flatMap { Int($0) })
        try waitUntil("a snapshot", within: .seconds(60)) {
            try keys.put("b")
            return cluster.lastSnapshotIndex(of: 0) > compactedAt
        }
        try keys.fill("k", count: 2400, valueBytes: 10 << 10)
        cluster.killNine(0)
        let member = try cluster.setups[0].start(
            adding: flags(limitMiB: Self.smallMiB) + ["--scrub-interval=1"])
        try wait(for: "damaged files", in: member)
        #expect(member.log.contains("the log could not be read again"))
    }

    private func fillEtcd(_ cluster: MixedCluster, isV2: Bool) throws {
        let value = String(repeating: "v", count: 500_000)
        let client = try HTTPConnection(port: cluster.setups[0].clientPort)
        for number in 0..<(isV2 ? 30 : 100) {
            if isV2 {
                let put = try client.request("PUT", "/v2/keys/\(number)", form: "value=\(value)")
                try #require(put.status == 201)
            } else {
                let key = MixedCluster.bytes("\(number % 10)")
                try cluster.call("kv/put", ["key": key, "value": MixedCluster.bytes(value)], on: 0)
            }
        }
        // These bring a snapshot with all keys.
        for _ in 0..<25 { try cluster.put("small", on: 0) }
    }

    @Test(
        .enabled(if: MixedCluster.etcd3 != nil, "no etcd in ETCD3_BIN"), arguments: [true, false])
    func aDirOfEtcdAboveTheLimitIsRefusedUnchanged(isV2: Bool) throws {
        let cluster = try MixedCluster()
        cluster.flags += ["--snapshot-count=40"] + (isV2 ? ["--enable-v2"] : [])
        try cluster.found(count: 1)
        try fillEtcd(cluster, isV2: isV2)
        cluster.processes[0]?.stop(SIGTERM)
        let need = try requireRefusals(of: cluster.setups[0])
        if !isV2 { #expect((41...45).contains(need.needed - need.compacted)) }
    }

    @Test func aVoterLeavesRoomForLargeEntries() throws {
        let cluster = try KvdCluster(size: 3, extra: ["--election-timeout", "2000"]).started()
        cluster.members[2]?.stop(SIGTERM)
        let form = "value=" + String(repeating: "v", count: 4 << 20)
        for number in 0..<16 {
            try waitUntil("a put") {
                try cluster.client(0).request("PUT", "/v2/keys/\(number)", form: form).status < 300
            }
        }
        try cluster.start(2, adding: flags(limitMiB: 64))
        try wait(for: "snapshot does not fit", in: try #require(cluster.members[2]), belowMiB: 64)
    }

    @Test func aFullMemberWithReplacedV2ValuesRestarts() throws {
        let cluster = try KvdCluster(size: 1, extra: flags(limitMiB: 32)).started()
        let form = "value=" + String(repeating: "v", count: 200_000)
        func put(_ number: Int) throws -> Bool {
            try cluster.client(0).request("PUT", "/v2/keys/\(number)", form: form).status < 300
        }
        for number in try (0..<1000).prefix(while: put) { _ = try put(number) }
        cluster.members[0]?.stop(SIGTERM)
        let check = try cluster.setups[0].start(adding: flags(limitMiB: 32) + ["--check"])
        #expect(check.wait() == 0, "\(check.log.suffix(500))")
    }

    /// It catches up with a higher limit, or when the keys are gone.
    @Test(arguments: [false, true])
    func aVoterWithASmallerLimitStaysBehind(deletesKeys: Bool) throws {
        let cluster = try KvdCluster(size: 3, extra: ["--election-timeout", "1000"]).started()
        let keys = try KeysClient(cluster, 0)
        try keys.put("first")
        cluster.members[2]?.stop(SIGTERM)
        try waitUntil("a leader") { (try? keys.put("first")) != nil }
        try keys.fill("k", count: 5000, valueBytes: 10 << 10)
        try cluster.start(2, adding: flags(limitMiB: Self.smallMiB))
        try wait(for: "accepts no more entries", in: try #require(cluster.members[2]))
        try waitUntil("the problem") {
            try cluster.client(2).request("GET", "/v2/status").text.contains("memory-too-small")
        }
        try waitUntil("a new key") {
            try cluster.client(0).request("PUT", "/v2/keys/new", form: "value=1").status < 300
        }

        if deletesKeys {
            let all = #"{"key":"AA==","range_end":"AA=="}"#
            try #require(
                try cluster.client(0).json("POST", "/v3/kv/deleterange", all).status == 200)
            // The member stops growth whenever it has room for a few more entries.
            try waitUntil("a compaction") { (try? keys.compact(keys.put("last"))) != nil }
        } else {
            cluster.killNine(2)
            try cluster.start(2, adding: flags(limitMiB: 128))
        }
        try waitUntil("the last key", within: .seconds(60)) {
            (try? cluster.client(2).request("GET", "/v2/keys/new"))?.status == 200
        }
    }
}
