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
            try check(put.status < 300, put.text)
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

    /// Unlike `#require`, it records no issue in a round that is repeated.
    private func check(_ holds: Bool, _ problem: String) throws {
        if !holds { throw HarnessError(problem) }
    }

    /// A stall justifies an election. So this repeats a failed round if a member has stalled, other
    /// than the paused one, which is `distance` after the leader.
    private func withoutStall(
        pausing distance: Int, _ round: (KvdCluster, _ leader: Int) throws -> Void
    ) throws {
        try waitUntil("a round without a stall", within: .seconds(180)) {
            let cluster = try KvdCluster(size: 3, extra: Self.timing).started()
            let pulses = (0..<3).map {
                Pulse(port: cluster.clientPorts[$0], file: cluster.folder.path("pulse\($0)"))
            }
            let first = try leader(of: cluster, among: [0, 1, 2])
            do { try round(cluster, first) } catch {
                let hasStalled = (0..<3).contains {
                    $0 != (first + distance) % 3 && pulses[$0].longestGap >= .seconds(1)
                }
                if hasStalled, cluster.members.allSatisfy({ $0?.isRunning == true }) {
                    return false
                }
                Issue.record(error)
            }
            return true
        }
    }

    @Test func aFollowerThatStoodStillDeposesNobody() throws {
        try withoutStall(pausing: 1) { cluster, leader in
            let follower = (leader + 1) % 3
            let before = try term(leader, cluster)
            for _ in 0..<2 {
                cluster.members[follower]?.kill(SIGSTOP)
                let last = try write(cluster, on: leader)
                cluster.members[follower]?.kill(SIGCONT)
                try waitForValue(last, on: follower, cluster)
            }
            let terms = try (0..<3).map { try term($0, cluster) }
            try check(terms == [before, before, before], "the terms \(terms) after \(before)")
            try check(self.leader(of: cluster, among: [0, 1, 2]) == leader, "another leader")
        }
    }

    @Test func aLeaderThatStoodStillFollows() throws {
        try withoutStall(pausing: 0) { cluster, old in
            let others = [0, 1, 2].filter { $0 != old }
            let before = try term(old, cluster)
            cluster.members[old]?.kill(SIGSTOP)
            try waitUntil("a write without it") {
                try cluster.client(others[0]).request("PUT", "/v2/keys/k", form: "value=0").status
                    < 300
            }
            let new = try leader(of: cluster, among: others)
            cluster.members[old]?.kill(SIGCONT)
            let last = try write(cluster, on: new)
            try waitForValue(last, on: old, cluster)
            // One election, or two if both members started one at once.
            let after = try term(new, cluster)
            try check((before + 1...before + 3).contains(after), "term \(after) after \(before)")
            let terms = try (0..<3).map { try term($0, cluster) }
            try check(terms == [after, after, after], "the terms \(terms)")
            // Each candidate asked for pre-votes first.
            let log = cluster.members[new]?.log ?? ""
            try check(log.contains("became pre-candidate at term \(after - 1)"), log)
        }
    }

    /// The log has etcd's words, which alerts search for.
    @Test func aLeaderThatStoodStillSaysThatItsHeartbeatIsLate() throws {
        let cluster = try KvdCluster(
            size: 3, extra: ["--heartbeat-interval", "20", "--election-timeout", "5000"]
        ).started()
        // A pause delays no heartbeat before the first one, or if the member loses its leadership.
        try waitUntil("a paused leader's warning", within: .seconds(60)) {
            let process = try #require(cluster.members[leader(of: cluster, among: [0, 1, 2])])
            process.kill(SIGSTOP)
            Thread.sleep(forTimeInterval: 0.5)
            process.kill(SIGCONT)
            return [
                "W | etcdserver: failed to send out heartbeat on time (deadline exceeded for ",
                "W | etcdserver: server is likely overloaded",
            ].allSatisfy { process.log.contains($0) }
        }
    }
}
