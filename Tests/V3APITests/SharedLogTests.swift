import Foundation
import Platform
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// kvd as a member of a running cluster of the etcd in `ETCD3_BIN`.
@Suite(.enabled(if: MixedCluster.etcd3 != nil, "no etcd in ETCD3_BIN"))
struct SharedLogTests {
    private typealias JSON = MixedCluster.JSON

    private let cluster: MixedCluster

    init() throws { cluster = try MixedCluster() }

    /// Each member must serve what another one has made: a key, a lease and a token.
    private func expectService(under leader: Int, lease: Int) throws {
        try cluster.makeLeader(leader)
        for n in cluster.members {
            let (key, other) = ("u\(lease)-\(n)", (n + 1) % cluster.members.count)
            try cluster.call("lease/grant", ["ID": lease + n, "TTL": 600], on: n, or: "exists")
            try cluster.put(key, lease: lease + n, on: n)
            #expect(try cluster.keys(on: other).contains(key))
            let renewal = try cluster.call("lease/keepalive", ["ID": lease + n], on: other)
            #expect((renewal["result"] as? JSON)?["TTL"] as? String == "600", "\(renewal)")
            let time = try cluster.call(
                "lease/timetolive", ["ID": lease + n, "keys": true], on: other)
            #expect(time["keys"] as? [String] == [MixedCluster.bytes(key)], "\(time)")

            let token = try cluster.token(of: "u", on: n)
            // An etcd waits only for the entry before the login's.
            _ = try cluster.keys(on: other)
            for (key, status) in [("u", 200), ("x", 403)] {
                let request = ["key": MixedCluster.bytes(key)]
                let response = cluster.send("kv/put", request, on: other, token: token)
                #expect(response?.status == status, "\(n) to \(other): \(response?.text ?? "")")
            }
        }
    }

    /// The test calls the peer port as an etcd does, because older etcds forward no token.
    @Test func aPromotionRefusesRootsJWTOfAnOldPassword() throws {
        try cluster.useWebTokens()
        try cluster.found(count: 2)
        try cluster.restart(1, after: SIGTERM, asKvd: true)
        try cluster.enableAuth(on: 0)
        try cluster.makeLeader(1)
        func expect(_ words: String, with token: String) throws {
            try cluster.wait(words) {
                try HTTPConnection(port: cluster.setups[1].peerPort).request(
                    "POST", "/members/promote/1", form: "", headers: "Authorization: \(token)\r\n"
                ).text.contains(words)
            }
        }
        let old = try cluster.token(of: "root", on: 1)
        try expect("ID not found", with: old)
        // The cluster's own calls log in with this password.
        try cluster.call("auth/user/changepw", ["name": "root", "password": "pw"], on: 1)
        try expect("revision of auth store is old", with: old)
        try expect("ID not found", with: cluster.token(of: "root", on: 1))
    }

    @Test func aKvdJoinsAsLearnerLeadsAndTakesAnEtcdIn() throws {
        try cluster.found(count: 1)
        for number in 0..<20 { try cluster.put("k\(number % 7)", on: 0) }
        let learner = try cluster.add(1, asLearner: true, through: 0)
        try cluster.start(1, asKvd: true)
        try cluster.requireEqualHashes()
        try cluster.wait("the learner's check") {
            cluster.sharing(on: 1)?["check"] as? String == "equal"
        }
        try cluster.call("cluster/member/promote", ["ID": learner], on: 0)
        try cluster.enableAuth(on: 0)
        try expectService(under: 0, lease: 10)
        try expectService(under: 1, lease: 20)

        // A kvd that leads leaves the snapshot for a new etcd to another etcd.
        try cluster.call("kv/compaction", ["revision": 10], on: 1)
        let second = try cluster.add(2, asLearner: true, through: 1)
        try cluster.start(2, asKvd: false)
        try cluster.requireEqualHashes()
        // Before 3.5.28 an etcd forwards a promotion without the caller's token.
        try cluster.call("cluster/member/promote", ["ID": second], on: 1)

        let keys = try cluster.keys(on: 2)
        try cluster.restart(1, after: SIGKILL)
        #expect(try cluster.keys(on: 1) == keys && cluster.sharing(on: 1) != nil)
        try expectService(under: 2, lease: 30)
        try cluster.requireEqualHashes()
    }

