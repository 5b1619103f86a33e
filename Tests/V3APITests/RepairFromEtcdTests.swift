import Foundation
import Platform
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// A kvd that differs from the etcd in `ETCD3_BIN`, which has its corruption check on.
@Suite(.enabled(if: MixedCluster.etcd3 != nil, "no etcd in ETCD3_BIN"))
struct RepairFromEtcdTests {
    private typealias JSON = MixedCluster.JSON

    enum Role: CaseIterable { case learner, voter, leader }

    private let cluster: MixedCluster

    init() throws {
        cluster = try MixedCluster()
        cluster.flags.append("--experimental-corrupt-check-time=1s")
    }

    /// Up to etcd 3.6 the proposer refuses this transaction, and all others apply its put.
    private func split(at etcd: Int) throws {
        let key = MixedCluster.bytes("extra")
        let branch: [JSON] = [
            ["request_range": ["key": key, "revision": 99_999]], ["request_put": ["key": key]],
        ]
        try cluster.call("kv/txn", ["success": branch], on: etcd, or: "future revision")
    }

    /// The learner has no auth, the voter simple tokens, and the leader JWTs.
    @Test(arguments: Role.allCases)
    func anExtraWriteIsRepaired(role: Role) throws {
        if role == .leader { try cluster.useWebTokens() }
        try cluster.found(count: 2)
        try cluster.restart(1, after: SIGTERM, asKvd: true)
        if role == .learner {
            try cluster.add(2, asLearner: true, through: 0)
            try cluster.start(2, asKvd: true)
        } else {
            try cluster.enableAuth(on: 0)
            try cluster.makeLeader(role == .leader ? 1 : 0)
        }
        try cluster.requireEqualHashes()
        try split(at: 0)
        try cluster.wait("the repair") {
            cluster.kvds.map(cluster.sharing).allSatisfy {
                $0?["lastDifference"] != nil && $0?["check"] as? String == "equal"
            }
        }
        try cluster.requireEqualHashes()
        #expect(try cluster.keys(on: 0) == ["mark"])
        #expect(try cluster.call("maintenance/alarm", on: 0)["alarms"] == nil)
        let evidence = "\(cluster.setups[1].dataDirectory)/member/difference"
        #expect(try FileManager.default.contentsOfDirectory(atPath: evidence).count == 2)

        cluster.processes[1]?.stop(SIGKILL)
        try cluster.start(1, asKvd: true)
        try cluster.requireEqualHashes()
        #expect(cluster.sharing(on: 1)?["lastDifference"] == nil)
    }

    /// The etcds remove one version at a time, and their hashes cover the rest.
    @Test func theCompactionOfAnEmptiedStoreIsNoDifference() throws {
        // Their own corruption check would raise an alarm.
        cluster.flags.removeLast()
        cluster.flags.append("--experimental-compaction-batch-limit=1")
        try cluster.found(count: 3)
        try cluster.restart(2, after: SIGTERM, asKvd: true)
        try cluster.requireEqualHashes()
        for _ in 0..<400 { try cluster.put("k", on: 0) }
        let all = MixedCluster.bytes("\0")
        let deletion = try cluster.call("kv/deleterange", ["key": all, "range_end": all], on: 0)
        let revision = try #require((deletion["header"] as? JSON)?["revision"])
        try cluster.call(
            "kv/compaction", ["revision": revision, "physical": true], on: 0, or: "compacted")
        try cluster.requireEqualHashes()
        #expect(cluster.sharing(on: 2)?["lastDifference"] == nil)
    }

    @Test func anEtcdThatIsBehindWithoutAQuorumIsNoDifference() throws {
        cluster.flags.removeLast()
        try cluster.found(count: 3)
        cluster.stop(2)
        try cluster.put("k", on: 0)
        for n in 0...1 { cluster.processes[n]?.stop(SIGTERM) }
        cluster.stop(1)
        try cluster.start(2, asKvd: false)
        try waitUntil("its peer port") {
            (try? HTTPConnection(port: cluster.setups[2].peerPort).request("GET", "/version"))
                != nil
        }
        try cluster.start(0, asKvd: true)
        #expect(try cluster.keys(on: 0) == ["k"])
    }

