import Foundation
import Models
import Platform
import ProcessSupport
import TestSupport
import Testing
import V3Model

/// Seeded calls and faults on a cluster of kvds and of the etcd in `ETCD3_BIN`. No repair may be
/// needed, because each one shows a rule of etcd that kvd lacks.
@Suite(.serialized, .enabled(if: MixedCluster.etcd3 != nil, "no etcd in ETCD3_BIN"))
struct MixedCampaignTests {
    private typealias JSON = MixedCluster.JSON

    private static let lastSeed =
        ProcessInfo.processInfo.environment["KVD_MIXED_SEEDS"].flatMap { UInt64($0) } ?? 2

    private let cluster: MixedCluster

    init() throws { cluster = try MixedCluster() }

    private enum Fault: CaseIterable {
        case killedKvd, killedEtcd, kvdLeads, etcdLeads, compaction, noSpace, authChange
        case grants, twoAlarms, memberChange, randomWrites
    }

    /// Sends requests of the user `u` on which releases differ. Their results do not matter.
    private func sendDisputed(_ name: String) throws {
        func put(_ key: String) -> JSON { ["request_put": ["key": MixedCluster.bytes(key)]] }
        func nested(_ key: String) -> JSON { ["request_txn": ["success": [put(key)]]] }
        let foreignRange: JSON = ["request_range": ["key": MixedCluster.bytes("x")]]
        let token = try cluster.token(of: "u", on: 0)
        for n in cluster.members {
            let (own, foreign) = ("u\(name)-\(n)", "x\(name)-\(n)")
            for branch in [[put(foreign)], [nested(foreign)], [nested(own)], [foreignRange]] {
                _ = cluster.send("kv/txn", ["success": branch], on: n, token: token)
            }
        }
    }

    private func inject(_ fault: Fault, _ name: String, using random: inout SplitMix64) throws {
        let kvd = try #require(cluster.kvds.sorted().randomElement(using: &random))
        let etcds = cluster.members.filter { !cluster.kvds.contains($0) }
        let etcd = try #require(etcds.randomElement(using: &random))
        let (one, other) = Bool.random(using: &random) ? (kvd, etcd) : (etcd, kvd)
        switch fault {
        case .killedKvd: try cluster.restart(kvd, after: SIGKILL)
        case .killedEtcd: try cluster.restart(etcd, after: SIGKILL)
        case .kvdLeads: try cluster.makeLeader(kvd)
        case .etcdLeads: try cluster.makeLeader(etcd)
        case .compaction:
            let revision = try cluster.put("mark", on: other)
            try cluster.call("kv/compaction", ["revision": revision], on: one, or: "compacted")
        case .noSpace:
            var alarm: JSON = ["action": "ACTIVATE", "memberID": 7, "alarm": "NOSPACE"]
            try cluster.call("maintenance/alarm", alarm, on: one)
            try sendDisputed("full\(name)")
            alarm["action"] = "DEACTIVATE"
            try cluster.call("maintenance/alarm", alarm, on: other)
        case .authChange:
            try cluster.call("auth/role/add", ["name": name], on: one, or: "exists")
            try cluster.call("auth/user/grant", ["user": "u", "role": name], on: other)
        case .grants: try grantMany(name, on: one, using: &random)
        case .twoAlarms: try changeAlarms(name, on: etcd, using: &random)
        case .memberChange:
            let id = try cluster.add(3, asLearner: true, through: one)
            let urls = [cluster.setups[3].peerURL]
            try cluster.call("cluster/member/update", ["ID": id, "peerURLs": urls], on: other)
            try cluster.requireEqualMembers()
            try cluster.call("cluster/member/remove", ["ID": id], on: one, or: "not found")
        case .randomWrites: try writeAtRandom(using: &random)
        }
    }

    /// Many permissions have the same key, so that their order shows etcd's sort.
    private func grantMany(_ role: String, on n: Int, using random: inout SplitMix64) throws {
        try cluster.call("auth/role/add", ["name": role], on: n, or: "exists")
        let keyCount = 1 + random.below(12)
        for number in 0..<60 {
            let ends = ["p\(random.below(keyCount))", "q\(number)"].map(MixedCluster.bytes)
            try cluster.call(
                "auth/role/grant", ["name": role, "perm": ["key": ends[0], "range_end": ends[1]]],
                on: n)
        }
        let orders = try cluster.members.map {
            (try cluster.call("auth/role/get", ["role": role], on: $0)["perm"] as? [JSON])?
                .map { $0["range_end"] as? String }
        }
        try #require(orders[0] != nil && Set(orders).count == 1)
    }

    private func changeAlarms(_ name: String, on n: Int, using random: inout SplitMix64) throws {
        for action in ["ACTIVATE", "DEACTIVATE"] {
            for kind in ["NOSPACE", "CORRUPT"].shuffled(using: &random) {
                try cluster.call(
                    "maintenance/alarm", ["action": action, "memberID": 7, "alarm": kind], on: n)
                _ = cluster.attempt("kv/put", ["key": MixedCluster.bytes(name)], on: n)
                _ = cluster.attempt("kv/deleterange", ["key": MixedCluster.bytes("mark")], on: n)
            }
        }
    }

    /// The etcds would differ from each other after some transactions, which only a kvd keeps out.
    private func writeAtRandom(using random: inout SplitMix64) throws {
        var requests = RandomV3Requests(random: SplitMix64(seed: random.next()), keysCount: 12)
        requests.revision = Int64(try cluster.put("mark", on: 0))
        func send(_ path: String, _ request: some WireMessage, to members: [Int]) throws {
            let body = try JSONSerialization.jsonObject(with: Data(request.json(.request)))
            _ = cluster.attempt(path, body as? JSON ?? [:], on: random.pick(members))
        }
        for _ in 0..<15 {
            try send("kv/put", requests.put(), to: cluster.members)
            try send("kv/txn", requests.txn(), to: cluster.kvds.sorted())
            try send("kv/deleterange", requests.deletion(), to: cluster.members)
        }
    }

    @Test(arguments: 1...max(1, lastSeed))
    func faultsLeaveAllMembersEqual(seed: UInt64) throws {
        let usesJWT = seed.isMultiple(of: 2)
        if usesJWT { try cluster.useWebTokens() }
        try cluster.found(count: 3)
        try cluster.enableAuth(on: 0)
        for n in usesJWT ? [1, 2] : [2] { try cluster.restart(n, after: SIGTERM, asKvd: true) }

        var random = SplitMix64(seed: seed)
        var acknowledged: Set<String> = []
        let faults = (Fault.allCases + [.killedKvd, .kvdLeads]).shuffled(using: &random)
        for (round, fault) in faults.enumerated() {
            for n in cluster.kvds { try #require(cluster.sharing(on: n)?["lastDifference"] == nil) }
            if fault == .randomWrites { try requireKeys(exchange(&acknowledged, with: [])) }
            try inject(fault, "r\(round)", using: &random)
            for n in cluster.members {
                try cluster.put("k\(round)-\(n)", on: n)
                acknowledged.insert("k\(round)-\(n)")
            }
            try sendDisputed("r\(round)")
        }
        try requireKeys(acknowledged)
    }

    private func requireKeys(_ acknowledged: Set<String>) throws {
        try cluster.requireEqualHashes()
        for n in cluster.members {
            #expect(cluster.sharing(on: n)?["lastDifference"] == nil)
            #expect(try acknowledged.subtracting(cluster.keys(on: n)) == [])
            #expect(try cluster.call("maintenance/alarm", on: n)["alarms"] == nil)
        }
    }
}