    @Test func etcdsAreReplacedInPlaceAndTheLogIsAdopted() throws {
        func writeV2(on n: Int) throws -> HTTPResponse {
            try HTTPConnection(port: cluster.setups[n].clientPort)
                .request("PUT", "/v2/keys/k", form: "value=1")
        }
        try cluster.found(count: 3)
        for n in 0..<3 {
            try cluster.put("k\(n)", on: n)
            try cluster.restart(n, after: n == 1 ? SIGKILL : SIGTERM, asKvd: true)
            try cluster.requireEqualHashes()
            guard n < 2 else { break }
            #expect(cluster.attempt("kvd/adopt", on: n)?.json["code"] as? Int == 9)
        }
        try cluster.restart(0, after: SIGKILL)
        for n in 0..<3 {
            #expect((cluster.sharing(on: n)?["etcd"] as? String)?.hasPrefix("3.") == true)
            #expect(try writeV2(on: n).text.contains("shares its log"))
        }

        try cluster.enableAuth(on: 0)
        let token = try cluster.token(of: "u", on: 1)
        #expect(cluster.send("kvd/adopt", on: 1, token: token)?.status == 403)
        try cluster.call("kvd/adopt", on: 1)
        try cluster.call("auth/disable", on: 1)
        try cluster.restart(2, after: SIGKILL)
        for n in 0..<3 {
            try cluster.wait("a v2 write on member \(n)") { try writeV2(on: n).status / 100 == 2 }
            #expect(cluster.sharing(on: n) == nil)
        }
    }

    /// The cluster's version stays 3.0 until the last member has started.
    @Test(.long, .enabled(if: ExternalPrograms.etcdctl != nil, "no etcdctl"))
    func aKvdStartsAsTheLastMemberOfRestoredEtcds() throws {
        func snapshot(_ arguments: String...) throws {
            let etcdctl = try #require(ExternalPrograms.etcdctl).path
            var invocation = Invocation([etcdctl, "snapshot"] + arguments)
            invocation.environment["ETCDCTL_API"] = "3"
            try invocation.output()
        }
        let (file, setups) = (cluster.folder.path("snapshot.db"), Array(cluster.setups[..<3]))
        try cluster.found(count: 1)
        try cluster.put("old", on: 0)
        try snapshot("save", file, "--endpoints", "127.0.0.1:\(setups[0].clientPort)")
        cluster.stop(0)
        try FileManager.default.removeItem(atPath: setups[0].dataDirectory)
        for setup in setups {
            try snapshot(
                "restore", file, "--data-dir", setup.dataDirectory, "--name", setup.name,
                "--initial-cluster", MemberSetup.list(setups), "--initial-advertise-peer-urls",
                setup.peerURL)
        }
        for n in 0..<2 { try cluster.start(n, asKvd: false) }
        try cluster.put("new", on: 0)
        try cluster.wait("a version") {
            cluster.get("/version", on: 0)?["etcdcluster"] as? String == "3.0.0"
        }
        try cluster.start(2, asKvd: true)
        #expect(try cluster.keys(on: 2) == ["new", "old"])
        try cluster.requireEqualHashes()
    }

    /// The long heartbeat makes the member serve well before its next tick.
    @Test func aMemberThatHasJustStartedTakesNewTokens() throws {
        cluster.flags += ["--heartbeat-interval=400", "--election-timeout=2000"]
        try cluster.found(count: 3)
        try cluster.enableAuth(on: 0)
        try cluster.makeLeader(0)
        for _ in 0..<3 {
            try cluster.restart(2, after: SIGKILL, asKvd: true)
            let token = try cluster.token(of: "u", on: 0)
            let put = cluster.send("kv/put", ["key": MixedCluster.bytes("u")], on: 2, token: token)
            #expect(put?.status == 200, "\(put?.text ?? "")")
        }
    }

