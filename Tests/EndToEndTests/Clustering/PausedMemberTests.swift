import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// Processes are paused and continued (SIGSTOP, SIGCONT), as on a machine that swaps or migrates.
@Suite(.long, .serialized) struct PausedMemberTests {
    private func status(_ n: Int, _ cluster: KvdCluster) throws -> [String: Any] {
        try cluster.client(n).request("GET", "/v2/status").json
    }

    private func term(_ n: Int, _ cluster: KvdCluster) throws -> Int {
        try #require(try status(n, cluster)["term"] as? Int)
    }

    private func leader(of cluster: KvdCluster, among members: [Int]) throws -> Int {
        try waitFor("a leader") {
            try members.first { n in
                let status = try status(n, cluster)
                return status["leader"] as? String == status["member"] as? String
            }
        }
    }

    /// A short stall of the machine starts no election.
    private static let timing = ["--heartbeat-interval", "250", "--election-timeout", "2500"]

    /// Writes for more than two election timeouts. Returns the last value.
    private func write(_ cluster: KvdCluster, on n: Int) throws -> Int {
        let until = ContinuousClock.now + .seconds(6)
        var last = 0
        while ContinuousClock.now < until {
            let put = try cluster.client(n).request("PUT", "/v2/keys/k", form: "value=\(last + 1)")
            try #require(put.status < 300, "\(put.text)")
            last += 1
        }
        return last
    }

    private func waitForValue(_ value: Int, on n: Int, _ cluster: KvdCluster) throws {
        try waitUntil("member \(n) has all") {
            let get = try cluster.client(n).request("GET", "/v2/keys/k")
            return get.node["value"] as? String == "\(value)"
        }
    }

    @Test func aFollowerThatStoodStillDeposesNobody() throws {
        let cluster = try KvdCluster(size: 3, extra: Self.timing).started()
        let leader = try leader(of: cluster, among: [0, 1, 2])
        let follower = (leader + 1) % 3
        let before = try term(leader, cluster)
        for _ in 0..<2 {
            cluster.members[follower]?.kill(SIGSTOP)
            let last = try write(cluster, on: leader)
            cluster.members[follower]?.kill(SIGCONT)
            try waitForValue(last, on: follower, cluster)
        }
        for n in 0..<3 { #expect(try term(n, cluster) == before) }
        #expect(try self.leader(of: cluster, among: [0, 1, 2]) == leader)
    }

    @Test func aLeaderThatStoodStillFollows() throws {
        let cluster = try KvdCluster(size: 3, extra: Self.timing).started()
        let old = try leader(of: cluster, among: [0, 1, 2])
        let others = [0, 1, 2].filter { $0 != old }
        let before = try term(old, cluster)
        cluster.members[old]?.kill(SIGSTOP)
        try waitUntil("a write without it") {
            try cluster.client(others[0]).request("PUT", "/v2/keys/k", form: "value=0").status < 300
        }
        let new = try leader(of: cluster, among: others)
        cluster.members[old]?.kill(SIGCONT)
        let last = try write(cluster, on: new)
        try waitForValue(last, on: old, cluster)
        // One election, or two if both members started one at once.
        let after = try term(new, cluster)
        #expect((before + 1...before + 3).contains(after))
        for n in 0..<3 { #expect(try term(n, cluster) == after) }
        // Each candidate asked for pre-votes first.
        let log = try #require(cluster.members[new]).log
        #expect(log.contains("became pre-candidate at term \(after - 1)"))
    }

    /// The log has etcd's words, which alerts search for.
    @Test func aLeaderThatStoodStillSaysThatItsHeartbeatIsLate() throws {
        let cluster = try KvdCluster(
            size: 3, extra: ["--heartbeat-interval", "20", "--election-timeout", "5000"]
        ).started()
        let leader = try leader(of: cluster, among: [0, 1, 2])
        let process = try #require(cluster.members[leader])
        // A pause before the first heartbeat delays none. An expiry shows that the leader ticks.
        let client = try cluster.client(leader)
        try #require(try client.request("PUT", "/v2/keys/k", form: "value=1&ttl=1").status == 201)
        try waitUntil("the expiry") { try client.request("GET", "/v2/keys/k").status == 404 }
        process.kill(SIGSTOP)
        // Longer than some heartbeats, shorter than an election timeout.
        Thread.sleep(forTimeInterval: 0.5)
        process.kill(SIGCONT)
        try process.waitForLog(
            "W | etcdserver: failed to send out heartbeat on time (deadline exceeded for ")
        try process.waitForLog("W | etcdserver: server is likely overloaded")
    }
}