    @Test(.enabled(if: ExternalPrograms.etcdctl != nil, "no etcdctl on PATH"))
    func aRestoreThatIsCopiedIntoAKvdsDirSharesTheLog() throws {
        cluster.flags.removeLast()
        try cluster.found(count: 3)
        try cluster.put("k", on: 0)
        try cluster.restart(2, after: SIGTERM, asKvd: true)
        try cluster.makeLeader(2)
        let (setups, file) = (Array(cluster.setups[..<3]), cluster.folder.path("backup.db"))
        func snapshot(_ words: [String]) throws {
            var call = Invocation(
                [try #require(ExternalPrograms.etcdctl).path, "snapshot"] + words)
            call.environment["ETCDCTL_API"] = "3"
            try call.output()
        }
        try snapshot(["save", file, "--endpoints", setups[0].clientURL])
        for n in 0..<3 { cluster.stop(n) }
        for setup in setups {
            let (data, new) = (setup.dataDirectory, cluster.folder.path("new/\(setup.name)"))
            try snapshot([
                "restore", file, "--data-dir", new, "--name", setup.name, "--initial-cluster",
                MemberSetup.list(setups), "--initial-advertise-peer-urls", setup.peerURL,
            ])
            for part in ["member/snap", "member/wal"] {
                try FileManager.default.removeItem(atPath: "\(data)/\(part)")
                try FileManager.default.moveItem(
                    atPath: "\(new)/\(part)", toPath: "\(data)/\(part)")
            }
        }
        for n in 0...1 { try cluster.start(n, asKvd: false) }
        try cluster.put("later", on: 0)
        try cluster.start(2, asKvd: true)
        #expect(try cluster.keys(on: 2) == ["k", "later"])
    }

    @Test func aKvdSendsItsStateIfNoEtcdCan() throws {
        cluster.flags.append("--snapshot-count=5")
        try cluster.found(count: 2)
        for n in 0..<20 { try cluster.put("k\(n)", on: 0) }
        for n in 0...1 { try cluster.restart(n, after: SIGTERM, asKvd: true) }
        try cluster.add(2, asLearner: false, through: 0)
        try cluster.start(2, asKvd: false)
        try cluster.processes[2]?.waitForLog("applied snapshot")
        try cluster.requireEqualHashes()
        #expect(try cluster.keys(on: 2).count == 21)
    }

    @Test func kvdsWithoutAnEtcdRepairAWrongPermission() throws {
        try cluster.found(count: 3)
        try cluster.call("auth/role/add", ["name": "r"], on: 0, or: "exists")
        let key = MixedCluster.bytes("granted-key")
        try cluster.call("auth/role/grant", ["name": "r", "perm": ["key": key]], on: 0)
        for n in 0...1 { try cluster.restart(n, after: SIGTERM, asKvd: true) }
        try cluster.requireEqualHashes()
        cluster.processes[2]?.stop(SIGTERM)
        // The pages of etcd's database have no checksums.
        let database = URL(filePath: "\(cluster.setups[2].dataDirectory)/member/snap/db")
        let bytes = try Array(Data(contentsOf: database))
        try Data(bytes.replacing("granted-key".utf8, with: "planted-key".utf8)).write(to: database)
        try cluster.start(2, asKvd: true)
        try cluster.processes[2]?.waitForLog("other users or roles")
        try cluster.wait("the repair") {
            cluster.send("auth/role/get", ["role": "r"], on: 2)?.text.contains(key) == true
        }
    }

    @Test func statusReachesAnEtcdWhoseURLServesOnlyGRPC() throws {
        try cluster.found(count: 3)
        try cluster.restart(0, after: SIGTERM, asKvd: true)
        cluster.processes[2]?.stop(SIGTERM)
        cluster.flags += ["--listen-client-http-urls=\(cluster.setups[3].clientURL)"]
        try cluster.start(2, asKvd: false)
        let kvctl = ProcessSupport.executable("kvctl").path
        for n in [0, 2] {
            try cluster.wait("the status by member \(n)") {
                let words = ["--endpoints", cluster.setups[n].clientURL, "status"]
                return try Invocation([kvctl] + words).run().output.contains("All is well")
            }
        }
    }

    /// The order of equal keys decides whether a later grant replaces a permission.
    @Test func aLongRoleHasEtcdsOrder() throws {
        try cluster.found(count: 2)
        try cluster.restart(1, after: SIGTERM, asKvd: true)
        var random = SplitMix64(seed: 3)
        for name in ["a", "b", "c"] {
            try cluster.call("auth/role/add", ["name": name], on: 0, or: "exists")
            for _ in 0..<50 {
                let range = ["key": "k\(random.next() % 3)", "range_end": "z\(random.next() % 4)"]
                let grant: JSON = ["name": name, "perm": range.mapValues(MixedCluster.bytes)]
                try cluster.call("auth/role/grant", grant, on: 0)
            }
            let lists = try (0...1).map {
                try cluster.call("auth/role/get", ["role": name], on: $0)["perm"]
                    as? [[String: String]]
            }
            #expect(lists[0] == lists[1] && lists[0]?.count ?? 0 > 12)
        }
        #expect(cluster.sharing(on: 1)?["lastDifference"] == nil)
    }

    private func disputeMember0() throws {
        let check = cluster.flags.removeLast()
        try cluster.found(count: 3)
        try split(at: 0)
        cluster.flags.append(check)
        for n in 1...2 {
            _ = try cluster.keys(on: n)
            try cluster.restart(n, after: SIGTERM, asKvd: true)
        }
        try cluster.makeLeader(1)
        try cluster.put("k", on: 0)
        for n in 1...2 {
            try cluster.wait("the dispute") {
                cluster.sharing(on: n)?["check"] as? String == "unclear"
            }
            #expect(try cluster.keys(on: n) == ["extra", "k"])
        }
    }

    @Test func theSuccessorOfADisputedEtcdGetsItsState() throws {
        cluster.flags.insert("--snapshot-count=5", at: 0)
        try disputeMember0()
        let old = try cluster.status(of: 0).id
        try cluster.add(3, asLearner: false, through: 1)
        try cluster.start(3, asKvd: false)
        try cluster.processes[3]?.waitForLog("starting local member")
        try cluster.call("cluster/member/remove", ["ID": old], on: 1, or: "not found")
        try cluster.processes[3]?.waitForLog("applied snapshot")
    }

    @Test func anEtcdThatWasNeverEqualNeitherOverrulesAMajorityNorLosesItsDir() throws {
        try disputeMember0()
        #expect(try cluster.call("maintenance/alarm", on: 0)["alarms"] == nil)

        cluster.processes[0]?.stop(SIGTERM)
        try cluster.start(0, asKvd: true)
        try cluster.processes[0]?.waitForLog("kvd reads other v3 keys from this data dir")
        try cluster.restart(0, after: SIGKILL, asKvd: false)
        #expect(try cluster.keys(on: 0) == ["k"])
    }

    @Test func kvdRefusesAVoterThatWouldEndTheQuorumAndSurvivesADowngrade() throws {
        try cluster.found(count: 3)
        cluster.flags.append("--strict-reconfig-check=true")
        try cluster.restart(2, after: SIGTERM, asKvd: true)
        try cluster.call(
            "maintenance/downgrade", ["action": "ENABLE", "version": "3.4"], on: 0,
            or: "in progress")
        try cluster.makeLeader(2)
        try cluster.requireEqualHashes()
        cluster.stop(1)
        try cluster.wait("the loss") {
            "\(cluster.get("/v2/status", on: 2) ?? [:])".contains("unreachable")
        }
        let response = cluster.attempt(
            "cluster/member/add", ["peerURLs": [cluster.setups[3].peerURL]], on: 2)
        #expect(response?.text.contains("unhealthy cluster") == true)
        try cluster.put("k", on: 0)
        let page = try HTTPConnection(port: cluster.setups[2].clientPort).request("GET", "/metrics")
        #expect(page.text.contains("kvd_raft_all_members_are_kvd 0"))
    }

    @Test func aLearnerThatIsBehindMakesNoQuorum() throws {
        cluster.flags.removeLast()
        try cluster.found(count: 3)
        try cluster.add(3, asLearner: true, through: 0)
        try cluster.start(3, asKvd: false)
        try cluster.requireEqualHashes()
        try cluster.makeLeader(0)
        for n in 2...3 { cluster.stop(n) }
        try cluster.put("k", on: 0)
        for n in 0...1 { cluster.processes[n]?.stop(SIGTERM) }
        cluster.stop(1)
        for n in 2...3 {
            try cluster.start(n, asKvd: false)
            try waitUntil("its peer port") {
                (try? HTTPConnection(port: cluster.setups[n].peerPort).request("GET", "/version"))
                    != nil
            }
        }
        try cluster.start(0, asKvd: true)
        #expect(try cluster.keys(on: 0) == ["k", "mark"])
    }
}