    @Test(.measuresMemory)
    func aVoterAtItsMemoryLimitStopsTheWritesOfAnEtcdThatLeads() throws {
        try cluster.found(count: 3)
        cluster.flags += ["--max-memory-bytes=\(64 << 20)"]
        try cluster.restart(2, after: SIGTERM, asKvd: true)
        try cluster.makeLeader(0)
        let value = MixedCluster.bytes(String(repeating: "v", count: 100_000))
        // Their values are twice the limit.
        let refused = (0..<1300).first { number in
            let request = ["key": MixedCluster.bytes("k\(number)"), "value": value]
            return cluster.send("kv/put", request, on: 0)?.text.contains("space exceeded") == true
        }
        try #require(refused ?? 0 > 50, "\(cluster.logs)")
        try cluster.processes[2]?.waitForLog("alarm NOSPACE: this member is at its memory limit")

        let all = ["key": "AA==", "range_end": "AA=="]
        let header = try cluster.call("kv/deleterange", all, on: 0)["header"] as? JSON
        try cluster.call("kv/compaction", ["revision": header?["revision"] ?? 0], on: 0)
        try cluster.requireEqualHashes()
    }

    @Test(.measuresMemory)
    func aLearnerFallsBehindInsteadOfExceedingItsMemoryLimit() throws {
        let limitBytes = 96 << 20
        cluster.flags += ["--snapshot-count=100"]
        try cluster.found(count: 1)
        try cluster.add(1, asLearner: true, through: 0)
        cluster.flags += ["--max-memory-bytes=\(limitBytes)"]
        try cluster.start(1, asKvd: true)
        try cluster.requireEqualHashes()
        func requireWithinLimit() throws {
            let process = try #require(cluster.processes[1]).processID
            let bytes = LimitedCluster.anonymousBytes(of: process)
            try #require(bytes > 0 && bytes <= limitBytes, "\(cluster.logs)")
        }
        /// An etcd keeps 5,000 entries for its followers.
        func writeUntilLogged(_ text: String) throws {
            try waitUntil(text + cluster.logs, within: .seconds(120)) {
                for _ in 0..<100 { try cluster.put("small", on: 0) }
                try requireWithinLimit()
                return cluster.processes[1]?.log.contains(text) == true
            }
        }
        let value = MixedCluster.bytes(String(repeating: "v", count: 200_000))
        for number in 0..<600 {
            let request = ["key": MixedCluster.bytes("k\(number)"), "value": value]
            try cluster.call("kv/put", request, on: 0)
            try requireWithinLimit()
        }
        try cluster.processes[1]?.waitForLog("this member accepts no more entries")
        try writeUntilLogged("the leader's snapshot does not fit into the memory limit")
        #expect("\(cluster.get("/v2/status", on: 1) ?? [:])".contains("memory-too-small"))

        let all = ["key": "AA==", "range_end": "AA=="]
        let header = try cluster.call("kv/deleterange", all, on: 0)["header"] as? JSON
        let compaction = ["revision": header?["revision"] ?? 0, "physical": true]
        try cluster.call("kv/compaction", compaction, on: 0)
        try waitUntil("the learner's return" + cluster.logs, within: .seconds(120)) {
            cluster.get("/v2/status", on: 1).map { !"\($0)".contains("memory-too-small") } == true
        }
        try cluster.requireEqualHashes()
        try requireWithinLimit()
    }
}

@Suite(.enabled(if: ExternalPrograms.etcd != nil, "no etcd"))
struct UnsharedLogTests {
    @Test func aKvdDoesNotJoinAnEtcd34() throws {
        let cluster = try MixedCluster(etcd: ExternalPrograms.etcd)
        try cluster.found(count: 1)
        // `ETCD_BIN` can name a later release.
        let version = cluster.get("/version", on: 0)?["etcdserver"] as? String
        guard version?.hasPrefix("3.4.") == true else { try Test.cancel("no etcd 3.4") }
        try cluster.add(1, asLearner: true, through: 0)
        try cluster.start(1, asKvd: true)
        let kvd = try #require(cluster.processes[1])
        try kvd.waitForLog("it runs etcd 3.4.")
        #expect(kvd.wait() > 0)
        let path = cluster.setups[1].dataDirectory
        let names = FileManager.default.subpaths(atPath: path) ?? []
        #expect(!names.contains { $0.contains("wal/") || $0.contains("etcd3-peers") }, "\(names)")
        try cluster.put("k", on: 0)
    }
}
